#!/usr/bin/env python3
"""The proxies of docs/interfaces/dns.md keep all instances of a growing service, with their agent on another host.

    tests/system/servers/many_instances.py TIDINGS

The link has an MTU of 1,500, which the SRV records of 30 instances exceed. Needs root.
"""

import re
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from deployment import PROXIES, Proxy, call, config_for_dns
from harness.agents import DNS_PORT, Process
from harness.endpoint import Endpoint
from harness.hosts import Host, Network, inside, isolate
from harness.packages import from_debian
from harness.waiting import until

AGENT_IP, BACKEND_PORT = "10.9.0.1", 8080
SIZES = (15, 30, 60)
# HAProxy keeps its servers for 30 s after the last response (`hold timeout`).
KEEP_S = 40


class Backend(BaseHTTPRequestHandler):
    """Answers with the address that was called, so one server stands for all instances."""

    def do_GET(self) -> None:
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(self.connection.getsockname()[0].encode())


class Backends(ThreadingHTTPServer):
    request_queue_size = 256

    def handle_error(self, *_: object) -> None:
        """HAProxy's checks reset their connections."""


def start_proxy(host: Host, proxy: Proxy) -> None:
    folder = host.network.dir / proxy.name
    folder.mkdir()
    config = config_for_dns(proxy).replace(f"127.0.0.1:{DNS_PORT}", f"{AGENT_IP}:{DNS_PORT}")
    # HAProxy uses only as many instances as its template has servers.
    (folder / "config").write_text(re.sub(r"(server-template web) \d+", rf"\1 {max(SIZES)}", config))
    (folder / "made").touch()
    with inside(host.namespace):
        process = Process(proxy.command.split(), folder / f"{proxy.name}.log", {"HOME": str(folder)}, folder)
    host.network.enter_context(process)


def addresses(count: int) -> list[str]:
    """Each proxy's host has them all. An agent would give no other machine an address of loopback."""
    return [f"10.8.0.{number + 1}" for number in range(count)]


def expect_calls_to_all(host: Host, proxy: Proxy, size: int) -> None:
    """Caddy and nginx choose at random, so the answers are collected."""
    missing, failures = set(addresses(size)), []

    def has_called_all() -> bool:
        for answer in (call() for _ in range(size)):
            missing.discard(answer)
            if answer not in addresses(size):
                failures.append(answer)
        return not missing

    with inside(host.namespace):
        until(f"{proxy.name} calls all {size} instances", has_called_all, every=0.2)
    assert not failures, f"{len(failures)} calls through {proxy.name} {failures[0]}"
    print(f"{proxy.name} calls all {size} instances, and no call fails")


def register(agent: Host, size: int) -> None:
    for ip in addresses(size):
        service = {"Name": "web", "ID": ip, "Address": ip, "Port": BACKEND_PORT}
        Endpoint("agent", namespace=agent.namespace).call("PUT", "/v1/agent/service/register", service)


def main() -> None:
    for program, package in [("haproxy",) * 2, ("nginx",) * 2, ("caddy",) * 2, ("nft", "nftables"), ("ip", "iproute2")]:
        from_debian(program, package)
    isolate()
    with Network(sys.argv[1]) as network:
        agent = Host(network, AGENT_IP)
        agent.start("agent", "--dns", f"{AGENT_IP}:{DNS_PORT}", "--dns-udp-max-bytes", "4096").wait_until_ready()
        register(agent, SIZES[0])
        hosts = {proxy: Host(network, f"10.9.0.{number}") for number, proxy in enumerate(PROXIES, 2)}
        for host in network.hosts:
            host.shell("ip link set eth0 mtu 1500")
        for proxy, host in hosts.items():
            host.shell("ip route add local 10.8.0.0/24 dev lo")
            with inside(host.namespace):
                threading.Thread(target=Backends(("", BACKEND_PORT), Backend).serve_forever, daemon=True).start()
                start_proxy(host, proxy)
                until(f"{proxy.name} answers", lambda: call() in addresses(SIZES[0]))
        for size in SIZES:
            register(agent, size)
            for proxy, host in hosts.items():
                expect_calls_to_all(host, proxy, size)
        time.sleep(KEEP_S)
        print(f"{KEEP_S} s later:")
        for proxy, host in hosts.items():
            expect_calls_to_all(host, proxy, SIZES[-1])


if __name__ == "__main__":
    main()
