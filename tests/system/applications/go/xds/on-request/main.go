// Makes the calls that standard input asks for, as tests/system/faults/trial.py describes.
package main

import (
	"bufio"
	. "calls"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/xds"
	"hello"
)

func main() {
	connections := map[string]*grpc.ClientConn{}
	fmt.Println("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		target := "xds:///" + strings.Fields(lines.Text())[0]
		if connections[target] == nil {
			connections[target] = Must(grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials())))
		}
		go call(connections[target], lines.Text())
	}
}

func call(connection *grpc.ClientConn, line string) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	if _, err := hello.Caller(connection)(ctx); err != nil {
		fmt.Println("done", line, "failed")
	} else {
		fmt.Println("done", line, "ok")
	}
}
