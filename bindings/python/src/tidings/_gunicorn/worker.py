"""What a worker tells its master, and how it ends."""

import atexit
import contextlib
import mmap
import os
import select
import signal
import sys
from collections.abc import Callable
from typing import Any

from tidings._errors import TidingsError
from tidings._process import process
from tidings._uvicorn_connections import announce_end, leave_shared_port


class SharedFlag:
    """A flag that the master sets, and its workers see."""

    def __init__(self) -> None:
        self._memory = mmap.mmap(-1, 1)

    def set(self) -> None:
        self._memory[0] = 1

    def is_set(self) -> bool:
        return self._memory[0] == 1


class Workers:
    """The master makes this, and each worker inherits it."""

    def __init__(self) -> None:
        self.draining = SharedFlag()
        # Whether callers have stopped using the port. If a worker ends before that, others go on serving it.
        self.port_unused = SharedFlag()
        self._ready, self._tell_ready = os.pipe()
        os.set_blocking(self._tell_ready, False)

    def wait_for_first(self) -> None:
        # Unlike `os.read`, this lets other greenlets run under gevent.
        select.select([self._ready], [], [])

    def post_worker_init(self, of_user: Callable[[Any], None]) -> Callable[[Any], None]:
        def after_init(worker: Any) -> None:
            of_user(worker)
            # A sync worker leaves its listeners open, and they would queue connections until the process has ended.
            for listener in worker.sockets:
                atexit.register(listener.close)
            uvicorn = sys.modules.get("uvicorn")
            if uvicorn and isinstance(getattr(worker, "config", None), uvicorn.Config):
                self._prepare_uvicorn(uvicorn.Server, worker.config, worker.cfg.graceful_timeout)
            else:
                _drain_members_at_sigterm()
            # The pipe is never read, so it is full after very many workers.
            with contextlib.suppress(BlockingIOError):
                os.write(self._tell_ready, b".")

        return after_init

    def _prepare_uvicorn(self, server_class: Any, config: Any, time_to_end: float) -> None:
        """The worker keeps its server in a local variable, so only the class leads to it."""
        startup = server_class.startup
        shutdown = server_class.shutdown

        async def start_announcing(server: Any, sockets: Any = None) -> None:
            if server.config is config:
                announce_end(server, lambda: server.should_exit or self.draining.is_set())
            await startup(server, sockets)

        async def shut_down_announced(server: Any, sockets: Any = None) -> None:
            if server.config is config:
                server.should_exit = True
                _drain_members()
                if not self.port_unused.is_set():
                    await leave_shared_port(server, time_to_end)
            await shutdown(server, sockets)

        server_class.startup = start_announcing
        server_class.shutdown = shut_down_announced


def _drain_members_at_sigterm() -> None:
    of_worker = signal.getsignal(signal.SIGTERM)
    if not callable(of_worker):
        return

    def handle(number: int, frame: Any) -> None:
        of_worker(number, frame)
        _drain_members()

    signal.signal(signal.SIGTERM, handle)
    # As gunicorn has it: the signal must not disturb an open request.
    signal.siginterrupt(signal.SIGTERM, False)


def _drain_members() -> None:
    """Lets `wait_until_drained` return in this worker, so that the application can end its streams."""
    for member in list(process().members):
        with contextlib.suppress(TidingsError):
            member.call("drain", 0).cancel()
