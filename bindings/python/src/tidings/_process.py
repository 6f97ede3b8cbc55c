"""What all members of a process share: the log, and what happens at a fork and at the end of the interpreter."""

import atexit
import contextlib
import logging
import os
import sys
import threading

from tidings import _native
from tidings._errors import StartError, TidingsError, unless_forked
from tidings._stream import Stream
from tidings._threads import ThreadPool, on_thread
from tidings._waiting import holding, wait

logger = logging.getLogger("tidings")

_LEVELS = {"error": logging.ERROR, "warn": logging.WARNING, "info": logging.INFO}
_LEAVE_WITHIN = 10.0
_LAST_LINES_WITHIN = 1.0


class _Process:
    def __init__(self) -> None:
        self.root = _native.root()
        # They stay here until they leave, so that the garbage collector ends no member.
        self.members: set[_native.Object] = set()
        self.pid = os.getpid()
        self.call_threads = ThreadPool("call")
        # The beginnings of the names of settings that a private cluster for tests overrules.
        self.overruled: tuple[str, ...] = ()
        self._lock = threading.Lock()
        self._log_thread: threading.Thread | None = None

    def begin_start(self, settings: dict[str, object], *, has_event_loop: bool) -> _native.Task:
        if (eventlet := sys.modules.get("eventlet.patcher")) and eventlet.is_monkey_patched("thread"):
            raise StartError("tidings does not support eventlet, where it would hang; use gevent, threads or asyncio")
        lines: Stream[list[str]] = Stream(self.root.call("log", logger.isEnabledFor(logging.DEBUG)))
        with holding(self._lock):
            if self._log_thread is None:
                self._log_thread = on_thread("log", _write_log, lines)
                # A child of `multiprocessing` ends without `atexit`.
                if (util := sys.modules.get("multiprocessing.util")) and util.process.parent_process():
                    util.Finalize(None, self.end, exitpriority=0)
                # So does a child of Celery's pool.
                if signals := sys.modules.get("celery.signals"):
                    signals.worker_process_shutdown.connect(_end)
        settings = {name: value for name, value in settings.items() if not name.startswith(self.overruled)}
        task: _native.Task = self.root.call("start", settings, "s", None, has_event_loop)
        return task

    def end(self) -> None:
        leave_all(self.members)
        if self._log_thread and self.pid == os.getpid():
            self.root.call("end_log")
            self._log_thread.join(_LAST_LINES_WITHIN)


_process = _Process()


def process() -> _Process:
    global _process
    if _process.pid != os.getpid():
        # uWSGI forks without Python's hooks. The parent's descriptors stay, because their numbers may be reused by now.
        _native.after_fork()
        _process = _Process()
    return _process


def leave_all(members: set[_native.Object]) -> None:
    for member in list(members):
        # The log says why a member has stopped by itself.
        with contextlib.suppress(TidingsError, TimeoutError):
            wait(member.call("leave"), _LEAVE_WITHIN)
        process().members.discard(member)


def _write_log(lines: Stream[list[str]]) -> None:
    with unless_forked():
        for level, text in lines:
            logger.log(_LEVELS.get(level, logging.DEBUG), "%s", text)


def _end(**_: object) -> None:
    process().end()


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
atexit.register(_end)
