#!/usr/bin/env python3
"""Tests that a revoked identity is gone from 50 views within a second, and that no call to another service fails.

    tests/system/identities/revocation.py BINARY [--members N]

The time counts from the start of the command until the last member has answered a lookup without the identity.
"""

import argparse
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import ask
from harness.calls import Caller, healthy_ports, serve
from harness.hosts import only_loopback
from harness.identities import IdentityCluster
from harness.waiting import until

REPLICAS = 2
GONE_WITHIN_S = 1
# The revoked members run on, and soon find all others unreachable.
CALLS_AFTERWARDS_S = 10


def start_service(cluster: IdentityCluster, service: str) -> list[int]:
    """Each call makes a new folder, because revoked members would come back with a new certificate in theirs."""
    folder = f"{service}-{len(cluster.ports)}"
    cluster.issue(f"service/{service}", out=folder)
    return [cluster.start(folder, f"--service name={service},addr=127.0.0.1:{serve()}") for _ in range(REPLICAS)]


def wait_for(service: str, views: list[int]) -> None:
    until(f"all see {service}", lambda: all(len(healthy_ports(port, service)) == REPLICAS for port in views))


def is_gone(port: int, revoked: set[str]) -> bool:
    """Asks for little, because the answers take processor time from the members."""
    if any(ask(port, f"/v2/members/{name}").status != 404 for name in revoked):
        return False
    return not any(one["member"] in revoked for one in ask(port, "/v2/instances").body["instances"])


def revoke(cluster: IdentityCluster, views: list[int], revoked: set[str]) -> float:
    began = time.monotonic()
    with ThreadPoolExecutor() as pool:
        command = pool.submit(cluster.cli, "revoke service/web --identity operator/ann")
        for port in views:
            until(f"web is gone at port {port}", partial(is_gone, port, revoked), every=0.005)
        took = time.monotonic() - began
        print(f"{command.result()}gone from {len(views)} views after at most {took * 1000:.0f} ms")
    return took


def test(cluster: IdentityCluster, members: int) -> None:
    cluster.issue("operator/ann")
    for number in range(members - REPLICAS):
        cluster.issue(f"agent/{number}")
        cluster.start(f"agent/{number}")
    start_service(cluster, "payments")
    views = list(cluster.ports)
    revoked = {ask(port, "/v2/identity").body["own"]["member"] for port in start_service(cluster, "web")}
    wait_for("payments", views)
    wait_for("web", views)
    caller = Caller("payments", views, REPLICAS)
    took = revoke(cluster, views, revoked)
    time.sleep(CALLS_AFTERWARDS_S)
    start_service(cluster, "web")
    wait_for("web", views)
    caller.finish()
    if not all(is_gone(port, revoked) for port in views):
        sys.exit("FAILED: a revoked member is back")
    if took > GONE_WITHIN_S:
        sys.exit(f"FAILED: the revocation took more than {GONE_WITHIN_S} s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--members", type=int, default=50, help="the members that stay")
    options = parser.parse_args()
    only_loopback()
    with IdentityCluster(options.binary) as cluster:
        test(cluster, options.members)


if __name__ == "__main__":
    main()
