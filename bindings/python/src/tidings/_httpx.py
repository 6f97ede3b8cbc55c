"""The adapter for httpx and for httpx2, which have the same classes in different modules."""

import threading
import urllib.request
from collections.abc import Callable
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


class Transports:
    """The user's `transport`. Without one, a `direct` transport, and those of the proxy variables for other calls.

    httpx reads these variables only for a client without a transport, and has no public way to what it makes of them.
    """

    def __init__(self, transport: object, direct: Callable[[], object], client: Callable[[], object]) -> None:
        self.direct: Any = transport or direct()
        self._new_client = client if not transport and urllib.request.getproxies() else None
        self._client: Any = None
        self._lock = threading.Lock()

    def for_url(self, url: object) -> Any:
        """httpx refuses some values of the variables. That must not fail a program that calls only by name."""
        if self._new_client is None:
            return self.direct
        with self._lock:
            self._client = self._client or self._new_client()
        return self._client._transport_for_url(url)

    def all(self) -> list[Any]:
        if self._client is None:
            return [self.direct]
        return [self.direct, self._client._transport, *filter(None, self._client._mounts.values())]


class Adapter:
    def __init__(self, library: ModuleType, no_instance: Any) -> None:
        self._library = library
        self._no_instance = no_instance
        # A URL in which the two parts that a transport connects to can be assigned.
        self._routed_url: Any = type("URL", (library.URL,), {"raw_host": b"", "port": None})

    def send(self, names: ServiceNames, transports: Transports, request: Any) -> Any:
        url = request.url
        if not (service := names.find(url.scheme, url.host, url.port)):
            return transports.for_url(url).handle_request(request)

        def attempt(address: str) -> Any:
            moved = self._at(address, request, transports.direct)
            timeouts = moved.extensions["timeout"]
            for_body = timeouts.get("read")
            timeouts |= {step: shortest_timeout(timeouts.get(step)) for step in ("pool", "connect", "write", "read")}
            response = transports.direct.handle_request(moved)
            timeouts["read"] = for_body
            return response

        options = self._options(request)
        try:
            return service.call(attempt, outcome=self._outcome, discard=self._library.Response.close, **options)
        except (tidings.NoInstanceError, TimeoutError) as error:
            raise self._as_own(error, request) from None

    async def send_async(self, names: ServiceNames, transports: Transports, request: Any) -> Any:
        url = request.url
        if not (service := names.find(url.scheme, url.host, url.port)):
            return await transports.for_url(url).handle_async_request(request)
        options = self._options(request)
        try:
            return await service.call_async(
                lambda address: transports.direct.handle_async_request(self._at(address, request, transports.direct)),
                outcome=self._outcome,
                discard=self._library.Response.aclose,
                **options,
            )
        except (tidings.NoInstanceError, TimeoutError) as error:
            raise self._as_own(error, request) from None

    def _options(self, request: Any) -> RequestOptions:
        body_bytes = len(request.read()) if isinstance(request.stream, self._library.ByteStream) else None
        with tidings.call_options(idempotent=request.extensions.get("idempotent"), key=request.extensions.get("key")):
            return request_options(request.method, body_bytes)

    def _as_own(self, error: Exception, request: Any) -> Exception:
        kind = self._library.ReadTimeout if isinstance(error, TimeoutError) else self._no_instance
        own: Exception = kind(str(error), request=request)
        return own

    def _at(self, address: str, request: Any, transport: object) -> Any:
        """The `Host` header and the certificate keep the name of the service."""
        timeouts = dict(request.extensions.get("timeout", {}))
        timeouts["connect"] = min(timeouts.get("connect") or CONNECT_TIMEOUT, CONNECT_TIMEOUT)
        extensions = {"sni_hostname": request.url.host, **request.extensions, "timeout": timeouts}
        # Tracing reads the text of the URL, so that keeps the name too. But another transport may connect to it.
        is_of_httpx = type(transport) in (self._library.HTTPTransport, self._library.AsyncHTTPTransport)
        url = request.url if is_of_httpx else request.url.copy_with(netloc=address.encode())
        parts = {"headers": request.headers, "stream": request.stream, "extensions": extensions}
        moved = self._library.Request(request.method, url, **parts)
        has_tls = url.scheme in ("https", "wss")
        if is_of_httpx or has_tls:
            moved.url = self._routed_url(url)
            host, _, port = address.rpartition(":")
            moved.url.raw_host = host.strip("[]").encode()
            moved.url.port = int(port)
        if has_tls:
            moved.url.raw_host = _HostFor(moved.url.raw_host)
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
