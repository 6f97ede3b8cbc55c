"""Ends the connections of a server of uvicorn without cutting one between two requests."""

import asyncio
import math
import time
from collections.abc import Callable
from typing import Any

# Longer than httpx and undici keep an idle connection by default.
SHARED_IDLE_TIME = 6.0
_CHECK_EVERY = 0.05


def announce_end(server: Any, is_ending: Callable[[], bool]) -> None:
    """Adds `Connection: close` to each response of HTTP/1.1 while `is_ending()`. Call it before the server listens."""
    application = server.config.loaded_app

    async def announcing(scope: Any, receive: Any, send: Any) -> None:
        async def send_announced(message: Any) -> None:
            if message["type"] == "http.response.start" and is_ending():
                headers = [one for one in message.get("headers", ()) if one[0].lower() != b"connection"]
                message = {**message, "headers": [*headers, (b"connection", b"close")]}
            await send(message)

        is_kept_alive = scope["type"] == "http" and scope["http_version"] == "1.1"
        await application(scope, receive, send_announced if is_kept_alive else send)

    server.config.loaded_app = announcing


async def leave_shared_port(server: Any, time_left: float = math.inf) -> None:
    """Stops accepting, and gives each connection time for the response that announces its end.

    At a port that other processes still serve, callers may use an idle connection at any moment, and uvicorn's own
    shutdown would cut it.
    """
    for listener in server.servers:
        listener.close()
    end = time.monotonic() + min(SHARED_IDLE_TIME, time_left / 2)
    # A connection that was accepted just now is not listed yet.
    await asyncio.sleep(_CHECK_EVERY)
    while server.server_state.connections and time.monotonic() < end and not server.force_exit:
        await asyncio.sleep(_CHECK_EVERY)
