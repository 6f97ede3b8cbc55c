// An HTTP service and its caller, on Nacos' SDK.
package main

import (
	. "calls"
	"context"
	"fmt"
	"net/netip"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/naming_client"
	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

func main() { Main(provide, consume) }

func connect(registry string) naming_client.INamingClient {
	address := netip.MustParseAddrPort(registry)
	server := constant.NewServerConfig(address.Addr().String(), uint64(address.Port()))
	return Must(clients.NewNamingClient(vo.NacosClientParam{
		ClientConfig: constant.NewClientConfig(), ServerConfigs: []constant.ServerConfig{*server},
	}))
}

func provide(stop context.Context, registry, ip string, port int) {
	defer Serve(port).Shutdown(context.Background())
	naming := connect(registry)
	Must(naming.RegisterInstance(vo.RegisterInstanceParam{
		ServiceName: "hello", Ip: ip, Port: uint64(port), Weight: 1, Enable: true, Healthy: true, Ephemeral: true,
	}))
	<-stop.Done()
	Must(naming.DeregisterInstance(vo.DeregisterInstanceParam{
		ServiceName: "hello", Ip: ip, Port: uint64(port), Ephemeral: true,
	}))
}

func consume(registry string) {
	naming := connect(registry)
	Repeat(func(ctx context.Context) (string, error) {
		instance, err := naming.SelectOneHealthyInstance(vo.SelectOneHealthInstanceParam{ServiceName: "hello"})
		if err != nil {
			return "", err
		}
		return Get(ctx, fmt.Sprint(instance.Ip, ":", instance.Port))
	})
}
