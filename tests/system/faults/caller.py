"""Makes the calls that trial.py asks for, with the client that the argument names."""

import asyncio
import functools
import importlib
import itertools
import os
import sys
from concurrent.futures import ThreadPoolExecutor

TIMEOUT_S = 2
OPEN_CALLS_MAX = 500


async def client(name):
    """A function that calls a service, and returns whether that has succeeded."""
    library = importlib.import_module(name)
    if name == "grpc":
        channel = functools.cache(lambda service: library.aio.insecure_channel(f"xds:///{service}"))

        async def call_grpc(service):
            return await channel(service).unary_unary("/Hello/Port")(b"", timeout=TIMEOUT_S) == b""

        return call_grpc

    adapter = importlib.import_module(f"tidings.{name}")
    member = await sys.modules["tidings"].AsyncMember().start()

    keys = itertools.count()

    # Each service has its own pool of connections, so that the rows do not disturb each other.
    @functools.cache
    def session(service):
        if name == "requests":
            chosen = member.service(service, prefer_own_zone=service.startswith("zone-"))
            return adapter.Session(member, services=[chosen])
        if name == "httpx":
            return library.Client(transport=adapter.Transport(member))
        if name == "httpx2":
            return library.AsyncClient(transport=adapter.AsyncTransport(member))
        return library.ClientSession(middlewares=[adapter.ByName(member)])

    async def call_http(service):
        post = functools.partial(session(service).post, f"http://{service}/", json="order", timeout=TIMEOUT_S)
        if name == "aiohttp":
            async with post(timeout=library.ClientTimeout(TIMEOUT_S)) as response:
                await response.read()
                return response.status == 200
        with sys.modules["tidings"].call_options(key=str(next(keys)) if service.startswith("key-") else None):
            return (await (post() if name == "httpx2" else asyncio.to_thread(post))).status_code == 200

    return call_http


async def report(line, call):
    [result] = await asyncio.gather(call(line.split()[0]), return_exceptions=True)
    os.write(1, f"done {line} {'ok' if result is True else 'failed'}\n".encode())


async def main():
    loop = asyncio.get_running_loop()
    loop.set_default_executor(ThreadPoolExecutor(OPEN_CALLS_MAX))
    call = await client(sys.argv[1])
    lines = asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    print("ready", flush=True)
    async with asyncio.TaskGroup() as calls:
        async for line in lines:
            calls.create_task(report(line.decode().strip(), call))


asyncio.run(main())
