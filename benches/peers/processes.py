"""What measure.py and messaging.py add to the harness of the system tests."""

import os
import signal
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[2] / "tests/system"))

from harness.agents import Process
from harness.hosts import leave_network, shell
from harness.waiting import until

MEMBERS = 16
POLL_S = 0.1
PORT = 7946
SEED = f"127.0.1.1:{PORT}"
# A connection from loopback has no fixed source address, so nftables knows its member by the group id.
GROUP_BASE = 60000
# Packets are dropped on arrival, because a drop on the way out gives the sender an error. 7373 is serf's local RPC.
RULES = """table ip peers {
    chain out { type filter hook output priority 0; }
    chain faults { }
    chain in {
        type filter hook input priority 0; tcp dport 7373 accept; tcp sport 7373 accept; counter jump faults;
    }
}"""


class ProcessGroup(Process):
    """A program whose children get its signals too. A member of serf has its agent as a child."""

    def __init__(self, command: Sequence[str | Path], log: Path, **settings: Any) -> None:
        super().__init__(command, log, cwd=log.parent, process_group=0, **settings)

    def send_signal(self, sig: int) -> None:
        if self.returncode is None:
            os.killpg(self.pid, sig)

    def kill(self) -> None:
        self.stop(signal.SIGKILL)


def enter_new_network() -> None:
    """Gives this thread a network namespace, which its processes inherit."""
    leave_network()
    shell(f"ip link set lo up mtu 1500; nft '{RULES}'")


def start_member(program: Path, name: str, reports: Path, **variables: str) -> ProcessGroup:
    """All members of a cluster append to one file of reports. Their logs are beside it."""
    return ProcessGroup(
        [program.resolve(), name, f"127.0.1.{name}:{PORT}", SEED],
        reports.with_name(f"{name}.log"),
        env={"MEMBERS": str(MEMBERS), **variables},
        stdout=reports,
        takes_input=True,
        group=GROUP_BASE + int(name),
    )


def holds_within(condition: Callable[[], object], seconds: float) -> bool:
    """Polls slowly, to leave the CPU to the members. They take the times themselves."""
    time.sleep(POLL_S)
    try:
        until("the members have reported", condition, seconds - POLL_S, POLL_S)
    except TimeoutError:
        return False
    return True
