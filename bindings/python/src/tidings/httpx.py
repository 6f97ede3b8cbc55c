"""Transports with which httpx calls `http://payments/orders`, with balancing, ejection and retries.

A host without a dot and without a port is a service, except `localhost`. All other requests pass through.

A request is sent again if it has reached no instance. A request that is safe to repeat is also sent again after an
error or a status of 500 or more, and when its instance's member is lost. Those are GET, HEAD, OPTIONS, PUT and DELETE
without a body, and requests of up to 64 KiB with `extensions={"idempotent": True}`. With `extensions={"key": KEY}`, a
request goes to the owner of that key. The client's timeouts apply to each try.
"""

import asyncio
import contextvars
import functools
import threading
from collections.abc import Iterable
from concurrent.futures import Future

import httpx

import tidings
from tidings._base_member import BaseMember
from tidings._native import Object
from tidings._process import process
from tidings._types import Outcome
from tidings._waiting import wait, wait_async

__all__ = ["AsyncTransport", "NoInstanceError", "Transport"]


class NoInstanceError(httpx.ConnectError, tidings.NoInstanceError):
    """The service has no instance to call. To httpx's users it is an error of connecting."""


class _Services:
    def __init__(self, member: BaseMember, services: Iterable[tidings.Service], pass_through: Iterable[str]) -> None:
        if isinstance(pass_through, str):
            raise TypeError(f"pass_through must be a list of hosts, such as [{pass_through!r}]")
        self._member = member
        self._named: dict[str, tidings.Service | None] = {service.name.lower(): service for service in services}
        self._named.update((host.lower(), None) for host in pass_through)

    def begin(self, request: httpx.Request) -> tuple[Object, bool] | None:
        """The exchange with a service, and whether the request is repeatable; `None` if it passes through."""
        if (service := self._service_of(request.url)) is None:
            return None
        body_bytes = len(request.read()) if isinstance(request.stream, httpx.ByteStream) else None
        marks = (request.extensions.get("idempotent"), request.extensions.get("key"))
        exchange, is_repeatable = service._native.call("exchange", request.method, body_bytes, *marks)
        return exchange, is_repeatable

    def _service_of(self, url: httpx.URL) -> tidings.Service | None:
        if url.port is not None or url.scheme not in ("http", "https") or not url.host:
            return None
        if url.host in self._named:
            return self._named[url.host]
        return self._member.service(url.host) if process().root.call("is_service_name", url.host) else None


def _at_instance(request: httpx.Request, address: str) -> httpx.Request:
    """The `Host` header and the certificate keep the name of the service."""
    timeouts = dict(request.extensions.get("timeout", {}))
    limit = process().root.call("connect_timeout")
    timeouts["connect"] = min(timeouts.get("connect") or limit, limit)
    extensions = {"sni_hostname": request.url.host, **request.extensions, "timeout": timeouts}
    url = request.url.copy_with(netloc=address.encode())
    return httpx.Request(request.method, url, headers=request.headers, stream=request.stream, extensions=extensions)


def _outcome_of(error: Exception) -> Outcome:
    if isinstance(error, httpx.ConnectError | httpx.ConnectTimeout):
        return "refused"
    is_of_instance = isinstance(error, httpx.NetworkError | httpx.RemoteProtocolError | httpx.TimeoutException)
    # Any other error is the caller's own, and would be the same at another instance.
    return "failed" if is_of_instance and not isinstance(error, httpx.PoolTimeout) else "succeeded"


class Transport(httpx.BaseTransport):
    """For `httpx.Client(transport=Transport(member))`.

    `services` names services in a namespace or a group, and those whose name has a dot or a capital letter.
    `pass_through` names hosts without a dot that are no services. `transport` sends all requests: give it the settings
    for TLS and for connections, which a client with a transport of its own ignores.
    """

    def __init__(
        self,
        member: BaseMember,
        *,
        services: Iterable[tidings.Service] = (),
        pass_through: Iterable[str] = (),
        transport: httpx.BaseTransport | None = None,
    ) -> None:
        self._services = _Services(member, services, pass_through)
        self._transport = transport or httpx.HTTPTransport()

    def handle_request(self, request: httpx.Request) -> httpx.Response:
        if (begun := self._services.begin(request)) is None:
            return self._transport.handle_request(request)
        exchange, is_repeatable = begun
        last: Future[httpx.Response] = Future()
        try:
            while next_try := wait(exchange.call("next")):
                last.add_done_callback(_close_response)
                last = Future()
                make_try = functools.partial(self._try, request, next_try[0], next_try[1], last)
                if is_repeatable:
                    # Nothing can interrupt a thread that waits for a silent host. So this one stays free to move on.
                    threading.Thread(target=contextvars.copy_context().run, args=[make_try], daemon=True).start()
                else:
                    make_try()
        except tidings.NoInstanceError as error:
            raise NoInstanceError(str(error), request=request) from None
        except BaseException:
            last.add_done_callback(_close_response)
            raise
        finally:
            exchange.call("close")
        return last.result()

    def close(self) -> None:
        self._transport.close()

    def _try(self, request: httpx.Request, address: str, report: Object, result: Future[httpx.Response]) -> None:
        try:
            response = self._transport.handle_request(_at_instance(request, address))
        except Exception as error:  # noqa: BLE001 - the caller gets the error of the last try
            result.set_exception(error)
            report.call("unanswered", _outcome_of(error))
        else:
            result.set_result(response)
            report.call("answered", response.status_code)


def _close_response(result: Future[httpx.Response]) -> None:
    if result.exception() is None:
        result.result().close()


class AsyncTransport(httpx.AsyncBaseTransport):
    """For `httpx.AsyncClient(transport=AsyncTransport(member))` in asyncio. It has the options of `Transport`."""

    def __init__(
        self,
        member: BaseMember,
        *,
        services: Iterable[tidings.Service] = (),
        pass_through: Iterable[str] = (),
        transport: httpx.AsyncBaseTransport | None = None,
    ) -> None:
        self._services = _Services(member, services, pass_through)
        self._transport = transport or httpx.AsyncHTTPTransport()

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        if (begun := self._services.begin(request)) is None:
            return await self._transport.handle_async_request(request)
        exchange = begun[0]
        tries: list[asyncio.Task[httpx.Response]] = []
        try:
            while next_try := await wait_async(exchange.call("next")):
                await _abandon(tries)
                tries.append(asyncio.create_task(self._try(request, *next_try)))
            return await tries.pop()
        except tidings.NoInstanceError as error:
            raise NoInstanceError(str(error), request=request) from None
        finally:
            exchange.call("close")
            await _abandon(tries)

    async def aclose(self) -> None:
        await self._transport.aclose()

    async def _try(self, request: httpx.Request, address: str, report: Object) -> httpx.Response:
        try:
            response = await self._transport.handle_async_request(_at_instance(request, address))
        except Exception as error:
            report.call("unanswered", _outcome_of(error))
            raise
        report.call("answered", response.status_code)
        return response


async def _abandon(tries: list[asyncio.Task[httpx.Response]]) -> None:
    while tries:
        running = tries.pop()
        running.cancel()
        await asyncio.wait([running])
        if not running.cancelled() and running.exception() is None:
            await running.result().aclose()
