// Uses etcd's own client. It makes the same calls as etcd's endpoints manager and gRPC resolver, which the version in
// Debian lacks. test_registries.py describes the arguments.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"google.golang.org/grpc"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	mode, agent, token, service := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	client := must(clientv3.New(clientv3.Config{Endpoints: strings.Split(agent, ","), Username: "any", Password: token}))
	switch mode {
	case "register":
		register(client, service, os.Args[5])
	case "serve":
		server := grpc.NewServer()
		health.RegisterHealthServer(server, &backend{port: os.Args[5]})
		go server.Serve(must(net.Listen("tcp", "127.0.0.1:"+os.Args[5])))
		register(client, service, os.Args[5])
	case "watch":
		watch(client, service, func(all []resolver.Address) {
			line := "sees"
			for _, one := range all {
				line += " " + one.Addr
			}
			fmt.Println(line)
		})
	case "load":
		load(client, service)
	case "refused":
		log.Fatal(concurrency.NewMutex(must(concurrency.NewSession(client)), "/locks/a").Lock(ctx))
	}
}

// Registers only once, so that the lease itself must survive restarts and moves.
func register(client *clientv3.Client, service, port string) {
	lease := must(client.Grant(ctx, 6)).ID
	value := fmt.Sprintf(`{"Op":0,"Addr":"127.0.0.1:%s","Metadata":null}`, port)
	must(client.Txn(ctx).Then(clientv3.OpPut(service+"/"+port, value, clientv3.WithLease(lease))).Commit())
	for range must(client.KeepAlive(ctx, lease)) {
	}
	log.Fatal("the lease has ended")
}

func watch(client *clientv3.Client, service string, update func([]resolver.Address)) {
	known := map[string][]byte{}
	publish := func() {
		all := []resolver.Address{}
		for _, value := range known {
			var one resolver.Address
			must(0, json.Unmarshal(value, &one))
			all = append(all, one)
		}
		update(all)
	}
	first := must(client.Get(ctx, service+"/", clientv3.WithPrefix(), clientv3.WithSerializable()))
	for _, kv := range first.Kvs {
		known[string(kv.Key)] = kv.Value
	}
	publish()
	for response := range client.Watch(ctx, service+"/", clientv3.WithPrefix(), clientv3.WithRev(first.Header.Revision+1)) {
		must(0, response.Err())
		for _, event := range response.Events {
			known[string(event.Kv.Key)] = event.Kv.Value
			if event.Type == clientv3.EventTypeDelete {
				delete(known, string(event.Kv.Key))
			}
		}
		publish()
	}
	log.Fatal("the watch has ended")
}

// Makes 500 calls a second until SIGTERM.
func load(client *clientv3.Client, service string) {
	addresses := manual.NewBuilderWithScheme("etcd")
	policy := grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy":"round_robin"}`)
	backends := health.NewHealthClient(must(grpc.Dial("etcd:///", grpc.WithInsecure(), grpc.WithResolvers(addresses), policy)))
	go watch(client, service, func(all []resolver.Address) { addresses.UpdateState(resolver.State{Addresses: all}) })
	must(backends.Check(ctx, &health.HealthCheckRequest{}))
	running, _ := signal.NotifyContext(ctx, syscall.SIGTERM)
	fmt.Println("calling")
	var calls, failed int64
	var open sync.WaitGroup
	for next := time.Now(); running.Err() == nil; next, calls = next.Add(2*time.Millisecond), calls+1 {
		time.Sleep(time.Until(next))
		open.Add(1)
		go func() {
			defer open.Done()
			if _, err := backends.Check(ctx, &health.HealthCheckRequest{}); err != nil {
				atomic.AddInt64(&failed, 1)
			}
		}()
	}
	open.Wait()
	fmt.Println(failed, "of", calls, "calls failed")
}

// A call takes 10 ms, so that some are under way whenever a backend ends.
type backend struct {
	health.UnimplementedHealthServer
	port string
}

func (b *backend) Check(call context.Context, _ *health.HealthCheckRequest) (*health.HealthCheckResponse, error) {
	time.Sleep(10 * time.Millisecond)
	return &health.HealthCheckResponse{}, grpc.SetHeader(call, metadata.Pairs("backend", "127.0.0.1:"+b.port))
}
