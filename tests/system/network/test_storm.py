"""Starts many members on one machine, one after the other, each with an instance of the same service."""

import time

import pytest
from harness.hosts import udp_counter

pytestmark = pytest.mark.step("storm")

MEMBERS = 300
FIRST_PORT = 20000
# From the last start until every member lists every other.
COMPLETE_WITHIN_S = 15
# The packets per second that each member may receive: in any five seconds after all views are complete, and from ten
# seconds after that on.
PACKETS_AFTER = 30
PACKETS_IDLE = 5
HERE = ("member_up", "member_reachable")
GONE = ("member_unreachable", "member_down", "member_left")


@pytest.fixture(scope="module")
def tidings(optimised_tidings):
    return optimised_tidings


class TooMuchTraffic(AssertionError):
    pass


class Views:
    """The members that each member lists, according to its events, and the packets that all have received."""

    def __init__(self, members):
        self.known = {member: set() for member in members}
        self.changed_at = time.monotonic()
        self.packets = [(time.monotonic(), udp_counter("InDatagrams"))]

    def follow(self, end, is_done=lambda: False):
        while time.monotonic() < end and not is_done():
            time.sleep(0.1)
            for member, known in self.known.items():
                for event in member.new_events():
                    self.note(known, event)
            if time.monotonic() - self.packets[-1][0] >= 1:
                self.packets.append((time.monotonic(), udp_counter("InDatagrams")))

    def note(self, known, event):
        was_complete = len(known) == MEMBERS
        if event["event"] in HERE:
            known.add(event["member"])
        elif event["event"] in GONE:
            known.discard(event["member"])
        if was_complete != (len(known) == MEMBERS):
            self.changed_at = time.monotonic()

    def are_complete(self):
        return all(len(known) == MEMBERS for known in self.known.values())

    def packet_rate(self, begin, end):
        first, *_, last = (sample for sample in self.packets if begin <= sample[0] <= end)
        return (last[1] - first[1]) / (last[0] - first[0]) / MEMBERS


def start(machine, number):
    options = f"--cluster storm --insecure --bind 127.0.0.1:{FIRST_PORT + number}"
    options += f" --service name=svc,addr=127.0.0.1:{FIRST_PORT + 10000 + number},id=i{number}"
    options += f" --join 127.0.0.1:{FIRST_PORT}" if number else ""
    return machine.launch(f"n{number}", *options.split(), port=None, is_observed=True)


@pytest.mark.xfail(raises=TooMuchTraffic, reason="after the start, each member gossips its stall figure to all others")
def test_300_members_settle(machine):
    seed = start(machine, 0)
    seed.wait_until("the seed is ready", lambda: seed.events("ready"))
    members = [seed, *(start(machine, number) for number in range(1, MEMBERS))]
    started = time.monotonic()
    views = Views(members)
    views.follow(started + 120, views.are_complete)
    complete = views.changed_at
    views.follow(complete + 20)
    assert not [member.name for member in members if member.has_ended()]
    assert views.are_complete()
    assert views.changed_at - started <= COMPLETE_WITHIN_S

    most = max(views.packet_rate(at, at + 5.5) for at, _ in views.packets if complete <= at <= complete + 14)
    idle = views.packet_rate(complete + 10, complete + 20)
    figures = f"complete after {complete - started:.1f} s; then at most {most:.1f} packets/s each, and {idle:.1f} idle"
    print(figures)
    if most > PACKETS_AFTER or idle > PACKETS_IDLE:
        raise TooMuchTraffic(figures)
