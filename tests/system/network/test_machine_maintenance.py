"""The maintenance of a machine covers all programs that run on it, and no others."""

import os
import signal

import pytest
from harness.hosts import Host
from harness.waiting import until

pytestmark = pytest.mark.step("addresses")

A, B = "10.9.0.1", "10.9.0.2"


@pytest.fixture
def hosts(network):
    a, b = Host(network, A), Host(network, B)
    b.start("b").wait_until_ready()
    a.start("a", "--join", B, "--data-dir", "a").wait_until_ready()
    return a, b


def run(host, service, ip):
    words = [f"{service}:8080", "--no-check", "--name", service, "--bind", f"{ip}:7901", "--join", B]
    env = {"TIDINGS_KEY": host.network.key, "TIDINGS_CLUSTER": "shop"}
    program = host.launch(service, host.network.binary, "run", *words, "--", "sleep", "600", env=env)
    program.wait_for_line("offers")
    return program


def add_container(host, number):
    """Returns the container and its address."""
    container, ip = Host(host.network, f"10.9.1.{number}"), f"172.17.0.{number}"
    peer = f"eth1 netns /proc/{os.getpid()}/fd/{container.namespace}"
    host.shell(f"ip link add guest{number} up master docker0 type veth peer name {peer}")
    container.shell(f"""
        ip link set eth0 down; ip addr add {ip}/16 dev eth1; ip link set eth1 up
        ip route replace default via 172.17.0.1""")
    host.network.at_router(f"ip route add {ip} via {host.ip} dev {host.link} onlink")
    return container, ip


def test_it_covers_the_containers_behind_its_own_bridge_whenever_they_start(hosts):
    a, b = hosts
    a.shell("ip link add docker0 up type bridge; ip addr add 172.17.0.1/16 dev docker0")
    a.shell("echo 1 >/proc/sys/net/ipv4/ip_forward")
    first, first_ip = add_container(a, 2)
    run(first, "cart", first_ip)
    run(b, "far", B)
    until("both get calls", lambda: a.passing("cart") and a.passing("far"))
    assert "cart" in a.cli("maint", "on", "--dry-run")
    a.cli("maint", "on")
    until("the container is out", lambda: b.passing("cart") == [])
    second, second_ip = add_container(a, 3)
    run(second, "late", second_ip)
    until("a later one is out", lambda: "maintenance" in (b.http("/v2/services/late") or ""))
    assert b.passing("far") == [B]
    a.cli("maint", "off")
    until("both are back", lambda: b.passing("cart") and b.passing("late"))


def test_it_covers_a_program_that_starts_while_the_agent_is_stopped(hosts):
    a, b = hosts
    until("the agents know each other", lambda: A in b.http("/v2/members"))
    a.cli("maint", "on", "--reason", "patches")
    a.agent.stop(signal.SIGTERM)
    until("doctor lists the order", lambda: f"{A} of a" in b.cli("doctor"))
    run(a, "web", A)
    until("the program is out", lambda: "patches" in (b.http("/v2/services/web") or ""))
    a.start("heir", "--join", B, "--data-dir", "heir").wait_until_ready()
    until("the new agent knows the order", lambda: f"{A} of a" in a.cli("doctor"))
    assert b.passing("web") == []
    a.cli("maint", "off")
    until("it is back", lambda: b.passing("web") == [A])
