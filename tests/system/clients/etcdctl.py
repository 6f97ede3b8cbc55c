#!/usr/bin/env python3
"""A shell script reads a range with etcdctl, adds one to its revision with jq, and watches from there.

    tests/system/clients/etcdctl.py TIDINGS

jq calculates with doubles.
"""

import json
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness import etcd
from harness.agents import HTTP_PORT
from harness.machine import Machine, agent_at
from harness.packages import from_debian
from harness.waiting import until

TRIES = 20
READ = "etcdctl get --prefix $0 --write-out json | jq '.header.revision + 1'"


def at(agent: int) -> dict[str, str]:
    return {"ETCDCTL_API": "3", "ETCDCTL_ENDPOINTS": f"127.0.0.1:{HTTP_PORT + agent}"}


def follows(machine: Machine, service: str, watch_agent: int) -> bool:
    """Whether the watch gets a deletion from before its start, and a put from after it."""
    prefix = f"/services/{service}/"
    for number in (1, 2):
        etcd.put(agent_at(0), f"{prefix}{number}", f"10.0.0.{number}:80")
    until("both agents have the keys", lambda: len(agent_at(1).called(service)) == 2)
    revision = machine.run("bash", "-eo", "pipefail", "-c", READ, prefix, env=at(0)).strip()
    assert json.loads(revision) > 1
    etcd.delete(agent_at(0), f"{prefix}1")
    watch = machine.start(service, "etcdctl", "watch", "--prefix", prefix, f"--rev={revision}", env=at(watch_agent))
    until("the watch has the deletion", lambda: watch.has_ended() or f"DELETE\n{prefix}1\n" in watch.log())
    etcd.put(agent_at(0), f"{prefix}3", "10.0.0.3:80")
    until("the watch has the put", lambda: watch.has_ended() or f"PUT\n{prefix}3\n" in watch.log())
    has_followed = not watch.has_ended()
    watch.kill()
    return has_followed


def main() -> int:
    from_debian("etcdctl", "etcd-client")
    from_debian("jq", "jq")
    results = []
    with Machine(sys.argv[1]) as machine:
        machine.start_agent(0, "--etcd")
        machine.start_agent(1, "--etcd")
        for agent, where in enumerate(["the same", "another"]):
            results.append(sum(follows(machine, f"web-{agent}-{number}", agent) for number in range(TRIES)))
            print(f"{results[-1]} of {TRIES} watches follow their range at {where} agent")
    return 0 if set(results) == {TRIES} else 1


if __name__ == "__main__":
    sys.exit(main())
