// Uses go-zookeeper. ../test_clients.py describes the arguments.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/samuel/go-zookeeper/zk"
)

const folder = "/services/web"

var open = zk.WorldACL(zk.PermAll)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// Like many programs, this one never registers again, so it needs its session to be resumed.
func register(conn *zk.Conn, port int) {
	address := func(port int) []byte { return []byte(fmt.Sprint("127.0.0.1:", port)) }
	path := must(conn.CreateProtectedEphemeralSequential(folder+"/node-", address(port), open))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan() && lines.Text() == "change"; {
		must(conn.Set(path, address(port+10), 0))
	}
	conn.Close()
}

func watch(conn *zk.Conn) {
	changed := make(chan zk.Event)
	watched := map[string]bool{}
	follow := func(path string, events <-chan zk.Event) {
		if !watched[path] {
			watched[path] = true
			go func() { changed <- <-events }()
		}
	}
	for round := 0; round < 10000; round++ {
		children, _, events, err := conn.ChildrenW(folder)
		if err != nil {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		follow(folder, events)
		line := "sees"
		for _, child := range children {
			if data, _, events, err := conn.GetW(folder + "/" + child); err == nil {
				follow(folder+"/"+child, events)
				line += " " + string(data)
			}
		}
		fmt.Println(line)
		event := <-changed
		if event.Type == zk.EventNotWatching {
			log.Fatal("the session has expired")
		}
		delete(watched, event.Path)
	}
}

func main() {
	conn, _, err := zk.Connect([]string{os.Args[2]}, 10*time.Second)
	must(conn, err)
	must(conn, conn.AddAuth("digest", []byte("any:"+os.Args[3])))
	switch os.Args[1] {
	case "register":
		register(conn, must(strconv.Atoi(os.Args[4])))
	case "watch":
		watch(conn)
	default:
		if zk.NewLock(conn, "/services/lock", open).Lock() == nil {
			fmt.Println("WINNER")
		}
		fmt.Println("refused Lock\ndone")
	}
}
