"""The health check of a master: a request that a worker must answer."""

import contextlib
import dataclasses
import re
import socket
import ssl

from tidings._errors import InvalidError

_LOOPBACK_OF = {"0.0.0.0": "127.0.0.1", "::": "::1"}
_RESPONSE_BYTES_MAX = 65536


class BadStatus(Exception):
    """A worker has answered, and says that it is not healthy."""


@dataclasses.dataclass(frozen=True)
class HttpCheck:
    path: str
    every: float
    timeout: float

    def __post_init__(self) -> None:
        if not isinstance(self.path, str) or not re.fullmatch("/[!-~]*", self.path):
            raise InvalidError(f'check must be the path of a URL, such as "/health", not {self.path!r}')
        for name, seconds in ("check_every", self.every), ("check_timeout", self.timeout):
            if not isinstance(seconds, int | float) or not seconds > 0:
                raise InvalidError(f"{name} must be a number of seconds above 0, not {seconds!r}")

    def run(self, service: str, bound: tuple[str, int], *, has_tls: bool) -> None:
        """The request has the `Host` of a call by name.

        This does without `http.client`: after SIGUSR2 to `python -m gunicorn`, gunicorn's own `http` hides that module.
        """
        host, port = bound
        request = f"GET {self.path} HTTP/1.1\r\nHost: {service}\r\nUser-Agent: tidings\r\nConnection: close\r\n\r\n"
        with contextlib.ExitStack() as opened:
            # The master forks at any moment, so this thread must not hold a lock of the resolver.
            connection = opened.enter_context(socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET))
            connection.settimeout(self.timeout)
            connection.connect((_LOOPBACK_OF.get(host, host), port))
            if has_tls:
                connection = opened.enter_context(_for_own_server().wrap_socket(connection))
            connection.sendall(request.encode())
            response = opened.enter_context(connection.makefile("rb")).read(_RESPONSE_BYTES_MAX)
            # A worker that was forked meanwhile has a copy of the socket, so closing it would not end the connection.
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
        status = re.match(rb"HTTP/1\.[01] (\d{3})", response)
        if not status:
            raise ConnectionError(f"GET {self.path} got no response")
        if not status[1].startswith(b"2"):
            raise BadStatus(f"GET {self.path} got status {int(status[1])}")


def _for_own_server() -> ssl.SSLContext:
    """The peer is this process's own listener, so its certificate has nothing to prove."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context
