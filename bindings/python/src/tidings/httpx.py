"""Transports with which httpx calls `http://payments/orders`, with balancing, ejection and retries.

A host without a dot and without a port is a service, except `localhost`. All other requests pass through.

A request is sent again if it has reached no instance. A request that is safe to repeat is also sent again after an
error or a status of 500 or more, and when its instance's member is lost. Those are GET, HEAD, OPTIONS, PUT and DELETE
without a body, and requests of up to 64 KiB with `extensions={"idempotent": True}`. With `extensions={"key": KEY}`, a
request goes to the owner of that key. The client's timeouts apply to each try.
"""

from collections.abc import Iterable
from typing import cast

import httpx
from httpx import AsyncClient, Client

import tidings
from tidings._httpx import Adapter, Transports
from tidings.adapters import ServiceNames

__all__ = ["AsyncTransport", "NoInstanceError", "Transport"]


class NoInstanceError(httpx.ConnectError, tidings.NoInstanceError):
    """The service has no instance to call. To httpx's users it is an error of connecting."""


_adapter = Adapter(httpx, NoInstanceError)


class Transport(httpx.BaseTransport):
    """For `httpx.Client(transport=Transport(member))`. `ServiceNames` describes `services` and `pass_through`.

    `transport` sends all requests: give it the settings for TLS and for connections, which the client then ignores.
    Without it, requests that are not by name use the proxies of the environment.
    """

    def __init__(
        self,
        member: tidings.Member | tidings.AsyncMember,
        *,
        services: Iterable[tidings.Service] = (),
        pass_through: Iterable[str] = (),
        transport: httpx.BaseTransport | None = None,
    ) -> None:
        self._names = ServiceNames(member, services, pass_through)
        self._transports = Transports(transport, httpx.HTTPTransport, Client)

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        return cast(httpx.Response, _adapter.send(self._names, self._transports, request))

    def close(self) -> None:
        for transport in self._transports.all():
            transport.close()


class AsyncTransport(httpx.AsyncBaseTransport):
    """For `httpx.AsyncClient(transport=AsyncTransport(member))` in asyncio. It has the options of `Transport`."""

    def __init__(
        self,
        member: tidings.Member | tidings.AsyncMember,
        *,
        services: Iterable[tidings.Service] = (),
        pass_through: Iterable[str] = (),
        transport: httpx.AsyncBaseTransport | None = None,
    ) -> None:
        self._names = ServiceNames(member, services, pass_through)
        self._transports = Transports(transport, httpx.AsyncHTTPTransport, AsyncClient)

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        return cast(httpx.Response, await _adapter.send_async(self._names, self._transports, request))

    async def aclose(self) -> None:
        for transport in self._transports.all():
            await transport.aclose()
