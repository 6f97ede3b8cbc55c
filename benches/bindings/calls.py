"""Compares the CPU time of a GET by name with that of a plain GET of the same client. calls.sh runs this."""

import asyncio
import contextlib
import functools
import importlib
import statistics
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable
from typing import Any

ROUNDS = 11
CALLS = 200
AT_ONCE = 10

SERVER = """
import asyncio, sys
class Answer(asyncio.Protocol):
    def connection_made(self, transport):
        self.transport = transport
    def data_received(self, data):
        self.transport.write(b"HTTP/1.1 200 OK\\r\\ncontent-length: 2\\r\\n\\r\\nok" * data.count(b"\\r\\n\\r\\n"))
async def main():
    server = await asyncio.get_running_loop().create_server(Answer, "127.0.0.1", 0)
    print(server.sockets[0].getsockname()[1], flush=True)
    await asyncio.to_thread(sys.stdin.read)
asyncio.run(main())
"""

# Makes `CALLS` calls.
Round = Callable[[], Awaitable[None]]


def blocking(client: Any, url: str) -> Round:
    async def run() -> None:
        for _ in range(CALLS):
            assert client.get(url).content == b"ok"

    return run


def awaited(get: Callable[[], Awaitable[bytes]], at_once: int) -> Round:
    async def caller() -> None:
        for _ in range(CALLS // at_once):
            assert await get() == b"ok"

    async def run() -> None:
        await asyncio.gather(*(caller() for _ in range(at_once)))

    return run


async def get_with_httpx(client: Any, url: str) -> bytes:
    return bytes((await client.get(url)).content)


async def get_with_aiohttp(session: Any, url: str) -> bytes:
    async with session.get(url) as response:
        return bytes(await response.read())


async def microseconds(run: Round) -> float:
    began = time.process_time()
    await run()
    return (time.process_time() - began) / CALLS * 1e6


async def compare(name: str, plain: Round, by_name: Round) -> None:
    """The first round only warms up."""
    pairs = [(await microseconds(plain), await microseconds(by_name)) for _ in range(ROUNDS + 1)][1:]
    direct, named = map(statistics.median, zip(*pairs, strict=True))
    ratio = statistics.median(second / first for first, second in pairs)
    print(f"{name:28} plain {direct:5.0f} µs, by name {named:5.0f} µs, ratio {ratio:.2f}", flush=True)


async def compare_async(name: str, get: Callable[[Any, str], Awaitable[bytes]], clients: list[Any], url: str) -> None:
    async with clients[0] as plain, clients[1] as by_name:
        gets = [functools.partial(get, plain, url), functools.partial(get, by_name, "http://web/")]
        await compare(name, *(awaited(one, 1) for one in gets))
        await compare(f"{name}, {AT_ONCE} at once", *(awaited(one, AT_ONCE) for one in gets))


async def compare_all(member: Any, url: str) -> None:
    load = importlib.import_module
    sessions = [load("requests").Session(), load("tidings.requests").Session(member)]
    # Reading the proxy variables would be a large part of each call, and so flatter the ratio.
    for session in sessions:
        session.trust_env = False
    await compare("requests", blocking(sessions[0], url), blocking(sessions[1], "http://web/"))

    aiohttp = load("aiohttp")
    sessions = [aiohttp.ClientSession(), aiohttp.ClientSession(middlewares=[load("tidings.aiohttp").ByName(member)])]
    await compare_async("aiohttp", get_with_aiohttp, sessions, url)

    for name in ["httpx", "httpx2"]:
        library = load(name)
        adapter = load(f"tidings.{name}")
        by_name = library.Client(transport=adapter.Transport(member))
        await compare(name, blocking(library.Client(), url), blocking(by_name, "http://web/"))
        clients = [library.AsyncClient(), library.AsyncClient(transport=adapter.AsyncTransport(member))]
        await compare_async(f"{name}, async", get_with_httpx, clients, url)


def main() -> None:
    with contextlib.ExitStack() as running:
        command = [sys.executable, "-c", SERVER]
        server = running.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        running.callback(server.kill)
        assert server.stdout
        port = int(server.stdout.readline())
        member = running.enter_context(importlib.import_module("tidings").Member(bind="127.0.0.1:0"))
        member.register("web", port)
        asyncio.run(compare_all(member, f"http://127.0.0.1:{port}/"))


main()
