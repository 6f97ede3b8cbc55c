// A gRPC service and its caller, on go-zero with etcd.
package main

import (
	. "calls"
	"context"
	"fmt"
	"hello"

	"github.com/zeromicro/go-zero/core/conf"
	"github.com/zeromicro/go-zero/zrpc"
	"google.golang.org/grpc"
)

func main() { Main(provide, consume) }

func provide(_ context.Context, registry, _ string, port int) {
	var config zrpc.RpcServerConf
	yaml := "{Name: hello.rpc, ListenOn: '0.0.0.0:%d', Etcd: {Hosts: ['%s'], Key: hello.rpc}}"
	Check(conf.LoadFromYamlBytes(fmt.Appendf(nil, yaml, port, registry), &config))
	server := zrpc.MustNewServer(config, func(server *grpc.Server) { hello.Register(server, port) })
	defer server.Stop()
	server.Start()
}

func consume(registry string) {
	var config zrpc.RpcClientConf
	Check(conf.LoadFromYamlBytes(fmt.Appendf(nil, "Etcd: {Hosts: ['%s'], Key: hello.rpc}", registry), &config))
	Repeat(hello.Caller(zrpc.MustNewClient(config).Conn()))
}
