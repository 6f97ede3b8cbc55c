"""The adapter for httpx and for httpx2, which have the same classes in different modules."""

import contextlib
from collections.abc import Iterator
from types import ModuleType
from typing import Any

import tidings
from tidings.adapters import CONNECT_TIMEOUT, RequestOptions, ServiceNames, request_options, shortest_timeout


class _HostFor(bytes):
    """An address that is equal only to itself for the same TLS name.

    httpcore pools connections by host and port, and checks the certificate only when it connects. So two services at
    one address need two hosts.
    """

    name: str
    __hash__ = bytes.__hash__

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _HostFor) and (bytes(self), self.name) == (bytes(other), other.name)

    def __ne__(self, other: object) -> bool:
        return not self == other


class Adapter:
    def __init__(self, library: ModuleType, no_instance: Any) -> None:
        self._library = library
        self._no_instance = no_instance
        # A URL whose `raw_host` can be assigned.
        self._tls_url: Any = type("URL", (library.URL,), {"raw_host": b""})

    def send(self, names: ServiceNames, transport: Any, request: Any) -> Any:
        if not (service := names.find(request.url.scheme, request.url.host, request.url.port)):
            return transport.handle_request(request)

        def attempt(address: str) -> Any:
            moved = self._at(address, request)
            timeouts = moved.extensions["timeout"]
            for_body = timeouts.get("read")
            timeouts |= {step: shortest_timeout(timeouts.get(step)) for step in ("pool", "connect", "write", "read")}
            response = transport.handle_request(moved)
            timeouts["read"] = for_body
            return response

        with self._calling(request) as options:
            return service.call(attempt, outcome=self._outcome, discard=self._library.Response.close, **options)

    async def send_async(self, names: ServiceNames, transport: Any, request: Any) -> Any:
        if not (service := names.find(request.url.scheme, request.url.host, request.url.port)):
            return await transport.handle_async_request(request)
        with self._calling(request) as options:
            return await service.call_async(
                lambda address: transport.handle_async_request(self._at(address, request)),
                outcome=self._outcome,
                discard=self._library.Response.aclose,
                **options,
            )

    @contextlib.contextmanager
    def _calling(self, request: Any) -> Iterator[RequestOptions]:
        body_bytes = len(request.read()) if isinstance(request.stream, self._library.ByteStream) else None
        with tidings.call_options(idempotent=request.extensions.get("idempotent"), key=request.extensions.get("key")):
            options = request_options(request.method, body_bytes)
        try:
            yield options
        except tidings.NoInstanceError as error:
            raise self._no_instance(str(error), request=request) from None
        except TimeoutError as error:
            raise self._library.ReadTimeout(str(error), request=request) from None

    def _at(self, address: str, request: Any) -> Any:
        """The `Host` header and the certificate keep the name of the service."""
        timeouts = dict(request.extensions.get("timeout", {}))
        timeouts["connect"] = min(timeouts.get("connect") or CONNECT_TIMEOUT, CONNECT_TIMEOUT)
        extensions = {"sni_hostname": request.url.host, **request.extensions, "timeout": timeouts}
        url = request.url.copy_with(netloc=address.encode())
        parts = {"headers": request.headers, "stream": request.stream, "extensions": extensions}
        moved = self._library.Request(request.method, url, **parts)
        if url.scheme in ("https", "wss"):
            moved.url = self._tls_url(url)
            moved.url.raw_host = _HostFor(url.raw_host)
            moved.url.raw_host.name = extensions["sni_hostname"]
        return moved

    def _outcome(self, result: Any) -> tidings.Outcome | None:
        httpx = self._library
        if isinstance(result, httpx.Response):
            return int(result.status_code)
        if isinstance(result, httpx.ConnectError | httpx.ConnectTimeout):
            return "refused"
        is_of_instance = isinstance(result, httpx.NetworkError | httpx.RemoteProtocolError | httpx.TimeoutException)
        return "failed" if is_of_instance and not isinstance(result, httpx.PoolTimeout) else None
