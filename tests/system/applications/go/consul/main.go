// An HTTP service and its caller, on Consul's client.
package main

import (
	. "calls"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/hashicorp/consul/api/v2"
	"github.com/hashicorp/consul/api/v2/watch"
)

func main() { Main(provide, consume) }

func provide(stop context.Context, registry, ip string, port int) {
	defer Serve(port).Shutdown(context.Background())
	agent := Must(api.NewClient(&api.Config{Address: registry})).Agent()
	id := fmt.Sprint("hello-", port)
	check := &api.AgentServiceCheck{HTTP: fmt.Sprintf("http://%s:%d/", ip, port), Interval: "2s"}
	Check(agent.ServiceRegister(&api.AgentServiceRegistration{
		ID: id, Name: "hello", Address: ip, Port: port, Check: check,
	}))
	<-stop.Done()
	Check(agent.ServiceDeregister(id))
}

func consume(registry string) {
	var healthy atomic.Pointer[[]*api.ServiceEntry]
	plan := Must(watch.Parse(map[string]any{"type": "service", "service": "hello", "passingonly": true}))
	plan.Handler = func(_ uint64, result any) {
		entries := result.([]*api.ServiceEntry)
		healthy.Store(&entries)
	}
	go plan.Run(registry)
	Repeat(func(ctx context.Context) (string, error) {
		entries := healthy.Load()
		if entries == nil || len(*entries) == 0 {
			return "", errors.New("no instance")
		}
		service := (*entries)[rand.IntN(len(*entries))].Service
		return Get(ctx, fmt.Sprint(service.Address, ":", service.Port))
	})
}
