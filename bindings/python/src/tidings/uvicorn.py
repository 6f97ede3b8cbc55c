"""A server of uvicorn that registers when it listens, and drains before it stops accepting."""

import contextlib
import socket
from typing import Unpack

import uvicorn

from tidings._async_member import AsyncMember
from tidings._base_member import DRAIN_TIMEOUT, require_function
from tidings._errors import InvalidError
from tidings._native import Object
from tidings._types import RegisterOptions
from tidings._uvicorn_connections import announce_end, leave_shared_port
from tidings._waiting import in_background, wait_async

__all__ = ["Server"]


class Server(uvicorn.Server):
    """For `Server(uvicorn.Config(app, port=8080), member, "payments").run()`.

    It starts the member before the application, and lets it leave after the member's last server. At SIGTERM or SIGINT,
    which uvicorn handles, it goes on serving until no request is on its way. Open requests then have uvicorn's
    `timeout_graceful_shutdown`. It also ends when the member is drained, and with `StoppedError` when the member stops
    by itself.
    """

    def __init__(
        self,
        config: uvicorn.Config,
        member: AsyncMember,
        service: str,
        *,
        drain_timeout: float = DRAIN_TIMEOUT,
        **options: Unpack[RegisterOptions],
    ) -> None:
        if not isinstance(config, uvicorn.Config):
            raise TypeError(f"pass uvicorn.Config(app, ...) first, not {type(config).__name__}")
        if not isinstance(member, AsyncMember):
            raise TypeError(f"pass a tidings.AsyncMember() as the member, not {type(member).__name__}")
        if unknown := options.keys() - RegisterOptions.__optional_keys__:
            known = ", ".join(sorted(RegisterOptions.__optional_keys__))
            raise TypeError(f"Server has no option {min(unknown)!r}; it has drain_timeout, {known}")
        if (check := options.get("check")) is not None:
            require_function(check)
        if config.uds or config.workers > 1 or config.reload:
            raise InvalidError(
                "this server is one process on a TCP port: leave out uds, workers and reload, "
                f"or start it with `tidings run {service}:PORT -- uvicorn ...`"
            )
        super().__init__(config)
        self._member = member
        self._service = service
        self._drain_timeout = drain_timeout
        self._options = options
        self._open: Object | None = None

    def run(self, sockets: list[socket.socket] | None = None) -> None:
        """Like `uvicorn.run`, this ends without a traceback after Ctrl-C."""
        with contextlib.suppress(KeyboardInterrupt):
            super().run(sockets)

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        await self._member.start()
        announce_end(self, lambda: self.should_exit)
        await super().startup(sockets)
        if self.started:
            host, port = self.servers[0].sockets[0].getsockname()[:2]
            self.registration = await self._member._register(self._service, port, self._options, host)
            self._open = self._member._native.call("server")
            in_background(self._end_when_drained())

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        # The limit on requests begins the end without it.
        self.should_exit = True
        try:
            if self._member.is_running:
                await self._member.drain(self._drain_timeout)
            if self._open and self.registration._native.call("is_address_shared"):
                await leave_shared_port(self)
        finally:
            try:
                await super().shutdown(sockets)
            finally:
                if self._open:
                    await wait_async(self._open.call("closed"))
        await self._member.leave()

    async def _end_when_drained(self) -> None:
        await self._member.wait_until_drained()
        self.should_exit = True
