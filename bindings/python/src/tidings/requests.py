"""Lets requests call `http://payments/orders`, with balancing, ejection and retries."""

import contextlib
import ssl
from collections.abc import Iterable
from typing import Any

import requests
import requests.adapters
import urllib3

import tidings
from tidings.adapters import CONNECT_TIMEOUT, ServiceNames, request_options, shortest_timeout

__all__ = ["Adapter", "NoInstanceError", "Session"]

# Each instance has a pool of its own, and requests would keep only ten.
_POOLS_MAX = 100
# urllib3 also limits the sending of a body with the timeout for connecting. A body of this size fits into the buffer.
_SMALL_BODY_BYTES = 16 * 1024

if not hasattr(requests.adapters.HTTPAdapter, "build_connection_pool_key_attributes"):
    raise ImportError("tidings.requests needs requests 2.32.3 or newer")


class NoInstanceError(requests.ConnectionError, tidings.NoInstanceError):
    """The service has no instance to call. To the users of requests it is an error of connecting."""


class Session(requests.Session):
    """A session with an `Adapter` for HTTP and HTTPS. It takes the arguments of that."""

    def __init__(self, member: tidings.Member | tidings.AsyncMember, **options: Any) -> None:
        super().__init__()
        adapter = Adapter(member, **options)
        self.mount("http://", adapter)
        self.mount("https://", adapter)


class Adapter(requests.adapters.HTTPAdapter):
    """For `session.mount`. It takes the arguments of `ServiceNames`, and those of an `HTTPAdapter`."""

    def __init__(
        self,
        member: tidings.Member | tidings.AsyncMember,
        *,
        services: Iterable[tidings.Service] = (),
        pass_through: Iterable[str] = (),
        **options: Any,
    ) -> None:
        options.setdefault("pool_connections", _POOLS_MAX)
        super().__init__(**options)
        self._names = ServiceNames(member, services, pass_through)

    def send(
        self,
        request: Any,
        stream: bool = False,
        timeout: Any = None,
        verify: Any = True,
        cert: Any = None,
        proxies: Any = None,
    ) -> requests.Response:
        send = super().send
        url = urllib3.util.parse_url(request.url)
        if not (service := self._names.find(url.scheme or "", url.host, url.port)):
            return send(request, stream, timeout, verify, cert, proxies)
        body_bytes = len(request.body or b"") if isinstance(request.body, bytes | str | None) else None
        is_small = body_bytes is not None and body_bytes <= _SMALL_BODY_BYTES
        connect, read = _split(timeout)

        def attempt(address: str) -> requests.Response:
            moved = request.copy()
            moved.url = f"{url.scheme}://{address}{request.path_url}"
            moved.headers.setdefault("Host", url.host)
            # A redirect adds it, but this request goes to no proxy.
            moved.headers.pop("Proxy-Authorization", None)
            moved.by_name = request
            moved.tls_name = url.host if url.scheme == "https" else None
            limits = (shortest_timeout(connect, CONNECT_TIMEOUT if is_small else None), shortest_timeout(read))
            response = send(moved, stream, limits, verify, cert)
            if limits[1] != read:
                _set_timeout_of_body(response.raw, read)
            return response

        options = request_options(request.method, body_bytes)
        try:
            return service.call(attempt, outcome=_outcome, discard=requests.Response.close, **options)
        except tidings.NoInstanceError as error:
            raise NoInstanceError(str(error), request=request) from None
        except TimeoutError as error:
            raise requests.ReadTimeout(str(error), request=request) from None

    def build_response(self, req: Any, resp: Any) -> requests.Response:
        """Cookies and redirects belong to the name."""
        return super().build_response(getattr(req, "by_name", req), resp)

    def build_connection_pool_key_attributes(self, request: Any, verify: Any, cert: Any = None) -> Any:
        host, pool = super().build_connection_pool_key_attributes(request, verify, cert)
        if name := getattr(request, "tls_name", None):
            pool["server_hostname"] = name
        return host, pool


def _split(timeout: Any) -> tuple[Any, Any]:
    """The timeouts for connecting and for reading."""
    if not isinstance(timeout, urllib3.Timeout):
        return timeout if isinstance(timeout, tuple) else (timeout, timeout)
    running = timeout.clone()
    running.start_connect()
    return running.resolve_default_timeout(running.connect_timeout), running.read_timeout


def _set_timeout_of_body(raw: Any, seconds: float | None) -> None:
    """urllib3 has no public way to the socket of a response. One without a body has none."""
    with contextlib.suppress(AttributeError):
        raw._fp.fp.raw._sock.settimeout(seconds)


def _outcome(result: requests.Response | Exception) -> tidings.Outcome | None:
    if isinstance(result, requests.Response):
        return result.status_code
    if not isinstance(result, requests.ConnectionError | requests.Timeout | requests.exceptions.RetryError):
        return None
    reason = getattr(result.args[0], "reason", None) if result.args else None
    is_untrusted = any(isinstance(one, ssl.SSLCertVerificationError) for one in getattr(reason, "args", ()))
    is_unconnected = isinstance(reason, urllib3.exceptions.NewConnectionError | urllib3.exceptions.ConnectTimeoutError)
    return "refused" if is_untrusted or is_unconnected else "failed"
