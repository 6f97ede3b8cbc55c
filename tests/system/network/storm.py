"""Starts many members on one machine, one after the other, each with an instance of the same service."""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness.agents import Agent
from harness.hosts import udp_counter
from harness.machine import Machine

MEMBERS = 300
FIRST_PORT = 20000
TIMEOUT_S = 120
# How long the members run after all views are complete.
WATCHED_S = 20
HERE = ("member_up", "member_reachable")
GONE = ("member_unreachable", "member_down", "member_left")


class Storm:
    """Reads all events, like a log collector on the same machine, and counts the packets that all members receive."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.views: dict[Agent, set[str]] = {}
        # When a view last became complete or incomplete.
        self.changed_at = time.monotonic()
        self.packets = [(time.monotonic(), udp_counter("InDatagrams"))]

    def play(self) -> None:
        """Fails unless all members keep running, and each lists every other."""
        with ThreadPoolExecutor() as threads:
            starting = threads.submit(self.start_all)
            self.follow(time.monotonic() + TIMEOUT_S, starting.done)
            self.started_at = starting.result()
        self.follow(self.started_at + TIMEOUT_S, lambda: not self.incomplete())
        self.complete_at = self.changed_at
        self.follow(self.complete_at + WATCHED_S, lambda: False)
        ended = [member.name for member in self.views if member.has_ended()]
        # One by one, each death would keep all others busy.
        for member in self.views:
            member.kill()
        assert not ended, f"{ended} have ended"
        assert not self.incomplete(), f"{self.incomplete()} views are incomplete"

    def start_all(self) -> float:
        seed = self.start(0)
        seed.wait_until("the seed lists itself", lambda: self.views[seed])
        for number in range(1, MEMBERS):
            self.start(number)
        return time.monotonic()

    def start(self, number: int) -> Agent:
        options = f"--cluster storm --insecure --bind 127.0.0.1:{FIRST_PORT + number}"
        options += f" --service name=svc,addr=127.0.0.1:{FIRST_PORT + 10000 + number},id=i{number}"
        options += f" --join 127.0.0.1:{FIRST_PORT}" if number else ""
        member = self.machine.launch(f"n{number}", *options.split(), port=None, is_observed=True)
        self.views[member] = set()
        return member

    def follow(self, end: float, is_done: Callable[[], bool]) -> None:
        while time.monotonic() < end and not is_done():
            time.sleep(0.1)
            for member, view in self.views.copy().items():
                for event in member.new_events():
                    self.note(view, event)
            if time.monotonic() - self.packets[-1][0] >= 1:
                self.packets.append((time.monotonic(), udp_counter("InDatagrams")))

    def note(self, view: set[str], event: dict[str, Any]) -> None:
        was_complete = len(view) == MEMBERS
        if event["event"] in HERE:
            view.add(event["member"])
        elif event["event"] in GONE:
            view.discard(event["member"])
        if was_complete != (len(view) == MEMBERS):
            self.changed_at = time.monotonic()

    def incomplete(self) -> int:
        return sum(len(view) != MEMBERS for view in self.views.values())

    def packet_rate(self, begin: float, end: float) -> float:
        """The packets that a member has received in each second."""
        first, *_, last = (sample for sample in self.packets if begin <= sample[0] <= end)
        return (last[1] - first[1]) / (last[0] - first[0]) / MEMBERS
