"""The checks of ports find what a caller would find, and do not disturb the server."""

import select
import socket

import pytest
from harness.agents import DEFAULT_CHECK, HTTP_PORT
from harness.endpoint import Endpoint
from harness.hosts import Host, inside
from harness.waiting import until

pytestmark = pytest.mark.step("addresses")

A = "10.9.0.1"


def test_a_listener_for_ipv6_counts_for_ipv4_only_if_it_takes_that(network):
    a = Host(network, A)
    with inside(a.namespace):
        only = socket.create_server(("::", 8080), family=socket.AF_INET6)
        both = socket.create_server(("::", 8081), family=socket.AF_INET6, dualstack_ipv6=True)
    with only, both:
        a.start("a", "--service", "only:8080", "--service", "both:8081", env=DEFAULT_CHECK).wait_until_ready()
        until("only one gets calls", lambda: [a.passing("only"), a.passing("both")] == [[], [A]])
        a.agent.wait_for_line(rf"only on \[::\]:8080 without IPv4, so callers are refused; let it listen on {A}")
        assert "without IPv4" in a.cli("explain", "only")
        with inside(a.namespace), socket.create_server(("0.0.0.0", 8080)):
            until("a second listener takes IPv4", lambda: a.passing("only") == [A])


def test_the_default_check_gives_a_forwarded_port_no_connections(network):
    a = Host(network, A)
    chain = "type nat hook output priority -100; tcp dport 3306 redirect to 13306;"
    a.shell(f"nft 'table ip forwarded {{ chain output {{ {chain} }}; }}'")
    with inside(a.namespace), socket.create_server(("0.0.0.0", 13306)) as server:
        a.start("a", "--service", "db:3306", env=DEFAULT_CHECK).wait_until_ready()
        until("the port is found", lambda: "the port accepts connections" in a.http("/v1/agent/checks"))
        assert not select.select([server], [], [], 3)[0]
    until("its end is found", lambda: a.passing("db") == [])


def test_eureka_gives_an_instance_on_loopback_to_the_machine_that_has_registered_it(network):
    Host(network, A).start("a", "--insecure", "--eureka", "--http", f"0.0.0.0:{HTTP_PORT}").wait_until_ready()
    owner, other = (Endpoint("a", A, namespace=Host(network, ip).namespace) for ip in ("10.9.0.2", "10.9.0.3"))
    instance = {"instanceId": "one", "hostName": "localhost", "app": "CART", "ipAddr": "127.0.0.1", "status": "UP"}
    instance["port"] = {"$": 8081, "@enabled": "true"}
    assert owner.ask("POST", "/eureka/apps/CART", {"instance": instance}).status == 204
    until("its machine finds it", lambda: "8081" in owner.ask("GET", "/eureka/apps").text)
    assert "8081" not in other.ask("GET", "/eureka/apps").text
