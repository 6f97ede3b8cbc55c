"""The transports of `tidings.httpx`, with the types of httpx2."""

from collections.abc import Iterable
from typing import cast

import httpx2
from httpx2 import AsyncClient, Client

import tidings
from tidings._httpx import Adapter, Transports
from tidings.adapters import ServiceNames

__all__ = ["AsyncTransport", "NoInstanceError", "Transport"]


class NoInstanceError(httpx2.ConnectError, tidings.NoInstanceError):
    """The service has no instance to call. To httpx2's users it is an error of connecting."""


_adapter = Adapter(httpx2, NoInstanceError)


class Transport(httpx2.BaseTransport):
    """For `httpx2.Client(transport=Transport(member))`. `ServiceNames` describes `services` and `pass_through`.

    `transport` sends all requests: give it the settings for TLS and for connections, which the client then ignores.
    Without it, requests that are not by name use the proxies of the environment.
    """

    def __init__(
        self,
        member: tidings.Member | tidings.AsyncMember,
        *,
        services: Iterable[tidings.Service] = (),
        pass_through: Iterable[str] = (),
        transport: httpx2.BaseTransport | None = None,
    ) -> None:
        self._names = ServiceNames(member, services, pass_through)
        self._transports = Transports(transport, httpx2.HTTPTransport, Client)

    def handle_request(self, request: httpx2.Request) -> httpx2.Response:
        return cast(httpx2.Response, _adapter.send(self._names, self._transports, request))

    def close(self) -> None:
        for transport in self._transports.all():
            transport.close()


class AsyncTransport(httpx2.AsyncBaseTransport):
    """For `httpx2.AsyncClient(transport=AsyncTransport(member))` in asyncio. It has the options of `Transport`."""

    def __init__(
        self,
        member: tidings.Member | tidings.AsyncMember,
        *,
        services: Iterable[tidings.Service] = (),
        pass_through: Iterable[str] = (),
        transport: httpx2.AsyncBaseTransport | None = None,
    ) -> None:
        self._names = ServiceNames(member, services, pass_through)
        self._transports = Transports(transport, httpx2.AsyncHTTPTransport, AsyncClient)

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        return cast(httpx2.Response, await _adapter.send_async(self._names, self._transports, request))

    async def aclose(self) -> None:
        for transport in self._transports.all():
            await transport.aclose()
