#!/usr/bin/env python3
"""npm's etcd3 reads a range, and then watches it from its revision plus one. The client keeps revisions in doubles.

    tests/system/clients/etcd3_for_node.py TIDINGS
"""

import contextlib
import json
import signal
import sys
from collections.abc import Callable
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness import etcd
from harness.agents import HTTP_PORT, Process
from harness.machine import Machine, agent_at
from harness.packages import from_debian, from_npm
from harness.waiting import until

VERSION, TRIES = "1.1.2", 20
CLIENT = str(Path(__file__).resolve().parent / "node/etcd3.cjs")
FIRST, SECOND = agent_at(0), agent_at(1)


class Cluster:
    """Two agents. The first has the keys, and clients read there."""

    def __init__(self, machine: Machine, node_env: dict[str, str]) -> None:
        self.machine, self.node_env = machine, node_env
        self.first = machine.start_agent(0, "--etcd")
        machine.start_agent(1, "--etcd")

    def start_client(self, name: str, *arguments: str) -> Process:
        return self.machine.start(name, "node", CLIENT, *arguments, env=self.node_env)

    def restart_first(self) -> None:
        self.first.stop(signal.SIGUSR2)
        self.first = self.machine.start_agent(0, "--etcd")


class Copies:
    """A client that has read TRIES ranges, each with the keys 1 to 3."""

    def __init__(self, cluster: Cluster, name: str, watch_agent: int) -> None:
        self.keys: dict[str, dict[str, str]] = {f"/services/{name}-{number}/": {} for number in range(TRIES)}
        for number in (1, 2, 3):
            self.put(number)
        agents = [f"127.0.0.1:{HTTP_PORT + agent}" for agent in (0, watch_agent)]
        self.client = cluster.start_client(name, "copy", *agents, *self.keys)
        self.client.wait_until("the client has read all ranges", lambda: self.count_right() == TRIES)

    def put(self, number: int) -> None:
        for prefix, keys in self.keys.items():
            keys[f"{prefix}{number}"] = f"10.0.0.{number}:80"
            etcd.put(FIRST, f"{prefix}{number}", keys[f"{prefix}{number}"])

    def delete(self, number: int) -> None:
        for prefix, keys in self.keys.items():
            del keys[f"{prefix}{number}"]
            etcd.delete(FIRST, f"{prefix}{number}")

    def states(self) -> list[dict]:
        """The last line of each range."""
        lines = [json.loads(line) for line in self.client.log().splitlines() if line.endswith("}")]
        return list({line["prefix"]: line for line in lines}.values())

    def count_right(self) -> int:
        return sum("error" not in state and state["keys"] == self.keys[state["prefix"]] for state in self.states())

    def count_cancelled(self) -> int:
        return sum(state.get("error", "").startswith("Watcher canceled") for state in self.states())

    def settle(self) -> int:
        """Waits until each copy is right or its watch has ended, and counts the right ones."""
        with contextlib.suppress(TimeoutError):
            until("all follow", lambda: self.count_right() + self.count_cancelled() == TRIES)
        return self.count_right()


def watch_after_reading(cluster: Cluster, name: str, agent: int, between: Callable[[], None] | None = None) -> int:
    """Keys change before and after the watch begins at `agent`."""
    copies = Copies(cluster, name, agent)
    if between:
        between()
    copies.delete(1)
    copies.put(4)
    copies.client.send_signal(signal.SIGUSR2)
    caught_up = copies.settle()
    copies.delete(2)
    copies.put(5)
    return min(caught_up, copies.settle())


def watch_across_a_restart(cluster: Cluster) -> int:
    """The client resumes by itself, from the revision of its last response."""
    copies = Copies(cluster, "running", 0)
    copies.client.send_signal(signal.SIGUSR2)
    copies.put(4)
    before = copies.settle()
    copies.client.pause()
    cluster.restart_first()
    copies.delete(1)
    copies.put(5)
    copies.client.resume()
    return min(before, copies.settle())


def watch_after_a_forgotten_deletion(cluster: Cluster) -> None:
    """A restarted agent does not know the keys that were deleted before it stopped. So it may cancel these watches."""
    copies = Copies(cluster, "forgotten", 0)
    copies.delete(1)
    cluster.restart_first()
    copies.client.send_signal(signal.SIGUSR2)
    right, cancelled = copies.settle(), copies.count_cancelled()
    print(f"after a deletion and then a restart, {right} watches get the deletion, and {cancelled} are cancelled")
    assert right + cancelled == TRIES, "a watch has neither got the deletion nor been cancelled"


def register_with_a_lease(cluster: Cluster) -> None:
    provider = cluster.start_client("provider", "provide", f"127.0.0.1:{HTTP_PORT}", "/services/web/1", "10.0.0.7:80")
    provider.wait_until("another agent has the instance", lambda: SECOND.called("web") == ["10.0.0.7:80"])
    provider.stop(signal.SIGTERM)
    assert provider.returncode == 0 and not FIRST.called("web")
    print("a key with a lease is an instance, until the lease is revoked")


def main() -> int:
    from_debian("npm", "npm")
    node_env = from_npm("etcd3", VERSION)
    with Machine(sys.argv[1]) as machine:
        cluster = Cluster(machine, node_env)
        register_with_a_lease(cluster)
        results = {
            "at the same agent": watch_after_reading(cluster, "same", 0),
            "at another agent": watch_after_reading(cluster, "other", 1),
            "after a restart": watch_after_reading(cluster, "restarted", 0, cluster.restart_first),
            "across a restart": watch_across_a_restart(cluster),
        }
        watch_after_a_forgotten_deletion(cluster)
    for case, right in results.items():
        print(f"{right} of {TRIES} watches follow their range {case}")
    return 0 if set(results.values()) == {TRIES} else 1


if __name__ == "__main__":
    sys.exit(main())
