"""What all members of a process share: the log, and what happens at a fork and at the end of the interpreter."""

import atexit
import contextlib
import logging
import os
import sys
import threading

from tidings import _native
from tidings._errors import TidingsError
from tidings._stream import Stream
from tidings._waiting import wait

logger = logging.getLogger("tidings")

_LEVELS = {"error": logging.ERROR, "warn": logging.WARNING, "info": logging.INFO}
_LEAVE_WITHIN = 10.0
_LAST_LINES_WITHIN = 1.0


class _Process:
    def __init__(self) -> None:
        self.root = _native.root()
        # They stay here until they leave, so that the garbage collector ends no member.
        self.members: set[_native.Object] = set()
        self._pid = os.getpid()
        self._lock = threading.Lock()
        self._log_thread: threading.Thread | None = None

    def begin_start(self, settings: dict[str, object], *, has_event_loop: bool) -> _native.Task:
        lines: Stream[list[str]] = Stream(self.root.call("log", logger.isEnabledFor(logging.DEBUG)))
        with self._lock:
            if self._log_thread is None:
                self._log_thread = threading.Thread(target=_write_log, args=(lines,), name="tidings log", daemon=True)
                self._log_thread.start()
                # A child of `multiprocessing` ends without `atexit`.
                if (util := sys.modules.get("multiprocessing.util")) and util.process.parent_process():
                    util.Finalize(None, self.end, exitpriority=0)
        task: _native.Task = self.root.call("start", settings, has_event_loop)
        return task

    def end(self) -> None:
        for member in list(self.members):
            # The log says why a member has stopped by itself.
            with contextlib.suppress(TidingsError, TimeoutError):
                wait(member.call("leave"), _LEAVE_WITHIN)
        if self._log_thread and self._pid == os.getpid():
            self.root.call("end_log")
            self._log_thread.join(_LAST_LINES_WITHIN)


_process = _Process()


def process() -> _Process:
    return _process


def _write_log(lines: Stream[list[str]]) -> None:
    for level, text in lines:
        logger.log(_LEVELS.get(level, logging.DEBUG), "%s", text)


def _after_fork() -> None:
    global _process
    if inherited := _native.after_fork():
        # The numbers stay taken, so that nothing of the parent's can ever reach a file that this process opens.
        nothing = os.open(os.devnull, os.O_RDONLY)
        for descriptor in inherited:
            os.dup2(nothing, descriptor, inheritable=False)
        os.close(nothing)
    _process = _Process()


os.register_at_fork(after_in_child=_after_fork)
atexit.register(lambda: process().end())
