"""The service in Python: FastAPI on uvicorn, with both clients of httpx. cluster.py describes the commands."""

import asyncio
import itertools
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import fastapi
import httpx
import tidings
import tidings.httpx
import tidings.uvicorn
import uvicorn

SERVICES = ["rust", "python", "node"]

member = tidings.AsyncMember()
plain_client = httpx.Client(transport=tidings.httpx.Transport(member), timeout=30)
async_client = httpx.AsyncClient(transport=tidings.httpx.AsyncTransport(member), timeout=30)
app = fastapi.FastAPI()
stopping = threading.Event()
seen = 0


def report(line):
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


@app.api_route("/calls/{call}", methods=["GET", "POST"])
async def work(call):
    report(f"got {call}")


def call_plainly(method, call, url, body):
    try:
        plain_client.request(method, url, content=body).raise_for_status()
        report(f"answered {method} {call}")
    except httpx.HTTPError as error:
        report(f"lost {method} {call} {error!r}")


async def call_async(method, call, url, body):
    try:
        (await async_client.request(method, url, content=body)).raise_for_status()
        report(f"answered {method} {call}")
    except httpx.HTTPError as error:
        report(f"lost {method} {call} {error!r}")


async def call_all(per_second):
    began, loop = time.monotonic(), asyncio.get_running_loop()
    with ThreadPoolExecutor(100) as threads:
        calls = []
        for number in itertools.takewhile(lambda _: not stopping.is_set(), itertools.count()):
            await asyncio.sleep(began + number / per_second - time.monotonic())
            is_plain, (method, body) = number % 4 < 2, [("GET", None), ("POST", b"data")][number % 2]
            call = f"{'httpx' if is_plain else 'httpx_async'}-{number}"
            what = (method, call, f"http://{SERVICES[number % 3]}/calls/{call}", body)
            calls.append(loop.run_in_executor(threads, call_plainly, *what) if is_plain else spawn(call_async(*what)))
        await asyncio.gather(*calls)
    report("stopped")


async def follow(service):
    async for instances in member.service(service).watch():
        report(f"sees {service} {len(instances)}")


async def count(invalidations):
    global seen
    async for message in invalidations:
        seen += isinstance(message, tidings.Message)


async def obey():
    commands = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(commands), sys.stdin)
    async for line in commands:
        match line.decode().split():
            case ["call", per_second]:
                spawn(call_all(int(per_second)))
            case ["stop"]:
                stopping.set()
            case ["block", seconds]:
                compute(int(seconds))
            case ["invalidate", keys]:
                for number in range(int(keys)):
                    await member.publish("cache/invalidate", f"key-{number}")
            case ["loads"]:
                report(f"loads {len(member.values('load'))}")
            case ["ask"]:
                report("seen " + " ".join([answer.text async for answer in await member.query("cache/seen")]))
            case ["owners", service, keys]:
                owners = (member.service(service).owner(f"schlüssel {number}") for number in range(int(keys)))
                report("owners " + " ".join(owner.member for owner in owners))


def compute(seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        pass


def spawn(coroutine):
    tasks.append(asyncio.create_task(coroutine))
    return tasks[-1]


async def main():
    await member.start()
    spawn(count(member.subscribe("cache/invalidate")))
    member.answer("cache/seen", lambda _: str(seen))
    await member.set_value("load", "0.7")
    for job in [obey(), *map(follow, SERVICES)]:
        spawn(job)
    config = uvicorn.Config(app, host=member.address.split(":")[0], port=0, log_level="warning")
    await tidings.uvicorn.Server(config, member, "python").serve()


tasks = []
asyncio.run(main())
