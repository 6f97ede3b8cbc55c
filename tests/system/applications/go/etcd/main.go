// A gRPC service and its caller, on the endpoints manager and the resolver of etcd's client.
package main

import (
	. "calls"
	"context"
	"fmt"
	"net"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"hello"
)

func main() { Main(provide, consume) }

func provide(stop context.Context, registry, ip string, port int) {
	address := fmt.Sprint(ip, ":", port)
	server := grpc.NewServer()
	hello.Register(server, port)
	go server.Serve(Must(net.Listen("tcp", address)))
	defer server.GracefulStop()

	client := Must(etcd.NewFromURL(registry))
	session := Must(concurrency.NewSession(client)) // Keeps a lease alive.
	defer session.Close()
	manager := Must(endpoints.NewManager(client, "services/hello"))
	endpoint := endpoints.Endpoint{Addr: address}
	Check(manager.AddEndpoint(stop, "services/hello/"+address, endpoint, etcd.WithLease(session.Lease())))
	<-stop.Done()
}

func consume(registry string) {
	connection := Must(grpc.NewClient("etcd:///services/hello",
		grpc.WithResolvers(Must(resolver.NewBuilder(Must(etcd.NewFromURL(registry))))),
		grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy": "round_robin"}`),
		grpc.WithTransportCredentials(insecure.NewCredentials())))
	Repeat(hello.Caller(connection))
}
