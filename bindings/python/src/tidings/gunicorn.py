"""Registers a service of gunicorn once, however many workers share its port."""

from collections.abc import Callable
from typing import Any, Unpack

from tidings._base_member import DRAIN_TIMEOUT
from tidings._gunicorn.check import HttpCheck
from tidings._gunicorn.master import Master, Offer
from tidings._types import InstanceFields

__all__ = ["registering"]


def registering(
    service: str,
    *,
    drain_timeout: float = DRAIN_TIMEOUT,
    check: str | None = None,
    check_every: float = 1.0,
    check_timeout: float = 5.0,
    **fields: Unpack[InstanceFields],
) -> Callable[[Any], None]:
    """For `when_ready = registering("payments")` in the configuration file of gunicorn.

    The master process starts a member from the `TIDINGS_` variables, and registers its first TCP port. The instance
    gets calls once a worker has loaded the application. At SIGTERM the master drains, and only then stops the workers.
    A worker that calls other services starts a member of its own after the fork, which joins that of the master.

    `check` is a path such as `"/health"`. The instance is critical unless a GET of it has a status from 200 to 299.
    If a passing instance gives no response, as under overload, it is out only while another one passes.
    """
    if not isinstance(service, str):
        raise TypeError(f'pass the name of the service, as in registering("payments"), not {type(service).__name__}')
    if not isinstance(drain_timeout, int | float):
        raise TypeError(f"drain_timeout must be a number of seconds, not {drain_timeout!r}")
    http_check = None if check is None else HttpCheck(check, check_every, check_timeout)

    def when_ready(arbiter: Any) -> None:
        Master(arbiter, Offer(service, fields, http_check, drain_timeout)).attach()

    return when_ready
