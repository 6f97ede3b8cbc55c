"""The events of a day, in their order. Both systems get the same ones."""

import signal
import time
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto

from fleet import Fleet
from machine import Machine
from settings import CHECK_INTERVAL_S, CHECK_TIMEOUT_S, DATABASE_AWAY

# Each fault lasts until both systems have noticed it, so that a count shows the time until then.
RESTART_AFTER_S = CHECK_INTERVAL_S + 0.5
HANG_S = CHECK_INTERVAL_S + CHECK_TIMEOUT_S + 0.5
SILENCE_S = 12
PARTITION_S = 15
CRASHES = 5
DATABASE_OUTAGES = 4
PAUSE_BETWEEN_AGENTS_S = 1
STOPS = 20
STOP_S = 0.3
# The stops meet each phase of a heartbeat of 450 ms.
BETWEEN_STOPS_S = 0.76


class Goal(Enum):
    """What tidings must reach in an event."""

    NONE = auto()
    NO_LOSS = auto()
    # No call is lost, and no answer changes.
    NO_CHANGE = auto()
    TENTH_OF_CONSUL = auto()


@dataclass(frozen=True)
class Event:
    name: str
    play: Callable[[Fleet], None]
    goal: Goal = Goal.NONE


def deployment(fleet: Fleet) -> None:
    for machine in fleet.web:
        fleet.stop_web(machine)
        fleet.start_web(machine)
        fleet.wait_until_whole()


def crash(fleet: Fleet, machine: Machine) -> None:
    machine.signal_server(signal.SIGKILL)
    time.sleep(RESTART_AFTER_S)
    machine.wait_for_exit("server")
    fleet.start_web(machine)
    fleet.wait_until_whole()


def kills(fleet: Fleet) -> None:
    for machine in fleet.web:
        crash(fleet, machine)


def crash_loop(fleet: Fleet) -> None:
    for _ in range(CRASHES):
        # The server has just passed a check. A crash in the middle of the interval is the average case.
        time.sleep(CHECK_INTERVAL_S / 2)
        crash(fleet, fleet.web[0])


def hangs(fleet: Fleet) -> None:
    for machine in fleet.web[:3]:
        machine.signal_server(signal.SIGSTOP)
        time.sleep(HANG_S)
        machine.signal_server(signal.SIGCONT)
        fleet.wait_until_whole()


def stopped_members(fleet: Fleet) -> None:
    """The members of one `web` and of `db` stand still in turn, as under a processor quota. Their servers run."""
    for member in [fleet.web[0].member(), fleet.db.member()] * (STOPS // 2):
        member.send_signal(signal.SIGSTOP)
        time.sleep(STOP_S)
        member.send_signal(signal.SIGCONT)
        time.sleep(BETWEEN_STOPS_S)


def silent_hosts(fleet: Fleet) -> None:
    """A host loses its power, and boots again."""
    for machine in fleet.web[-3:]:
        fleet.cut_off([machine])
        machine.kill_all()
        time.sleep(SILENCE_S)
        fleet.reconnect()
        fleet.boot(machine)
        fleet.wait_until_whole()


def scale_in(fleet: Fleet) -> None:
    fleet.retire(fleet.web.pop())
    fleet.wait_until_whole()


def seed_restart(fleet: Fleet) -> None:
    fleet.restart_agent(fleet.seeds_by_rank()[-1])
    fleet.wait_until_whole()


def upgrade(fleet: Fleet) -> None:
    for machine in [*fleet.seeds_by_rank(), fleet.db, *fleet.web, fleet.callers]:
        if machine in fleet.web:
            fleet.upgrade(machine)
        else:
            fleet.restart_agent(machine)
        time.sleep(PAUSE_BETWEEN_AGENTS_S)
        fleet.wait_until_whole()


def changed_address(fleet: Fleet) -> None:
    fleet.web[1].change_address("10.9.1.100")
    fleet.follow_address(fleet.web[1])
    fleet.wait_until_whole()


def partition(fleet: Fleet) -> None:
    """The callers lose half of `web` and a seed. Consul's leader and its majority stay with them."""
    fleet.cut_off([fleet.seeds_by_rank()[0], *fleet.web[-2:]])
    time.sleep(PARTITION_S)


def partition_end(fleet: Fleet) -> None:
    fleet.reconnect()
    fleet.wait_until_whole()


def shared_database(fleet: Fleet) -> None:
    """All checks fail together, often enough to count as flapping."""
    for _ in range(DATABASE_OUTAGES):
        (fleet.network.dir / DATABASE_AWAY).touch()
        time.sleep(CHECK_INTERVAL_S + 0.5)
        (fleet.network.dir / DATABASE_AWAY).unlink()
        time.sleep(2 * CHECK_INTERVAL_S)
    fleet.wait_until_whole()


def quiet(_: Fleet) -> None:
    time.sleep(3)


EVENTS = [
    Event("nothing happens", quiet),
    Event("member stopped for 300 ms, 20 times", stopped_members, Goal.NO_CHANGE),
    Event("rolling deployment", deployment, Goal.NO_LOSS),
    Event("kill, 5 times", kills, Goal.TENTH_OF_CONSUL),
    Event("crash loop, 5 crashes", crash_loop, Goal.TENTH_OF_CONSUL),
    Event("hung process, 3 times", hangs),
    Event("silent host, 3 times", silent_hosts, Goal.TENTH_OF_CONSUL),
    Event("scale-in by SIGTERM", scale_in, Goal.NO_LOSS),
    Event("restart of the seed", seed_restart, Goal.NO_LOSS),
    Event("upgrade of all agents", upgrade, Goal.NO_LOSS),
    Event("changed address", changed_address),
    Event("partition", partition),
    Event("end of the partition", partition_end),
    Event("shared database away, 4 times", shared_database),
]
