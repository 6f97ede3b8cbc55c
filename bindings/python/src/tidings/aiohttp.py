"""Lets aiohttp call `http://payments/orders`, with balancing, ejection and retries."""

from collections.abc import Iterable

import aiohttp
import aiohttp.client_reqrep

import tidings
from tidings.adapters import ServiceNames, request_options

__all__ = ["ByName", "NoInstanceError"]

if not hasattr(aiohttp, "ClientHandlerType"):
    raise ImportError(f"tidings.aiohttp needs aiohttp 3.13 or newer, not {aiohttp.__version__}")

# An older pool would let a service use a connection that has the certificate of another.
_POOLS_BY_TLS_NAME = "server_hostname" in getattr(aiohttp.client_reqrep.ConnectionKey, "_fields", ())


class NoInstanceError(aiohttp.ClientConnectionError, tidings.NoInstanceError):
    """The service has no instance to call. To aiohttp's users it is an error of connecting."""


class ByName:
    """For `aiohttp.ClientSession(middlewares=[ByName(member)])`, as the last one. See also `ServiceNames`."""

    def __init__(
        self,
        member: tidings.Member | tidings.AsyncMember,
        *,
        services: Iterable[tidings.Service] = (),
        pass_through: Iterable[str] = (),
    ) -> None:
        self._names = ServiceNames(member, services, pass_through)

    async def __call__(self, request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType) -> aiohttp.ClientResponse:
        url = request.url
        if not (service := self._names.find(url.scheme, url.host, url.port)):
            return await send(request)
        if request.is_ssl():
            if not _POOLS_BY_TLS_NAME:
                needed = f"aiohttp 3.14.5 or newer, not {aiohttp.__version__}"
                raise tidings.RefusedError(f"a call to {url.host!r} with TLS needs {needed}; upgrade it, or use http")
            request.server_hostname = request.server_hostname or url.host
        request.proxy = None

        async def attempt(address: str) -> aiohttp.ClientResponse:
            host, _, port = address.rpartition(":")
            request.url = url.with_host(host.strip("[]")).with_port(int(port))
            return await send(request)

        options = request_options(request.method, _size_of(request.body))
        try:
            return await service.call_async(
                attempt, outcome=_outcome, discard=aiohttp.ClientResponse.close, uses_anyio=False, **options
            )
        except tidings.NoInstanceError as error:
            raise NoInstanceError(str(error)) from None
        finally:
            request.url = url


def _size_of(body: object) -> int | None:
    """A stream has no size."""
    if not body:
        return 0
    return body.size if isinstance(body, aiohttp.BytesPayload) else None


def _outcome(result: aiohttp.ClientResponse | Exception) -> tidings.Outcome | None:
    if isinstance(result, aiohttp.ClientResponse):
        return result.status
    if isinstance(result, aiohttp.ClientConnectorError | aiohttp.ConnectionTimeoutError):
        return "refused"
    return "failed" if isinstance(result, aiohttp.ClientConnectionError | aiohttp.ClientResponseError) else None
