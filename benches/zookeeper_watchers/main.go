// Opens 1,000 sessions that watch the children of a folder. Prints the time from the creation of a node until the last
// session has its event, and the memory of the server. Arguments: WRITE_ADDRESS WATCH_ADDRESS PID_OF_THE_WATCHED_SERVER.
package main

import (
	"fmt"
	"log"
	"os"
	"regexp"
	"sort"
	"time"

	"github.com/samuel/go-zookeeper/zk"
)

// The first changes are left out, because Java compiles its code meanwhile.
const watchers, warmUp, changes = 1000, 30, 50

func connect(address string) *zk.Conn {
	conn, _, err := zk.Connect([]string{address}, 40*time.Second, zk.WithLogInfo(false))
	check(err)
	return conn
}

func check(err error) {
	if err != nil && err != zk.ErrNodeExists {
		log.Fatal(err)
	}
}

func create(writer *zk.Conn, path string, data string, flags int32) {
	_, err := writer.Create(path, []byte(data), flags, zk.WorldACL(zk.PermAll))
	check(err)
}

func main() {
	time.AfterFunc(3*time.Minute, func() { log.Fatal("timed out") })
	writer, sessions := connect(os.Args[1]), make([]*zk.Conn, watchers)
	create(writer, "/services", "", 0)
	create(writer, "/services/web", "", 0)
	for i := range sessions {
		sessions[i] = connect(os.Args[2])
		_, _, err := sessions[i].Exists("/")
		check(err)
	}
	var times []float64
	for change := 0; change < warmUp+changes; change++ {
		var events []<-chan zk.Event
		for _, session := range sessions {
			_, _, event, err := session.ChildrenW("/services/web")
			check(err)
			events = append(events, event)
		}
		time.Sleep(20 * time.Millisecond)
		began := time.Now()
		create(writer, fmt.Sprint("/services/web/", change), fmt.Sprint("10.0.0.1:", 8000+change), zk.FlagEphemeral)
		for _, event := range events {
			<-event
		}
		times = append(times, time.Since(began).Seconds()*1000)
	}
	times = times[warmUp:]
	sort.Float64s(times)
	status, err := os.ReadFile("/proc/" + os.Args[3] + "/status")
	check(err)
	fmt.Printf("last event after %.1f ms, at worst %.1f ms; %s KiB resident\n",
		times[changes/2], times[changes-1], regexp.MustCompile(`VmRSS:\s+(\d+)`).FindSubmatch(status)[1])
}
