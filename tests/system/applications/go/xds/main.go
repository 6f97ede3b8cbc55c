// A gRPC service and its caller. Both run under `tidings run`, and have no code for a registry.
package main

import (
	. "calls"
	"context"
	"fmt"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/xds"
	"hello"
)

func main() { Main(provide, consume) }

func provide(stop context.Context, _, _ string, port int) {
	server := grpc.NewServer()
	hello.Register(server, port)
	go server.Serve(Must(net.Listen("tcp", fmt.Sprint(":", port))))
	<-stop.Done()
	server.GracefulStop()
}

func consume(string) {
	connection := Must(grpc.NewClient("xds:///hello", grpc.WithTransportCredentials(insecure.NewCredentials())))
	Repeat(hello.Caller(connection))
}
