// Package hello is a gRPC service that answers with its port. Each application chooses the version of gRPC.
package hello

import (
	"context"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// Register adds the service to a server.
func Register(server grpc.ServiceRegistrar, port int) {
	answer := func(any, context.Context, func(any) error, grpc.UnaryServerInterceptor) (any, error) {
		return wrapperspb.String(strconv.Itoa(port)), nil
	}
	methods := []grpc.MethodDesc{{MethodName: "Port", Handler: answer}}
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "Hello", Methods: methods}, nil)
}

// Caller returns a function that calls the service.
func Caller(connection grpc.ClientConnInterface) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		var answer wrapperspb.StringValue
		err := connection.Invoke(ctx, "/Hello/Port", wrapperspb.String(""), &answer)
		return answer.Value, err
	}
}
