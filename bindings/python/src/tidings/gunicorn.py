"""Registers a service of gunicorn once, however many workers share its port."""

import contextlib
import os
import threading
from collections.abc import Callable
from typing import Any, Unpack

from tidings._base_member import DRAIN_TIMEOUT
from tidings._errors import InvalidError, StoppedError
from tidings._member import Member
from tidings._types import InstanceFields

__all__ = ["registering"]


def registering(
    service: str, *, drain_timeout: float = DRAIN_TIMEOUT, **fields: Unpack[InstanceFields]
) -> Callable[[Any], None]:
    """For `when_ready = registering("payments")` in the configuration file of gunicorn.

    The master process starts a member from the `TIDINGS_` variables, and registers its first TCP port. The instance
    gets calls once a worker has loaded the application. At SIGTERM the master drains, and only then stops the workers.
    A worker that calls other services starts a member of its own after the fork, which joins that of the master.
    """

    def when_ready(arbiter: Any) -> None:
        addresses = [one for listener in arbiter.LISTENERS if isinstance(one := listener.getsockname(), tuple)]
        if not addresses:
            raise InvalidError("gunicorn listens on no TCP port; bind one, so that other members can call it")
        member = Member().start()
        host, port = addresses[0][:2]
        starting: InstanceFields = {"host": host, **fields, "status": "starting"}
        instance = member.register(service, port, **starting)
        _prepare_workers(arbiter, member, lambda: instance.update(status=fields.get("status", "passing")))
        _drain_before_stop(arbiter, member, drain_timeout)

    return when_ready


def _prepare_workers(arbiter: Any, member: Member, on_first_ready: Callable[[], None]) -> None:
    environment = member.worker_environment()
    os.environ.update(environment)
    post_worker_init = arbiter.cfg.post_worker_init
    ready, tell_ready = os.pipe()
    os.set_blocking(tell_ready, False)

    def after_init(worker: Any) -> None:
        # The option `raw_env` has set the variables of the master again.
        os.environ.update(environment)
        post_worker_init(worker)
        # Only the first byte is read, so the pipe is full after very many workers.
        with contextlib.suppress(BlockingIOError):
            os.write(tell_ready, b".")

    def wait_for_first() -> None:
        os.read(ready, 1)
        with contextlib.suppress(StoppedError):
            on_first_ready()

    arbiter.cfg.set("post_worker_init", after_init)
    threading.Thread(target=wait_for_first, name="tidings gunicorn", daemon=True).start()


def _drain_before_stop(arbiter: Any, member: Member, timeout: float) -> None:
    """No hook of gunicorn runs between a signal and the end of the workers."""
    stop = arbiter.stop

    def drain_and_stop(graceful: bool = True) -> None:
        try:
            if graceful and member.is_running:
                member.drain(timeout)
        finally:
            stop(graceful)

    arbiter.stop = drain_and_stop
