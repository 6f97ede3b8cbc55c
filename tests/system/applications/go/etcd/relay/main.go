// The service "till" of mixed.py: `relay REGISTRY ADDRESS`. It passes each request on to the service "payments".
package main

import (
	. "calls"
	"context"
	"fmt"
	"net/http"
	"os"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
)

func main() {
	client, address := Must(etcd.NewFromURL(os.Args[1])), os.Args[2]
	till := Must(endpoints.NewManager(client, "services/till"))
	lease := etcd.WithLease(Must(concurrency.NewSession(client)).Lease())
	Check(till.AddEndpoint(context.Background(), "services/till/"+address, endpoints.Endpoint{Addr: address}, lease))

	payments := Must(endpoints.NewManager(client, "services/payments"))
	http.HandleFunc("/", func(w http.ResponseWriter, request *http.Request) {
		for _, found := range Must(payments.List(request.Context())) {
			if answer, err := Get(request.Context(), found.Addr); err == nil {
				fmt.Fprint(w, answer)
				return
			}
		}
		http.Error(w, "no instance of payments answers", http.StatusBadGateway)
	})
	Check(http.ListenAndServe(address, nil))
}
