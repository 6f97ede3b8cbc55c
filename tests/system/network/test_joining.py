"""Tests that joining works, or says why not."""

import re
import sys
import time
from collections.abc import Callable
from pathlib import Path

import pytest
from harness.agents import Process
from harness.hosts import Host, Network, inside, with_port
from harness.waiting import until

pytestmark = pytest.mark.step("joining")

MANIFESTS = Path(__file__).resolve().parents[3] / "contrib/kubernetes"
WEB = ["--service", "name=web,addr=:8080"]
VIEWS_COMPLETE_WITHIN_S = 3


def first_member(network: Network) -> Host:
    return Host(network, "10.9.0.1").start("seed", *WEB).wait_until_ready()


def wait_for_web(hosts: list[Host], instances: list[Host]) -> float:
    ips = sorted(host.ip for host in instances)
    return until(f"all find web at {ips}", lambda: all(host.passing("web") == ips for host in hosts), 40)


def expect_no_join(host: Host, seed: Host, reason: str) -> None:
    host.start("joiner", "--join", with_port(seed.ip), "--join-timeout", "6s")
    until("the start fails", host.agent.has_ended)
    last_line = host.agent.log().splitlines()[-1]
    assert "could not join" in last_line and reason in last_line, f"{reason!r} is not in: {last_line}"


def replace_seeds(network: Network, end: Callable[[Host], None]) -> None:
    """All seeds end. Five seconds later, their name has the addresses of new ones."""

    def start_seeds(ips: list[str]) -> list[Host]:
        first = Host(network, ips[0]).start(f"seed-{ips[0]}").wait_until_ready()
        second = Host(network, ips[1]).start(f"seed-{ips[1]}", "--join", with_port(ips[0])).wait_until_ready()
        network.set_names({"seeds": ips})
        return [first, second]

    old = start_seeds(["10.9.0.1", "10.9.0.2"])
    members = [Host(network, f"10.9.1.{n}").start(f"n{n}", "--join", "dns:seeds:7900", *WEB) for n in (1, 2, 3)]
    wait_for_web(old + members, members)
    time.sleep(4)
    for seed in old:
        end(seed)
    time.sleep(5)
    new = start_seeds(["10.9.0.11", "10.9.0.12"])
    seconds = wait_for_web(new + members, members)
    assert seconds <= VIEWS_COMPLETE_WITHIN_S, f"the views were complete only after {seconds:.1f} s"
    print(f"views complete after {seconds:.1f} s")


def test_killed_seeds_are_replaced(network: Network) -> None:
    replace_seeds(network, Host.stop)


def test_vanished_seeds_are_replaced(network: Network) -> None:
    replace_seeds(network, Host.vanish)


def test_seed_gone_for_good(network: Network) -> None:
    """The join target is a command that counts its runs."""
    runs, target = network.dir / "runs", network.dir / "target.sh"
    target.write_text(f"echo >>{runs}; echo 10.9.0.1:7900")

    def runs_within(seconds: int) -> int:
        before = runs.stat().st_size
        time.sleep(seconds)
        return runs.stat().st_size - before

    seed = first_member(network)
    Host(network, "10.9.0.2").start("joiner", "--join", f"exec:sh {target}").wait_until_ready()
    idle = runs_within(10)
    seed.stop()
    searching, later = runs_within(70), runs_within(30)
    counts = f"{idle} runs in 10 s with the seed, {searching} in 70 s without it, {later} in the next 30 s"
    assert idle <= 1 and 50 <= searching <= 70 and 1 <= later <= 3, counts
    print(counts)


def test_second_address(network: Network) -> None:
    """A provisional address would yield to the one at which the other joins."""
    seed = Host(network, "10.9.0.1").start("seed", "--advertise", "10.9.0.1", *WEB).wait_until_ready()
    seed.add_address("10.9.1.1")
    joiner = Host(network, "10.9.0.2").start("joiner", "--join", "10.9.1.1:7900").wait_until_ready()
    wait_for_web([joiner], [seed])


def test_explain_names_an_instance_on_the_loopback_of_another_machine(network: Network) -> None:
    seed = Host(network, "10.9.0.1").start("seed", "--service", "name=web,addr=127.0.0.1:8080").wait_until_ready()
    joiner = Host(network, "10.9.0.2").start("joiner", "--join", with_port(seed.ip)).wait_until_ready()
    trouble = "loopback address of another machine"
    assert trouble in joiner.cli("explain", "web", "--output", "table")
    assert trouble not in seed.cli("explain", "web", "--output", "table")


def test_advertised_second_address(network: Network) -> None:
    results = []
    for first, second, other in [("10.9.0.1", "10.9.1.1", "10.9.0.2"), ("fd00::3", "fd01::1", "fd00::2")]:
        seed = Host(network, first)
        seed.add_address(second)
        seed.start("seed", "--advertise", second, *WEB).wait_until_ready()
        joiner = Host(network, other).start("joiner", "--join", with_port(second)).wait_until_ready()
        time.sleep(3)
        assert joiner.passing("web") == [second], f"the joiner finds {joiner.passing('web')}, not {second}"
        results.append(second)
    print(f"joined at {' and '.join(results)}")


def start_from_manifest(host: Host, manifest: str) -> Host:
    """Starts an agent with the variables that the manifest gives it."""
    values = re.findall(r'- name: (TIDINGS_\w+)\n +value: "?(.*?)"?\n', (MANIFESTS / manifest).read_text())
    fields = {"POD_IP": host.ip, "NODE_IP": host.ip}
    env = fields | {name: re.sub(r"\$\((\w+)\)", lambda found: fields[found[1]], value) for name, value in values}
    if "TIDINGS_DATA_DIR" in env:
        env["TIDINGS_DATA_DIR"] = host.link
    return host.start(host.link, env=env).wait_until_ready()


def manifests(network: Network, node_ip: str, pod_ip: str) -> None:
    network.set_names({"tidings-seeds": [node_ip]})
    node = start_from_manifest(Host(network, node_ip), "daemonset.yaml")
    pod = Host(network, pod_ip)
    with inside(pod.namespace):
        command = [sys.executable, "-m", "http.server", "--bind", "::", "8080"]
        network.enter_context(Process(command, network.dir / "web.log", cwd=network.dir))
    start_from_manifest(pod, "sidecar.yaml")
    wait_for_web([node, pod], [pod])
    until("the node's DNS server names the pod", lambda: pod.dns("web", node_ip) == [pod_ip], 5)


def test_manifests_with_ipv4(network: Network) -> None:
    manifests(network, "10.9.0.1", "10.9.0.2")


def test_manifests_with_ipv6_only(network: Network) -> None:
    manifests(network, "fd00::1", "fd00::2")


def test_small_mtu(network: Network) -> None:
    seed, small = first_member(network), Host(network, "10.9.0.2")
    small.shell("ip link set eth0 mtu 1200")
    expect_no_join(small, seed, "answers small UDP datagrams, but not large ones")
    until("the seed's doctor names the MTU", lambda: "(MTU)" in seed.cli("doctor"))
    assert not re.search(r"^ok +mtu", seed.cli("doctor"), re.MULTILINE), "the seed's doctor says: ok mtu"


def test_blocked_udp(network: Network) -> None:
    seed, blocked = first_member(network), Host(network, "10.9.0.2")
    network.drop(f"ip daddr {blocked.ip} meta l4proto udp")
    expect_no_join(blocked, seed, "accepts TCP, but does not answer over UDP")


def test_no_seed(network: Network) -> None:
    expect_no_join(Host(network, "10.9.0.2"), Host(network, "10.9.0.1"), "no member runs there")


@pytest.mark.parametrize("has_route", [False, True])
def test_a_seed_whose_advertised_address_is_out_of_reach_is_named(network: Network, has_route: bool) -> None:
    seed = Host(network, "10.9.0.1").start("seed", "--advertise", "10.8.0.1").wait_until_ready()
    joiner = Host(network, "10.9.0.2")
    if not has_route:
        joiner.shell("ip route add unreachable 10.8.0.0/24")
    reason = "does not answer this machine" if has_route else "has no route from this machine"
    expect_no_join(joiner, seed, f"advertises 10.8.0.1:7900, which {reason}")


def test_a_seed_of_the_other_family_is_named(network: Network) -> None:
    seed = Host(network, "fd09::1").start("seed", env={"TIDINGS_BIND": "[::]:7900"}).wait_until_ready()
    joiner = Host(network, "10.9.0.2")
    joiner.add_address("fd09::2")
    joiner.start("joiner", "--bind", "10.9.0.2:7900", "--join", with_port(seed.ip), "--join-timeout", "4s")
    joiner.agent.wait_for_line("could not join.*has IPv6, but this member listens only on IPv4")


def test_a_program_with_a_key_joins_another_machine_from_a_port_of_the_guide(network: Network) -> None:
    seed = first_member(network)
    words = ["run", "--cluster", "shop", "--join", with_port(seed.ip), "--no-check", "cart:8080", "--", "sleep", "60"]
    Host(network, "10.9.0.2").launch("run", network.binary, *words, env={"TIDINGS_KEY": network.key})
    until("the seed finds the program", lambda: seed.passing("cart") == ["10.9.0.2"])
    assert re.search(r"10\.9\.0\.2:79[5-9]\d", seed.cli("members"))


def test_an_advertised_name_does_not_give_the_address_of_a_bridge(network: Network) -> None:
    host = Host(network, "192.168.1.5")
    host.shell("ip link add docker0 up type bridge; ip address add 172.17.0.1/16 dev docker0")
    network.set_names({"mine": ["172.17.0.1", host.ip]})
    host.start("a", "--advertise", "mine", *WEB).wait_until_ready()
    until("web has the machine's address", lambda: host.passing("web") == [host.ip], 5)
