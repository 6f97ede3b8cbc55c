// etcd's server, as a control. go-zero refuses the version that conda-forge has as too old.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() { etcdmain.Main(os.Args) }
