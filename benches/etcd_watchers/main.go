// Opens 1,000 watches at a server, each on a connection of its own. Prints how much memory each takes there, and the
// time from a put until the last watch has its event. Arguments: WRITE_ADDRESS WATCH_ADDRESS PID_OF_THE_WATCHED_SERVER.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"sort"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const watchers, changes = 1000, 50

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func residentKiB() float64 {
	var size, resident int
	must(fmt.Sscan(string(must(os.ReadFile("/proc/"+os.Args[3]+"/statm"))), &size, &resident))
	return float64(resident * os.Getpagesize() / 1024)
}

func main() {
	time.AfterFunc(2*time.Minute, func() { log.Fatal("timed out") })
	ctx, writer := context.Background(), must(clientv3.NewFromURL(os.Args[1]))
	lease := clientv3.WithLease(must(writer.Grant(ctx, 600)).ID)
	before := residentKiB()
	arrived := make(chan time.Time, watchers)
	for i := 0; i < watchers; i++ {
		watch := must(clientv3.NewFromURL(os.Args[2])).Watch(ctx, "web/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		<-watch
		go func() {
			for range watch {
				arrived <- time.Now()
			}
		}()
	}
	var times []float64
	for i := 0; i < changes; i++ {
		time.Sleep(100 * time.Millisecond)
		began, last := time.Now(), time.Now()
		must(writer.Put(ctx, "web/1", fmt.Sprint("10.0.0.1:", 8000+i), lease))
		for j := 0; j < watchers; j++ {
			last = <-arrived
		}
		times = append(times, last.Sub(began).Seconds()*1000)
	}
	sort.Float64s(times)
	fmt.Printf("%.0f KiB for each watch with its connection; last event after %.1f ms, at worst %.1f ms\n",
		(residentKiB()-before)/watchers, times[changes/2], times[changes-1])
}
