#!/usr/bin/env python3
"""etcd's gRPC resolver for Go goes on watching when today's program replaces the agents of a release.

    tests/system/clients/resolver_upgrade.py TIDINGS [COMMIT ...]

By default it tests each release that has etcd's API. The resolver never watches again after "compacted", so a
revision of the release must still be good for a watch. Builds the releases from the history. Needs root and Go.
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
from harness.builds import program_of, releases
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
# 0.1.1 has no planned restart, so SIGUSR2 would kill it before it has saved its view.
STOPS_WITH_SIGTERM = "f32790b"


class Upgrade:
    """Two agents of a release, with providers and consumers."""

    def __init__(self, machine: Machine, commit: str) -> None:
        self.machine, release = machine, program_of(commit)
        self.stop_signal = signal.SIGTERM if commit == STOPS_WITH_SIGTERM else signal.SIGUSR2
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
        self.agents[agent].stop(self.stop_signal)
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


def upgrade_from(commit: str) -> None:
    with Machine(sys.argv[1]) as machine:
        # A provider registers the address of its host's name.
        (machine.folder / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
        shell(f"mount --bind {machine.folder}/hosts /etc/hosts")
        machine.callback(shell, "umount --lazy /etc/hosts")
        upgrade = Upgrade(machine, commit)
        upgrade.add_provider()
        upgrade.add_provider()
        # The first consumers resume from the revision of an event, and the others from that of a range.
        upgrade.add_consumers("early")
        upgrade.add_provider()
        upgrade.expect("a new key")
        upgrade.add_consumers("late")
        upgrade.replace(OTHER)
        upgrade.replace(OWNER)


def has_etcd_api(program: Path) -> bool:
    return "--etcd" in subprocess.run([program, "node", "--help"], capture_output=True, text=True, check=True).stdout


def main() -> None:
    if ISOLATED not in os.environ:
        from_debian("go", "golang-go")
        build = ["env", "CGO_ENABLED=0", "go", "build", "-o", str(APPLICATION)]
        subprocess.run(build, cwd=SOURCES, check=True, timeout=INSTALL_S)
    commits = [commit for commit in sys.argv[2:] or releases() if has_etcd_api(program_of(commit))]
    assert commits, "no release has etcd's API"
    for commit in commits:
        upgrade_from(commit)
        print(f"{commit}: after the upgrade of each agent, all four resolvers see a new and a removed address")


if __name__ == "__main__":
    main()
