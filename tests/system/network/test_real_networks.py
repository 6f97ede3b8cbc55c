"""Tests that a member finds its way among bridges, balancers, NAT and slow links, and keeps its budget in bytes."""

import json
import secrets
import subprocess
import time

import pytest
from harness.agents import GOSSIP_PORT, HTTP_PORT, Answer, ask
from harness.hosts import Host, Network, inside, with_port
from harness.waiting import until

pytestmark = pytest.mark.step("real-networks")

WEB = ["--service", "name=web,addr=:8080"]
SEED, BALANCER, BRIDGE = "10.9.0.1", "10.96.0.10", "172.17.0.1"
JOIN = ["--join", with_port(SEED)]
GOSSIP = f"meta l4proto {{ tcp, udp }} th dport {GOSSIP_PORT}"
LOST_AVOIDED_WITHIN_S = 5
ARP_WAITS_S = 3


def request(host: Host, path: str, method: str = "GET", body: object = None) -> Answer:
    with inside(host.namespace):
        return ask(HTTP_PORT, path, method, body)


def wait_for_web(hosts: list[Host], ips: list[str], seconds: float = 30) -> float:
    return until(f"all find web at {ips}", lambda: all(host.passing("web") == sorted(ips) for host in hosts), seconds)


def instance(number: int, meta_bytes: int) -> dict[str, object]:
    """A registration of the service `api`, with random metadata of this size."""
    meta = {"schema": secrets.token_urlsafe(meta_bytes)[:meta_bytes]}
    return {"service": "api", "id": f"i{number}", "address": {"host": "10.1.0.1", "port": 1 + number}, "meta": meta}


def register(host: Host, body: object) -> Answer:
    return request(host, "/v2/registrations", "POST", body)


def expect_accepted(answer: Answer, what: str) -> None:
    assert answer.status < 300, f"{what} got {answer.status}: {answer.text}"


def api_ids(host: Host) -> set[str]:
    answer = request(host, "/v1/health/service/api?passing")
    expect_accepted(answer, "the lookup")
    return {entry["Service"]["ID"] for entry in answer.body}


def test_bridge_address(network: Network) -> None:
    """A host with Docker's bridge loses its address for 1.5 s. It keeps that address, and never takes the bridge's."""
    seed, host = Host(network, SEED).start("seed").wait_until_ready(), Host(network, "10.9.0.2")
    host.start("docker", *JOIN, *WEB).wait_until_ready()
    host.shell(f"""
        ip link add docker0 up type bridge; ip addr add {BRIDGE}/16 dev docker0
        ip link add v0 up master docker0 type veth peer name v1; ip link set v1 up""")
    wait_for_web([seed, host], [host.ip])

    def watch(seconds: float) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for one in (seed, host):
                told = request(one, "/v2/members").text + request(one, "/v1/health/service/web").text
                assert BRIDGE not in told, f"the agent at {one.ip} names the bridge: {told}"
            time.sleep(0.05)

    # A member notices a new address within 3 s.
    watch(4)
    host.shell(f"ip addr del {host.ip}/32 dev eth0")
    watch(1.5)
    host.add_address(host.ip)
    watch(4)
    wait_for_web([seed, host], [host.ip], 10)
    print(f"found at {host.ip}, and never at {BRIDGE}")


def balance(host: Host, ips: list[str]) -> None:
    """The flows from the host to BALANCER go to these addresses in turn, as with kube-proxy."""
    turns = ", ".join(f"{turn} : {ip}" for turn, ip in enumerate(ips))
    host.shell("nft 'add table ip balancer; add chain ip balancer out { type nat hook output priority -100; }'")
    for protocol in ("udp", "tcp"):
        rule = f"ip daddr {BALANCER} {protocol} dport {GOSSIP_PORT} dnat to numgen inc mod {len(ips)} map {{ {turns} }}"
        host.shell(f"nft 'add rule ip balancer out {rule}'")


def test_seed_balancer(network: Network) -> None:
    """The first flow to the join target leads back to the member. It joins, and gives no empty answer before."""
    seed, joiner = Host(network, SEED).start("seed", *WEB).wait_until_ready(), Host(network, "10.9.0.2")
    balance(joiner, [joiner.ip, seed.ip])
    joiner.start("joiner", "--join", with_port(BALANCER))
    seconds = until("a lookup is answered", lambda: has_found(joiner, seed), 20)
    joiner.wait_until_ready()
    assert "founds the cluster" not in joiner.agent.log(), "the joiner has founded a cluster"
    print(f"joined after {seconds:.1f} s")


def has_found(caller: Host, owner: Host) -> bool:
    """False while the lookup fails. An answer without the owner's instance is an error."""
    found = caller.passing("web")
    assert found in (None, [owner.ip]), f"a caller gets {found}, not {owner.ip}"
    return found is not None


def test_balancer_leads_only_back(network: Network) -> None:
    """Each flow to the join target leads back to the member. It founds the cluster, but only at its join timeout."""
    first = Host(network, SEED)
    balance(first, [first.ip])
    started = time.monotonic()
    first.start("first", "--join", with_port(BALANCER), "--join-timeout", "3s", *WEB)
    first.wait_until_ready()
    seconds = time.monotonic() - started
    assert 3 <= seconds <= 8, f"/readyz gave 200 after {seconds:.1f} s"
    wait_for_web([first], [first.ip], 5)
    until("the log has 'founds the cluster'", lambda: "founds the cluster" in first.agent.log(), 5)
    print(f"founded the cluster after {seconds:.1f} s")


def test_narrow_link(network: Network) -> None:
    """A join of 1.5 MB over 1 Mbit/s takes longer than the join timeout. It goes on, and fetches little twice."""
    count, meta_bytes, batch = 1_500, 1_000, 250
    seed, joiner = Host(network, SEED).start("seed").wait_until_ready(), Host(network, "10.9.0.2")
    for first in range(0, count, batch):
        expect_accepted(register(seed, [instance(n, meta_bytes) for n in range(first, first + batch)]), "a batch")
    network.at_router(f"tc qdisc add dev {joiner.link} root tbf rate 1mbit burst 16k latency 100ms")
    started = time.monotonic()
    joiner.start("joiner", *JOIN, "--join-timeout", "5s").wait_until_ready()
    seconds, found = time.monotonic() - started, len(api_ids(joiner))
    assert found == count, f"the joiner is ready with {found} of {count} instances"
    assert seconds > 5, f"the join took only {seconds:.1f} s, so the timeout was not tested"
    assert "of records have arrived" in joiner.agent.log(), "the log does not say how much has arrived"
    with inside(network.router):
        (queue,) = json.loads(subprocess.check_output(["tc", "-s", "-j", "qdisc", "show", "dev", joiner.link]))
    sizes = f"{queue['bytes'] / 1e6:.2f} MB were sent for {count * meta_bytes / 1e6:.2f} MB of metadata"
    assert queue["bytes"] <= 1.5 * count * meta_bytes, sizes
    print(f"joined after {seconds:.1f} s; {sizes}")


def test_stale_nat(network: Network) -> None:
    """A container restarts at another inner address, and the NAT keeps its entries. Other agents name that cause."""
    published = "10.9.0.4"
    seed = Host(network, SEED).start("seed").wait_until_ready()
    others = [seed, *(Host(network, f"10.9.0.{n}").start(f"n{n}", *JOIN).wait_until_ready() for n in (2, 3))]
    network.at_router(f"""
        ip addr add {published}/32 dev lo; nft add table ip nat
        nft 'add chain ip nat inward {{ type nat hook prerouting priority -100; }}'
        nft 'add chain ip nat outward {{ type nat hook postrouting priority 100; }}'
        nft add rule ip nat outward ip saddr 172.17.0.0/16 snat to {published}""")

    def start_box(ip: str) -> Host:
        rule = f"ip daddr {published} {GOSSIP} dnat to {ip}"
        network.at_router(f"nft 'flush chain ip nat inward; add rule ip nat inward {rule}'")
        return Host(network, ip).start("box", *JOIN, "--advertise", with_port(published), "--data-dir", "box", *WEB)

    box = start_box("172.17.0.2").wait_until_ready()
    wait_for_web(others, [published])
    # The NAT gets an entry for each other member.
    time.sleep(3)
    box.vanish()
    wait_for_web(others, [])
    start_box("172.17.0.3")
    started = time.monotonic()
    for words in (["doctor"], ["explain", "box"]):
        try:
            until("the cause is named", lambda words=words: "conntrack" in seed.cli(*words), 30, every=0.5)
        except TimeoutError:
            raise AssertionError(f"{' '.join(words)} does not name conntrack:\n{seed.cli(*words)}") from None
    print(f"named by doctor and explain after {time.monotonic() - started:.1f} s")


def test_subnet_loss(network: Network) -> None:
    """4 of 24 members of one subnet lose the others, which answer no ARP. They soon know it, and drop no datagram."""
    hosts = [Host(network, f"10.9.0.{n}") for n in range(1, 25)]
    left, lost = hosts[:4], hosts[4:]
    network.at_router("ip link add lan up type bridge")
    for number, host in enumerate(hosts):
        network.at_router(f"ip link set {host.link} master lan")
        host.shell("ip route add 10.9.0.0/24 dev eth0")
        host.start(f"n{number}", *(JOIN if number else []), *WEB).wait_until_ready()
    wait_for_web(hosts, [host.ip for host in hosts])
    # The members connect to their neighbours, and learn their round trips.
    time.sleep(5)

    cut = time.monotonic()
    network.at_router("; ".join(f"ip link set {host.link} down" for host in lost))
    for host in left:
        # Linux would use the known hardware addresses for up to a minute, and only then wait for ARP.
        host.shell("ip neigh flush dev eth0")
    for host in lost:
        host.agent.kill()
    wait_for_web(left, [host.ip for host in left], 60)
    seconds = time.monotonic() - cut
    assert seconds <= LOST_AVOIDED_WITHIN_S, f"the lost instances were out of lookups only after {seconds:.1f} s"
    time.sleep(ARP_WAITS_S + 1)
    dropped = [request(host, "/v2/stats").body["stats"]["socket_drops_gossip_send_full"] for host in left]
    assert not any(dropped), f"full send buffers have dropped {dropped} datagrams"
    print(f"out of lookups after {seconds:.1f} s, and no datagram was dropped")


def test_instance_budget(network: Network) -> None:
    """An agent refuses the instance that exceeds its budget, but no repeated one. A deregistration makes room."""
    host = Host(network, SEED).start("owner", "--instance-budget", "100KiB").wait_until_ready()
    *fitting, extra = (instance(number, 10_000) for number in range(11))
    for one in fitting:
        expect_accepted(register(host, one), f"the registration of {one['id']}")
    ids = {one["id"] for one in fitting}

    refusal = register(host, extra)
    is_refused = refusal.status == 409 and "--instance-budget" in refusal.text
    assert is_refused, f"the registration beyond the budget got {refusal.status}: {refusal.text[:300]}"
    expect_accepted(register(host, fitting[0]), "a repeated registration")
    assert api_ids(host) == ids, f"after the refusal, a caller gets {sorted(api_ids(host))}"

    expect_accepted(request(host, "/v2/registrations/i0", "DELETE"), "the deregistration")
    expect_accepted(register(host, extra), "the registration after a deregistration")
    until("a caller gets the new instance", lambda: api_ids(host) == ids - {"i0"} | {extra["id"]}, 5)
    print(f"refused with {refusal.status}, and accepted after a deregistration")
