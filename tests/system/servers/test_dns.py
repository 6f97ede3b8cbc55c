"""Tests the DNS server with the programs that use it: dig and kdig, forwarders and proxies."""

import re
import sys
import time
from pathlib import Path

import pytest
from harness.agents import DNS_PORT, NO_ANSWER, ask
from harness.commands import dig, output_of
from harness.hosts import shell
from harness.machine import wait_until_whole
from harness.waiting import until

pytestmark = pytest.mark.step("dns")

HERE = Path(__file__).parent
LOAD = [sys.executable, HERE / "load.py"]
# These ports are also in the files of dns/.
FORWARDER_PORT = 53
SITE_PORT = 8080
CHECKED_SITE_PORT = 8081
BACKEND_PORT = 9000

DIG = "dig +noall +comments +answer +authority +additional +tries=1 @127.0.0.1"
# The arguments of dig, and a pattern of its output.
QUESTIONS = {
    "web.service.tidings A": r"127\.0\.0\.1",
    "web.service.prod.ns.tidings AAAA": r"AAAA.2001:db8::2",
    "_web._tcp.service.tidings SRV": r"SRV.1 2560 8080 ",
    "v2.web.service.tidings SRV": r"SRV.1 256 8081 0a090909\.addr\.dc1\.tidings",
    "v1.web.service.tidings TXT": r'"rack=b7"',
    "agent-1.node.tidings A": r"A.127\.0\.0\.1",
    "-x 10.9.9.9": r"PTR.web\.service\.tidings",
    "tidings SOA": r"SOA.ns\.tidings",
    "tidings NS": r"NS.ns\.tidings",
    "web.service.consul SRV": r"SRV.1 ",
    "broken.service.tidings A": r"ANSWER: 0, AUTHORITY: 1",
    "wbe.service.tidings A": r"status: NXDOMAIN",
    "example.com A": r"status: REFUSED",
    "web.service.tidings ANY +notcp": r"HINFO.*RFC8482",
    "+ignore +bufsize=1232 many.service.tidings SRV": r"flags: [a-z ]*tc",
    "+bufsize=1232 many.service.tidings SRV": r"ANSWER: 60,",
    "wEb.SeRvIcE.tidings A": r"wEb\.SeRvIcE\.tidings",
    "+edns=1 +noednsnegotiation web.service.tidings A": r"BADVERS",
    "+opcode=notify web.service.tidings SOA": r"NOTIMP",
}
FORWARDERS = {
    "unbound": ["-d", "-p", "-c", HERE / "dns/unbound.conf"],
    "dnsmasq": f"""-k --no-resolv --no-hosts --conf-file=/dev/null --user=root --pid-file= --listen-address=127.0.0.1
        --bind-interfaces --no-negcache --server=/tidings/127.0.0.1#{DNS_PORT}""".split(),
    "named": ["-g", "-c", HERE / "dns/named.conf"],
}
PROXIES = {
    "caddy": ["run", "--config", HERE / "dns/Caddyfile", "--adapter", "caddyfile"],
    "nginx": ["-p", ".", "-e", "stderr", "-c", HERE / "dns/nginx.conf"],
}


def start_agents(machine):
    # The usual MTU of loopback would hide responses that are too large for Ethernet.
    shell("ip link set lo mtu 1500")
    options = ["--dns-txt --dns-ttl slow=30s", "", "--dns-udp-max-bytes 4096"]
    return machine.start_cluster(*(f"--dns 127.0.0.1:{DNS_PORT + n} {more}" for n, more in enumerate(options)))


def wait_for_records(port, service, count, kind="A", seconds=10):
    name = f"{service}.service.tidings"
    until(f"{name} has {count} records", lambda: len(dig(port, name, kind)) == count, seconds, despite=NO_ANSWER)


def expect(command, pattern):
    output = output_of(command)
    assert re.search(pattern, output), f"{command}\n{output}"


def test_dig_and_kdig_get_their_answers(machine):
    a, b, c = start_agents(machine)
    a.register("web", "web-0", port=8080, tags=["v1"], weight=10, version="1.2.0", meta={"rack": "b7"})
    b.register("web", "web-1", "10.9.9.9", 8081, tags=["v2"])
    c.register("web", "web-2", "2001:db8::2", 8082, namespace="prod")
    # A TTL check without a report is critical.
    broken = {"Name": "broken", "Address": "10.9.9.9", "Port": 1, "Check": {"TTL": "10m"}}
    c.call("/v1/agent/service/register", "PUT", broken)
    for n in range(1, 61):
        b.register("many", f"many-{n}", f"10.8.0.{n}")
    wait_for_records(DNS_PORT, "many", 60)
    for question, pattern in QUESTIONS.items():
        expect(f"{DIG} -p {DNS_PORT} {question}", pattern)
    kdig = f"kdig @127.0.0.1 -p {DNS_PORT}"
    expect(f"{kdig} +tcp +keepopen many.service.tidings SRV wEb.SeRvIcE.tidings A", "ANSWER: 60;")
    expect(f"{kdig} +ignore +noedns many.service.tidings SRV", "TC")
    wait_for_records(DNS_PORT + 2, "many", 60)
    # This response is larger than the MTU, and +ignore keeps dig from asking again over TCP.
    expect(f"{DIG} -p {DNS_PORT + 2} +ignore +bufsize=4096 many.service.tidings SRV", "ANSWER: 60,")


@pytest.mark.parametrize("forwarder", FORWARDERS)
def test_a_forwarder_passes_answers_on(machine, forwarder):
    a, b, _ = start_agents(machine)
    a.register("fwd", "f0", port=90)
    b.register("fwd", "f1", "10.7.7.1", 90)
    wait_for_records(DNS_PORT, "fwd", 2)
    machine.start(forwarder, forwarder, *FORWARDERS[forwarder])
    wait_for_records(FORWARDER_PORT, "fwd", 2, seconds=15)
    expect(f"{DIG} _fwd._tcp.service.tidings SRV", "SRV.1 256 90 ")
    assert dig(FORWARDER_PORT, "0a070701.addr.dc1.tidings") == ["10.7.7.1"]
    expect(f"{DIG} wbe.service.tidings A", "NXDOMAIN")
    # The forwarder must not keep the response that the name does not exist.
    assert dig(FORWARDER_PORT, "late.service.tidings") == []
    a.register("late", "late")
    wait_for_records(FORWARDER_PORT, "late", 1, seconds=3)


def start_backend(machine, agents, n, ip, port, weight=1):
    backend = machine.start(f"b{n}", sys.executable, HERE / "backend.py", f"b{n}", str(port), ip)
    backend.wait_until("the backend answers", lambda: ask(port, "/", host=ip))
    agents[n].register("shop", f"b{n}", ip, port, weight=weight)
    return backend


def start_proxy(machine, name, *options):
    wait_for_records(DNS_PORT, "shop", 3, "SRV")
    proxy = machine.start(name, name, *options)
    backends = {"b0\n", "b1\n", "b2\n"}
    proxy.wait_until("it calls all three", lambda: {ask(SITE_PORT, "/").text for _ in range(42)} == backends, 15)


def kill_under_load(machine, agents, backends, *sites, seconds):
    """Kills a backend with its agent. deployment.py tests drains."""
    loads = [machine.start(f"load-{site}", *LOAD, "under", f"http://127.0.0.1:{site}/", str(seconds)) for site in sites]
    time.sleep(3)
    agents[1].kill()
    backends[1].kill()
    for site, load in zip(sites, loads, strict=True):
        print(f"at port {site}:", load.wait_for_line(" failed, last failure", 60))
    assert " 0 failed" in machine.run(*LOAD, "under", f"http://127.0.0.1:{SITE_PORT}/", "2")
    agents[1] = machine.start_agent(1)
    wait_until_whole(agents)


def test_haproxy_follows_weights_and_a_kill(machine):
    agents = start_agents(machine)
    weights = enumerate([10, 10, 1])
    backends = [start_backend(machine, agents, n, "127.0.0.1", BACKEND_PORT + n, weight) for n, weight in weights]
    start_proxy(machine, "haproxy", "-db", "-f", HERE / "dns/haproxy.cfg")
    print(machine.run(*LOAD, "shares", f"http://127.0.0.1:{SITE_PORT}/", "4200", "10,10,1"))
    kill_under_load(machine, agents, backends, SITE_PORT, CHECKED_SITE_PORT, seconds=12)


@pytest.mark.parametrize("proxy", PROXIES)
def test_a_proxy_follows_a_kill(machine, proxy):
    agents = start_agents(machine)
    # One port at three addresses, because A records contain no ports.
    backends = [start_backend(machine, agents, n, f"127.0.1.{n + 1}", BACKEND_PORT) for n in range(3)]
    start_proxy(machine, proxy, *PROXIES[proxy])
    kill_under_load(machine, agents, backends, SITE_PORT, seconds=8)
