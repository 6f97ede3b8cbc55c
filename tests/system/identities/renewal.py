#!/usr/bin/env python3
"""Tests that five members with certificates of one minute lose no call, also while their authority changes.

    tests/system/identities/renewal.py BINARY [--minutes 10]

A running member stays when its certificate expires, so calls alone would prove little. Each renewal must also reach
all members, and at the end a member that trusts only the new authority must join and get the rules.
"""

import argparse
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import ask
from harness.calls import Caller, healthy_ports, serve
from harness.hosts import only_loopback
from harness.identities import IdentityCluster
from harness.waiting import until

AGENTS = [f"agent/{number}" for number in range(5)]
OPERATOR = "operator/ann"
RENEW_EVERY_S = 20
STEPS_OF_CHANGE = 3


def issue_all(cluster: IdentityCluster, authority: str) -> None:
    for identity in [*AGENTS, OPERATOR]:
        cluster.issue(identity, authority, valid_for="1m")


def knows_renewals(port: int, since: int) -> bool:
    return sum(one["not_before"] >= since for one in ask(port, "/v2/identity").body["members"]) == len(AGENTS)


def renew(cluster: IdentityCluster, authority: str) -> None:
    began = int(time.time())
    issue_all(cluster, authority)
    took = until("all know all renewals", lambda: all(knows_renewals(port, began) for port in cluster.ports))
    print(f"all members know the new certificates of {authority} after {took:.1f} s")
    time.sleep(max(0, RENEW_EVERY_S - took))


def change_authority(cluster: IdentityCluster) -> None:
    """The steps of docs/reference/identities.md."""
    cluster.cli("ca init --cluster shop --dir new-ca")
    old, new = cluster.dir / "ca/ca.crt", cluster.dir / "new-ca/ca.crt"
    only_new = new.read_text()
    old.write_text(old.read_text() + only_new)
    new.write_text(old.read_text())
    renew(cluster, "ca")
    renew(cluster, "new-ca")
    cluster.cli(f"policy sign --identity {OPERATOR}")
    new.write_text(only_new)
    renew(cluster, "new-ca")


def wait_for_instances(cluster: IdentityCluster) -> None:
    until("all see web", lambda: all(len(healthy_ports(port, "web")) == len(AGENTS) for port in cluster.ports))


def test(cluster: IdentityCluster, minutes: int) -> None:
    issue_all(cluster, "ca")
    for identity in AGENTS:
        cluster.start(identity, f"--service name=web,addr=127.0.0.1:{serve()}")
    cluster.cli(f"revoke service/retired --identity {OPERATOR}")
    wait_for_instances(cluster)
    caller = Caller("web", cluster.ports, len(AGENTS))
    renewals = minutes * 60 // RENEW_EVERY_S - STEPS_OF_CHANGE
    for _ in range(renewals // 2):
        renew(cluster, "ca")
    change_authority(cluster)
    for _ in range(renewals - renewals // 2):
        renew(cluster, "new-ca")
    cluster.issue("agent/late", "new-ca")
    late = cluster.start("agent/late")
    wait_for_instances(cluster)
    caller.finish()
    if "service/retired" not in ask(late, "/v2/identity").body["rules"]["revoked"]:
        sys.exit("FAILED: the new member lacks the revocation")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--minutes", type=int, default=10)
    options = parser.parse_args()
    only_loopback()
    with IdentityCluster(options.binary) as cluster:
        test(cluster, options.minutes)


if __name__ == "__main__":
    main()
