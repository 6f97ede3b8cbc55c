"""The rules of calls by name. With these and `Service.call`, an adapter for a further HTTP client is a few lines."""

import functools
import math
import os
import time
from collections.abc import Iterable
from typing import TypedDict

from tidings._base_member import BaseMember
from tidings._call_options import call_key, is_idempotent
from tidings._calls import attempt_ends_at
from tidings._process import process
from tidings._service import Service
from tidings._types import Data

__all__ = ["CONNECT_TIMEOUT", "RequestOptions", "ServiceNames", "request_options", "shortest_timeout"]

CONNECT_TIMEOUT: float = process().root.call("connect_timeout")
"""After this time without a connection, another instance should get the call."""

_DEFAULT_PORTS = {"http": 80, "ws": 80, "https": 443, "wss": 443}
# A program may call any number of hosts. Opening a service anew only takes longer.
_REMEMBERED_HOSTS_MAX = 256


class RequestOptions(TypedDict):
    idempotent: bool
    key: Data | None


class ServiceNames:
    """Says which hosts are services: those without a dot, except `localhost`.

    `services` are those with options, and those whose name has a dot or a capital letter. `pass_through` names hosts
    without a dot that are no services. While the variable `TIDINGS_PASS_THROUGH` is true, no host is a service.
    """

    def __init__(self, member: BaseMember, services: Iterable[Service] = (), pass_through: Iterable[str] = ()) -> None:
        if isinstance(pass_through, str):
            raise TypeError(f"pass_through must be a list of hosts, such as [{pass_through!r}]")
        if not isinstance(member, BaseMember):
            raise TypeError(f"pass a Member or an AsyncMember first, not {type(member).__name__}")
        if isinstance(services, Service):
            raise TypeError("services must be a list; put the service in brackets")
        self._by_default = functools.lru_cache(_REMEMBERED_HOSTS_MAX)(functools.partial(_service_of, member))
        self._named: dict[str, Service | None] = {}
        for service in services:
            if isinstance(service, str):
                raise TypeError('services must be a list such as [member.service("payments")], without plain names')
            self._named[service.name.lower()] = service
        self._named.update((host.lower(), None) for host in pass_through)

    def find(self, scheme: str, host: str | None, port: int | None) -> Service | None:
        """The service of a URL; `None` if the request passes through to the network."""
        default_port = _DEFAULT_PORTS.get(scheme)
        if not host or not default_port or port not in (None, default_port):
            return None
        service = self._named[host] if host in self._named else self._by_default(host)
        return None if service is None or _is_passing_through() else service


def request_options(method: str, body_bytes: int | None) -> RequestOptions:
    """The arguments of `Service.call` for a request, with those of `call_options`. A streamed body has no size."""
    return {"idempotent": _is_repeatable(method, body_bytes, is_idempotent.get()), "key": call_key.get()}


def shortest_timeout(*timeouts: float | None) -> float | None:
    """The shortest of these, and of the time that this attempt of `Service.call` has left.

    Give it to a client that blocks. Otherwise an attempt that is given up keeps its thread and its connection.
    """
    shortest = min(one for one in (*timeouts, max(attempt_ends_at.get() - time.monotonic(), 1e-6)) if one is not None)
    return shortest if shortest < math.inf else None


@functools.lru_cache(typed=True)
def _is_repeatable(method: str, body_bytes: int | None, idempotent: bool | None) -> bool:
    return bool(process().root.call("is_repeatable", method, body_bytes, idempotent))


def _service_of(member: BaseMember, host: str) -> Service | None:
    return member.service(host) if process().root.call("is_service_name", host) else None


def _is_passing_through() -> bool:
    """Tests change the variable at any time."""
    switch = os.environ.get("TIDINGS_PASS_THROUGH")
    return switch is not None and process().root.call("is_passing_through", switch)
