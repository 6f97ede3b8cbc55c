"""Agents on one machine, each with an instance of the service `web`, for tests that look for wrong reports."""

import signal
from collections.abc import Collection

from harness.agents import Agent
from harness.calls import healthy_ports, serve
from harness.machine import Machine
from harness.waiting import until

FAILURES = ("member_unreachable", "member_down")
SUSPICIONS = (*FAILURES, "member_suspect", "member_left", "service_down", "isolated", "partition_suspected")


class WebCluster:
    """`agents` has the latest process of each member. The instances answer calls."""

    def __init__(self, machine: Machine, size: int, *options: str) -> None:
        self.machine = machine
        self.web_ports = [serve() for _ in range(size)]
        self.agents = [self.start(number, *options) for number in range(size)]
        self.wait_until_whole()
        self.clear_events()

    def start(self, number: int, *options: str) -> Agent:
        service = f"name=web,id=web-{number},addr=127.0.0.1:{self.web_ports[number]}"
        return self.machine.start_agent(number, "--service", service, *options, is_observed=True)

    def restart(self, number: int, how: signal.Signals, *options: str) -> None:
        self.agents[number].stop(how)
        self.agents[number] = self.start(number, *options)
        self.wait_until_whole()

    def wait_until_whole(self) -> None:
        def finds_all(agent: Agent) -> bool:
            return sorted(healthy_ports(agent.port, "web")) == sorted(self.web_ports)

        until("each agent finds all instances", lambda: all(map(finds_all, self.agents)), 60)

    def clear_events(self) -> None:
        for agent in self.agents:
            agent.new_events()

    def new_reports(self, kinds: Collection[str]) -> set[tuple[str, str, str | None]]:
        """The events of these kinds that have not been read yet: the reporter, the kind, and the reported member."""
        events = [(agent.name, event) for agent in self.agents for event in agent.new_events()]
        return {(name, event["event"], event.get("member")) for name, event in events if event["event"] in kinds}

    def assert_no_suspicion(self, but_of: str = "") -> None:
        wrong = {report for report in self.new_reports(SUSPICIONS) if report[2] != but_of}
        assert not wrong, f"healthy members were suspected: {wrong}"
