"""Calls the services at a fixed rate, through DNS and through Consul's API, with one try for each call.

Prints `TIME WAY SERVICE OUTCOME [DETAIL]` for each call, with the time of its start, for each changed answer, and for
each failed lookup. After a failed lookup, a caller keeps its last answer.
"""

import asyncio
import time

from lookups import ask_api, ask_dns, http_get
from settings import CALL_TIMEOUT_S, CALLER_LIFETIME_S, CALLS_PER_SECOND, SERVER_PORT

PAUSE_AFTER_FAILED_QUERY_S = 0.1


class Caller:
    """Calls the instances of its last answer in turn."""

    way: str

    def __init__(self, service: str) -> None:
        self.service = service
        self.instances: list[str] = []

    async def run(self) -> None:
        """Starts calls at a fixed rate, whether or not earlier ones have ended."""
        rate = CALLS_PER_SECOND[self.service]
        start = time.monotonic()
        async with asyncio.TaskGroup() as calls:
            for number in range(rate * CALLER_LIFETIME_S):
                await asyncio.sleep(start + number / rate - time.monotonic())
                calls.create_task(self.call(number, time.time()))

    async def call(self, number: int, start: float) -> None:
        if not self.instances:
            self.record(start, "empty")
            return
        ip = self.instances[number % len(self.instances)]
        try:
            async with asyncio.timeout(CALL_TIMEOUT_S):
                await http_get(ip, SERVER_PORT, "/")
            self.record(start, "answered")
        except OSError as error:
            self.record(start, f"failed {ip} {error!r}")

    def accept(self, instances: list[str], has_new_index: bool = False) -> None:
        if has_new_index or instances != self.instances:
            self.record(time.time(), f"changed {instances}")
        self.instances = instances

    def record(self, when: float, outcome: str) -> None:
        print(f"{when:.3f} {self.way} {self.service} {outcome}", flush=True)


class DnsCaller(Caller):
    """Asks before each call, because the records of both systems have a TTL of 0."""

    way = "DNS"

    async def call(self, number: int, start: float) -> None:
        try:
            self.accept(await ask_dns(self.service))
        except OSError as error:
            self.record(time.time(), f"lookup-failed {error!r}")
        await super().call(number, start)


class ApiCaller(Caller):
    """Always has a blocking query open."""

    way = "API"

    async def run(self) -> None:
        watch = asyncio.create_task(self.watch())
        calls = asyncio.create_task(super().run())
        for ended in (await asyncio.wait([watch, calls], return_when=asyncio.FIRST_COMPLETED))[0]:
            ended.result()

    async def watch(self) -> None:
        index = 0
        while True:
            try:
                instances, newest = await ask_api(self.service, index)
                self.accept(instances, has_new_index=newest != index)
                # Consul's documentation asks for a reset if the index goes back.
                index = newest if newest >= index else 0
            except (OSError, ValueError) as error:
                self.record(time.time(), f"lookup-failed {error!r}")
                index = 0
                await asyncio.sleep(PAUSE_AFTER_FAILED_QUERY_S)


async def main() -> None:
    await asyncio.gather(*(way(service).run() for way in (DnsCaller, ApiCaller) for service in CALLS_PER_SECOND))


if __name__ == "__main__":
    asyncio.run(main())
