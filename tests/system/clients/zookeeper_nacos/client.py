"""Uses the clients for Python. The first argument names the client; test_clients.py describes the others."""

import asyncio
import os
import sys
import tempfile
import time

name, mode, agent, token, *given = sys.argv[1:]
port = int(given[0]) if given else 0
HOST = "127.0.0.1"


def obey(change, end):
    for line in sys.stdin:
        {"change": change, "end": end}[line.strip()]()


def kazoo():
    from kazoo.client import KazooClient
    from kazoo.exceptions import NoNodeError, UnimplementedError

    zk = KazooClient(agent, timeout=10, auth_data=[("digest", f"any:{token}")])
    zk.start()
    known = {}

    def follow(child):
        def changed(data, _stat):
            known[child] = (data or b"").decode()
            print("sees", *known.values())

        if child not in known:
            zk.DataWatch(f"/services/web/{child}", changed)

    if mode == "register":
        path = zk.create("/services/web/node-", f"{HOST}:{port}".encode(), ephemeral=True, sequence=True, makepath=True)
        obey(lambda: zk.set(path, f"{HOST}:{port + 10}".encode()), zk.stop)
    if mode == "watch":
        zk.ChildrenWatch("/services/web", lambda children: [follow(child) for child in children])
        obey(None, None)
    me = f"{HOST}:80"
    for recipe, run in {
        "Lock": lambda: zk.Lock("/services/lock", me).acquire(timeout=5),
        "ReadLock": lambda: zk.ReadLock("/services/shared", me).acquire(timeout=5),
        "Election": lambda: zk.Election("/services/election", me).run(lambda: None),
        "Semaphore": lambda: zk.Semaphore("/services/semaphore", me).acquire(timeout=5),
        "Lock elsewhere": lambda: zk.Lock("/locks/a", me).acquire(timeout=5),
        "Counter": lambda: zk.Counter("/services/counter") + 1,
        "Queue": lambda: zk.Queue("/services/queue").put(b"x"),
        "transaction": lambda: zk.transaction().commit(),
    }.items():
        try:
            print("WINNER", recipe, run())
        except (UnimplementedError, NoNodeError):
            print("refused", recipe)


def dubbo():
    from dubbo.registry import NotifyListener
    from dubbo.registry.zookeeper.zk_registry import ZookeeperRegistryFactory
    from dubbo.url import create_url

    class Listener(NotifyListener):
        def notify(self, urls):
            print("sees", *(url.location for url in urls))

    registry = ZookeeperRegistryFactory().get_registry(create_url(f"zookeeper://{agent}"))
    urls = [create_url(f"tri://{HOST}:{number}/web") for number in [port, port + 10]]
    if mode == "watch":
        registry.subscribe(urls[0], Listener())
    else:
        registry.register(urls[0])
    obey(lambda: [registry.register(urls[1]), registry.unregister(urls[0])], registry.destroy)


async def nacos_grpc():
    from v2 import nacos

    folder = tempfile.mkdtemp()
    config = nacos.ClientConfigBuilder().server_address(agent).log_dir(folder).cache_dir(folder)
    config = config.username("any").password(token).build()
    if mode == "refused":
        return await nacos_configuration(nacos, await nacos.NacosConfigService.create_config_service(config))
    naming = await nacos.NacosNamingService.create_naming_service(config)

    async def pushed(hosts):
        print("sees", *(f"{host.ip}:{host.port}" for host in hosts if host.healthy))

    async def register(number):
        await naming.register_instance(nacos.RegisterInstanceParam(service_name="web", ip=HOST, port=number, weight=0.5))

    if mode == "watch":
        await naming.subscribe(nacos.SubscribeServiceParam(service_name="web", subscribe_callback=pushed))
    else:
        await register(port)
    while (await asyncio.to_thread(sys.stdin.readline)).strip() == "change":
        await register(port + 10)
    await naming.shutdown()


async def nacos_configuration(nacos, configs):
    """Makes the calls that Dubbo for Java makes, and two that are refused."""
    assert await configs.get_config(nacos.ConfigParam(data_id="Dubbo-Nacos-Test", group="DEFAULT_GROUP")) == ""
    notified = asyncio.Queue()
    await configs.add_listener("a.Cart", "mapping", lambda _tenant, _group, _id, content: notified.put(content))
    for application, expected in [("shop", "shop"), ("cart", "cart,shop")]:
        await configs.publish_config(nacos.ConfigParam(data_id="a.Cart", group="mapping", content=application))
        assert await asyncio.wait_for(notified.get(), 20) == expected
    own = nacos.ConfigParam(data_id="shop.yaml", group="DEFAULT_GROUP", content="a: 1")
    for call in [configs.get_config, configs.publish_config]:
        try:
            print("WINNER", await call(own))
        except nacos.NacosException as error:
            assert "keep Nacos for configuration" in str(error), error
            print("refused", call.__name__)


def nacos_http():
    sys.path.insert(0, os.environ["NACOS_1"])
    from nacos import NacosClient
    from nacos.exception import NacosRequestException

    naming = NacosClient(agent, username="any", password=token)
    if mode == "watch":
        for _ in range(6000):
            try:
                hosts = naming.list_naming_instance("web", healthy_only=True)["hosts"]
                print("sees", *(f"{host['ip']}:{host['port']}" for host in hosts))
            except (NacosRequestException, OSError) as error:
                print(error)
            time.sleep(0.05)
    ports = [port]

    def end():
        naming.remove_naming_instance("web", HOST, ports.pop(0))

    def register():
        naming.add_naming_instance("web", HOST, ports[-1], heartbeat_interval=2)

    register()
    obey(lambda: [ports.append(port + 10), register(), end()], end)


if started := globals()[name]():
    asyncio.run(started)
print("done")
