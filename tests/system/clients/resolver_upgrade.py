#!/usr/bin/env python3
"""etcd's gRPC resolver for Go goes on watching when today's program replaces the agents of the last release.

    tests/system/clients/resolver_upgrade.py TIDINGS

The resolver never watches again after "compacted", so a revision of the release must still be good for a watch. Builds
the release from the history. Needs root and Go.
"""

import os
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness import etcd
from harness.agents import HTTP_PORT, Process
from harness.builds import last_release, program_of
from harness.hosts import ISOLATED, shell
from harness.machine import Machine, agent_at
from harness.packages import INSTALL_S, INSTALLED, from_debian
from harness.waiting import until

APPLICATION = INSTALLED / "go-etcd"
SOURCES = Path(__file__).resolve().parents[1] / "applications/go/etcd"
# The providers register at one agent. The other one learns of them by gossip.
OWNER, OTHER = 0, 1
# The consumers call 20 times a second, each provider in turn.
LAST_CALLS = 20


class Upgrade:
    """Two agents of a release, with providers and consumers."""

    def __init__(self, machine: Machine, release: Path) -> None:
        self.machine = machine
        self.agents = [machine.start_agent(number, "--etcd", program=str(release)) for number in (OWNER, OTHER)]
        self.consumers: list[Process] = []
        self.ports: list[int] = []
        self.next_port = 9000

    def start(self, name: str, role: str, agent: int, *more: str) -> Process:
        return self.machine.start(name, str(APPLICATION), role, f"http://127.0.0.1:{HTTP_PORT + agent}", *more)

    def add_consumers(self, name: str) -> None:
        self.consumers += [self.start(f"{name}-at-{agent}", "consumer", agent) for agent in (OWNER, OTHER)]
        self.expect("the start of consumers")

    def add_provider(self) -> None:
        self.next_port += 1
        self.ports.append(self.next_port)
        self.start(f"provider-{self.next_port}", "provider", OWNER, str(self.next_port))
        until("the provider has a key", lambda: f"127.0.0.1:{self.next_port}" in agent_at(OWNER).called("hello"))

    def delete_oldest_key(self) -> None:
        """Its provider goes on answering, so only the resolver can end the calls to it."""
        etcd.delete(agent_at(OWNER), f"services/hello/127.0.0.1:{self.ports.pop(0)}")

    def expect(self, after: str) -> None:
        since_ms = time.time() * 1000
        for consumer in self.consumers:
            what = f"{consumer.log_file.stem} calls {self.ports} after {after}"
            consumer.wait_until(what, lambda one=consumer: last_called(one, since_ms) == self.ports, every=0.2)

    def replace(self, agent: int) -> None:
        """A key is deleted while the agent without the providers is down."""
        self.agents[agent].stop(signal.SIGUSR2)
        assert self.agents[agent].returncode == 0
        if agent == OTHER:
            self.delete_oldest_key()
        self.agents[agent] = self.machine.start_agent(agent, "--etcd")
        self.expect(f"the upgrade of agent {agent}")
        self.add_provider()
        self.expect(f"a new key at the upgraded agent {agent}")
        self.delete_oldest_key()
        self.expect(f"a deletion at the upgraded agent {agent}")


def last_called(consumer: Process, since_ms: float) -> list[int] | None:
    """The ports that have answered the last calls. None if one of these failed, or began before `since_ms`."""
    lines = [line.split() for line in consumer.log().split("\n")[:-1] if line.startswith("call ")]
    calls = [words for words in lines[-LAST_CALLS:] if int(words[1]) > since_ms and words[2] == "ok"]
    return sorted({int(words[3]) for words in calls}) if len(calls) == LAST_CALLS else None


def upgrade_from(release: Path) -> None:
    with Machine(sys.argv[1]) as machine:
        # A provider registers the address of its host's name.
        (machine.folder / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
        shell(f"mount --bind {machine.folder}/hosts /etc/hosts")
        machine.callback(shell, "umount --lazy /etc/hosts")
        upgrade = Upgrade(machine, release)
        upgrade.add_provider()
        upgrade.add_provider()
        # The first consumers resume from the revision of an event, and the others from that of a range.
        upgrade.add_consumers("early")
        upgrade.add_provider()
        upgrade.expect("a new key")
        upgrade.add_consumers("late")
        upgrade.replace(OTHER)
        upgrade.replace(OWNER)


def main() -> None:
    if ISOLATED not in os.environ:
        from_debian("go", "golang-go")
        build = ["env", "CGO_ENABLED=0", "go", "build", "-o", str(APPLICATION)]
        subprocess.run(build, cwd=SOURCES, check=True, timeout=INSTALL_S)
    upgrade_from(program_of(last_release()))
    print("after the upgrade of each agent, all four resolvers see a new and a removed address")


if __name__ == "__main__":
    main()
