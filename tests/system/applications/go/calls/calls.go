// Package calls has what the applications share: their arguments, and the calls that the driver reads.
package calls

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Main runs the role that the arguments name. The context of a provider ends with SIGTERM.
func Main(provide func(stop context.Context, registry, ip string, port int), consume func(registry string)) {
	if os.Args[1] == "consumer" {
		consume(os.Args[2])
		return
	}
	stop, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	ip := Must(net.LookupHost(Must(os.Hostname())))[0]
	provide(stop, os.Args[2], ip, Must(strconv.Atoi(os.Args[3])))
}

// Repeat makes 20 calls a second for an hour, and prints a line for each. A call returns the port that answered.
func Repeat(call func(context.Context) (string, error)) {
	tick := time.Tick(50 * time.Millisecond)
	for range 20 * 3600 {
		<-tick
		go report(call)
	}
}

func report(call func(context.Context) (string, error)) {
	start := time.Now().UnixMilli()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if port, err := call(ctx); err != nil {
		fmt.Println("call", start, "failed", strings.ReplaceAll(err.Error(), "\n", " "))
	} else {
		fmt.Println("call", start, "ok", port)
	}
}

// Serve starts an HTTP server that answers every request with its port.
func Serve(port int) *http.Server {
	answer := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, port) }
	server := &http.Server{Handler: http.HandlerFunc(answer)}
	go server.Serve(Must(net.Listen("tcp", fmt.Sprint(":", port))))
	return server
}

// Get returns the answer of an HTTP server.
func Get(ctx context.Context, address string) (string, error) {
	response, err := http.DefaultClient.Do(Must(http.NewRequestWithContext(ctx, "GET", "http://"+address, nil)))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

// Must returns the value, or ends the program if there is an error.
func Must[T any](value T, err error) T {
	Check(err)
	return value
}

// Check ends the program if there is an error.
func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
