// Registers instances at an agent, or puts the same texts into etcd, from 64 clients with a connection each. Prints the
// seconds that this took, and the CPU seconds of the clients. Arguments: tidings|etcd ADDRESS COUNT.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const clients, instancesOfService = 64, 50

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func definition(n int) string {
	const format = `{"ID":"i-%d","Name":"s-%d","Address":"127.0.0.1","Port":%d,"Tags":["a","b"],` +
		`"Meta":{"team":"shop","stage":"live"},"Check":{"TTL":"1h","Status":"passing"}}`
	return fmt.Sprintf(format, n, n/instancesOfService, 1+n)
}

// Without the client of net/http, which needs more CPU time than the agent.
func tidings(address string) func(int, string) {
	const head = "PUT /v1/agent/service/register HTTP/1.1\r\nhost: localhost\r\ncontent-length: %d\r\n\r\n%s"
	connection := must(net.Dial("tcp", address))
	reader := bufio.NewReader(connection)
	return func(_ int, body string) {
		must(fmt.Fprintf(connection, head, len(body), body))
		response := must(http.ReadResponse(reader, nil))
		if response.StatusCode != http.StatusOK {
			log.Fatal(response.Status)
		}
		response.Body.Close()
	}
}

func etcd(address string) func(int, string) {
	client := must(clientv3.NewFromURL(address))
	must(client.Get(context.Background(), "connect"))
	return func(n int, body string) {
		must(client.Put(context.Background(), "instances/"+strconv.Itoa(n), body))
	}
}

func processorSeconds() float64 {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

func main() {
	time.AfterFunc(5*time.Minute, func() { log.Fatal("timed out") })
	connect := map[string]func(string) func(int, string){"tidings": tidings, "etcd": etcd}[os.Args[1]]
	bodies := make([]string, must(strconv.Atoi(os.Args[3])))
	for n := range bodies {
		bodies[n] = definition(n)
	}
	start := make(chan struct{})
	var running sync.WaitGroup
	for client := 0; client < clients; client++ {
		running.Add(1)
		go func(first int, write func(int, string)) {
			defer running.Done()
			<-start
			for n := first; n < len(bodies); n += clients {
				write(n, bodies[n])
			}
		}(client, connect(os.Args[2]))
	}
	began, used := time.Now(), processorSeconds()
	close(start)
	running.Wait()
	fmt.Println(time.Since(began).Seconds(), processorSeconds()-used)
}
