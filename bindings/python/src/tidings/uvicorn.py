"""A server of uvicorn that registers when it listens, and drains before it stops accepting."""

import contextlib
import socket
from typing import Unpack

import uvicorn

from tidings._async_member import AsyncMember
from tidings._base_member import DRAIN_TIMEOUT
from tidings._errors import InvalidError
from tidings._types import InstanceFields
from tidings._waiting import in_background

__all__ = ["Server"]


class Server(uvicorn.Server):
    """For `Server(uvicorn.Config(app, port=8080), member, "payments").run()`.

    It starts the member before the application, and lets it leave after it. At SIGTERM or SIGINT, which uvicorn
    handles, it goes on serving until no caller sends it calls. It also ends when an operator drains the member, and
    with `StoppedError` when the member stops by itself.
    """

    def __init__(
        self,
        config: uvicorn.Config,
        member: AsyncMember,
        service: str,
        *,
        drain_timeout: float = DRAIN_TIMEOUT,
        **fields: Unpack[InstanceFields],
    ) -> None:
        if config.uds or config.workers > 1 or config.reload:
            raise InvalidError("this server is one process on a TCP port: leave out uds, workers and reload")
        super().__init__(config)
        self._member = member
        self._service = service
        self._drain_timeout = drain_timeout
        self._fields = fields

    def run(self, sockets: list[socket.socket] | None = None) -> None:
        """Like `uvicorn.run`, this ends without a traceback after Ctrl-C."""
        with contextlib.suppress(KeyboardInterrupt):
            super().run(sockets)

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        await self._member.start()
        await super().startup(sockets)
        if self.started:
            host, port = self.servers[0].sockets[0].getsockname()[:2]
            self.registration = await self._member.register(self._service, port, **{"host": host, **self._fields})
            in_background(self._end_when_drained())

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        try:
            if self._member.is_running:
                await self._member.drain(self._drain_timeout)
        finally:
            await super().shutdown(sockets)
        await self._member.leave()

    async def _end_when_drained(self) -> None:
        await self._member.wait_until_drained()
        self.should_exit = True
