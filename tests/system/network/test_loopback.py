"""An instance on loopback gets calls only from its own machine, and one that refuses callers gets none."""

import json
import socket
import time

import pytest
from harness import etcd
from harness.agents import DNS_PORT, HTTP_PORT
from harness.endpoint import NACOS_PORT, ZOOKEEPER_PORT, Endpoint
from harness.grpc import Channel, encode
from harness.hosts import Host, inside
from harness.waiting import until
from harness.zookeeper import Session

pytestmark = pytest.mark.step("addresses")

A, B, C = "10.9.0.1", "10.9.0.2", "10.9.0.3"
REAL, LOCAL = "10.9.0.77", "127.0.0.77"
OPTIONS = f"""--insecure --http 0.0.0.0:{HTTP_PORT} --dns 0.0.0.0:{DNS_PORT} --etcd --xds --eureka
    --zookeeper 0.0.0.0:{ZOOKEEPER_PORT} --nacos 0.0.0.0:{NACOS_PORT}""".split()
PREFIXES = ["--map-prefix", "/etcd/ format=endpoints", "--map-prefix", "/services/ format=spring"]
# These keep one history for all clients on other machines.
SHARED = {"etcd", "zookeeper", "eureka", "eureka-app"}
PATHS = {
    "v2": "/v2/services/web?healthy=true",
    "v2-instances": "/v2/instances?healthy=true",
    "consul": "/v1/health/service/web?passing",
    "consul-query": "/v1/query/web/execute",
    "prometheus": "/v1/sd/prometheus",
    "eureka": "/eureka/apps",
    "eureka-app": "/eureka/apps/WEB",
}


@pytest.fixture
def hosts(network):
    a, b, c = (Host(network, ip) for ip in (A, B, C))
    a.start("a", *OPTIONS, *PREFIXES).wait_until_ready()
    b.start("b", *OPTIONS, *PREFIXES, "--join", A).wait_until_ready()
    return a, b, c


def register(client, agent, host):
    body = {"Name": "web", "ID": f"web-{host}", "Address": host, "Port": 8080}
    at = Endpoint("agent", agent, namespace=client.namespace)
    assert at.ask("PUT", "/v1/agent/service/register", body).status == 200


def nodes(at):
    session = Session()
    session.connect(at)
    try:
        return [session.data(f"/services/web/{name}") for name in session.children("/services/web")]
    finally:
        session.close()


def endpoints(at):
    channel = Channel(at.connect(HTTP_PORT))
    stream = channel.open("/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources")
    channel.send(stream, encode({3: "web", 4: "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"}))
    with channel.connection:
        return channel.receive(stream)


def answers(client, agent):
    """What each interface gives to this client, as text."""
    at = Endpoint("agent", agent, namespace=client.namespace)
    found = {name: at.ask("GET", path).text for name, path in PATHS.items()}
    found["view"] = [one for one in at.ask("GET", "/v2/view").body["instances"] if one["gets_calls"]]
    failing = {one["ServiceID"] for one in at.ask("GET", "/v1/health/state/critical").body}
    found["consul-checks"] = [host for host in (REAL, LOCAL) if f"web-{host}" not in failing]
    found["v2-services"] = [REAL, LOCAL][: at.ask("GET", "/v2/services").body["services"][0]["called"]]
    found["dns"] = client.dns("web", agent)
    found["etcd"] = etcd.read(at, "/etcd/web/").keys
    found["zookeeper"] = nodes(at)
    found["nacos"] = at.ask("GET", "/nacos/v1/ns/instance/list?serviceName=web", port=NACOS_PORT).text
    if agent == "127.0.0.1":
        found["xds"] = endpoints(at)
    assert [name for name, answer in found.items() if REAL not in str(answer)] == []
    return found


def interfaces_with_loopback(client, agent):
    found = answers(client, agent)
    return {name for name, answer in found.items() if LOCAL in str(answer)}, set(found)


def test_each_interface_gives_a_loopback_address_only_to_clients_on_its_machine(hosts):
    a, b, c = hosts
    register(a, "127.0.0.1", LOCAL)
    register(a, "127.0.0.1", REAL)
    until("b has both", lambda: len(json.loads(b.http("/v1/health/service/web"))) == 2)
    # The second round finds the answers of the first in the caches.
    for _ in range(2):
        for client, agent in [(a, "127.0.0.1"), (a, A)]:
            given, everywhere = interfaces_with_loopback(client, agent)
            assert given == everywhere
        for client, agent in [(b, "127.0.0.1"), (b, A), (c, A), (c, B)]:
            assert interfaces_with_loopback(client, agent)[0] == set(), f"{client.ip} asks {agent}"
        given, everywhere = interfaces_with_loopback(a, B)
        assert given == everywhere - SHARED
    assert LOCAL in b.cli("get", "web")
    assert "on the loopback address of another machine" in b.cli("explain", "web")
    assert "on the loopback address of another machine" in b.cli("doctor")
    assert len({json.loads(host.http("/v2/view"))["fingerprint"] for host in (a, b)}) == 1


def test_an_instance_on_loopback_belongs_to_the_machine_of_the_client_that_registered_it(hosts):
    a, b, c = hosts
    register(c, A, LOCAL)
    register(c, A, REAL)
    until("b has both", lambda: len(json.loads(b.http("/v1/health/service/web"))) == 2)
    given, everywhere = interfaces_with_loopback(c, A)
    assert given == everywhere - SHARED
    assert interfaces_with_loopback(a, "127.0.0.1")[0] == interfaces_with_loopback(c, B)[0] == set()


def test_a_server_that_listens_only_on_loopback_gets_no_calls_until_it_is_corrected(network):
    a = Host(network, A)
    with inside(a.namespace):
        server, beside_udp = socket.create_server(("127.0.0.1", 8080)), socket.create_server(("127.0.0.1", 8081))
        udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.bind(("0.0.0.0", 8081))
    web = "name=web,addr=:8080,check=tcp:127.0.0.1:8080 interval=1m"
    services = [web, "name=udp,addr=:8081", "name=placeholder,addr=:8082"]
    a.start("a", *(word for service in services for word in ("--service", service))).wait_until_ready()
    a.agent.wait_for_line(f"listens only on 127.0.0.1:8080, so callers are refused; let it listen on {A}:8080")
    until("its check passes", lambda: "passing" in a.http("/v1/agent/checks"))
    assert [a.passing(name) for name in ("web", "udp", "placeholder")] == [[], [A], [A]]
    assert "listens only on 127.0.0.1:8080" in a.cli("explain", "web")
    server.close()
    time.sleep(2.5)
    assert a.passing("web") == [], "its check has not noticed the end of the server yet"
    with inside(a.namespace), socket.create_server(("0.0.0.0", 8080)), beside_udp, udp:
        until("it gets calls", lambda: a.passing("web") == [A])
