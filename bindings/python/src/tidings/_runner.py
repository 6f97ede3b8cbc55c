"""Runs the health checks or the query handlers of a `Member` on a thread."""

import queue
import threading
import time
from collections.abc import Callable

from tidings._threads import on_thread

LATE_RUNS_MAX = 8


class Runner:
    """Makes one run after the other on one thread. A late run keeps that thread, and the next gets a new one."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._runs: queue.Queue[Callable[[], None] | None] | None = None
        self._done = threading.Event()
        self._deadline = 0.0
        self._late: list[threading.Event] = []

    def begin(self, run: Callable[[], None], timeout: float) -> bool:
        """Waits until the last run is over or late. Returns `False`, and begins nothing, while too many are late."""
        deadline = time.monotonic() + timeout
        if self._runs and not self._done.wait(max(0, self._deadline - time.monotonic())):
            self._late.append(self._done)
            self.close()
        self._late = [done for done in self._late if not done.is_set()]
        if len(self._late) > LATE_RUNS_MAX:
            return False
        if not self._runs:
            self._runs = queue.Queue()
            on_thread(self._name, _make_all, self._runs)
        self._done = threading.Event()
        self._deadline = deadline
        self._runs.put(run)
        self._runs.put(self._done.set)
        return True

    def close(self) -> None:
        """The thread ends after its run."""
        if self._runs:
            self._runs.put(None)
        self._runs = None


def _make_all(runs: queue.Queue[Callable[[], None] | None]) -> None:
    while run := runs.get():
        run()
