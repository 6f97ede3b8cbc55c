"""A member for asyncio."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Self, Unpack

from tidings._base_member import (
    DISCOVER_TIMEOUT,
    DRAIN_TIMEOUT,
    Answering,
    BaseMember,
    fail_query,
    failure_of_check,
    require_function,
)
from tidings._errors import describe, unless_forked
from tidings._native import Object
from tidings._process import process
from tidings._service import Service
from tidings._stream import Stream
from tidings._types import Answer, Data, Instance, InstanceChanges, Query, RegisterOptions
from tidings._waiting import in_background, wait_async

_Handler = Callable[[Query], Awaitable[Data | None] | Data | None]


class AsyncRegistration:
    """An instance of this member. It stays until it is withdrawn or the member leaves; `async with` withdraws it."""

    def __init__(self, native: Object) -> None:
        self._native = native
        self.id: str = native.call("id")

    async def update(self, **fields: Unpack[InstanceChanges]) -> None:
        """Replaces these fields of the instance."""
        await wait_async(self._native.call("update", fields))

    def set_check(
        self, check: Callable[[], object], *, every: float | None = None, timeout: float | None = None
    ) -> None:
        """Runs a health check in the event loop, in place of any earlier one: every second, with a timeout of two.

        The instance is critical while the check raises an exception, returns `False` or takes too long. Like a handler,
        it must not block the loop: give a blocking function as `lambda: asyncio.to_thread(function)`.
        """
        require_function(check)
        asyncio.get_running_loop()  # Outside a loop, fail before the check is set.
        in_background(_run_checks(Stream(self._native.call("set_check", every, timeout)), check))

    async def drain(self, timeout: float = DRAIN_TIMEOUT) -> None:
        """Takes this instance out of service, and returns when callers send it no more calls."""
        await wait_async(self._native.call("drain", timeout))

    async def withdraw(self) -> None:
        """Removes the instance."""
        await wait_async(self._native.call("withdraw"))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        with unless_forked():
            await self.withdraw()


class AsyncMember(BaseMember):
    """A member of the cluster, for asyncio. `async with` starts it, and lets it leave.

    Its watchdog watches the event loop that starts it: if that stands still for seconds, the instances are critical.
    """

    async def start(self) -> Self:
        """Starts the member unless it runs, and returns when it has joined."""
        async with self._starting_async:
            if not self.is_running:
                self._note_start(await wait_async(process().begin_start(self._settings, has_event_loop=True)))
                in_background(wait_async(self._native.call("watch_loop")))
        return self

    async def register(self, service: str, port: int, **options: Unpack[RegisterOptions]) -> AsyncRegistration:
        """Offers an instance of a service to all members. With a `check`, it gets no call until that has passed."""
        return await self._register(service, port, options)

    async def _register(
        self, service: str, port: int, options: RegisterOptions, listens_on: str | None = None
    ) -> AsyncRegistration:
        instance = AsyncRegistration(await wait_async(self._begin_register(service, port, options, listens_on)))
        if (check := options.get("check")) is not None:
            try:
                instance.set_check(check, every=options.get("check_every"), timeout=options.get("check_timeout"))
            except BaseException:
                await instance.withdraw()
                raise
        return instance

    async def discover(self, service: str | Service, timeout: float = DISCOVER_TIMEOUT) -> list[Instance]:
        """Waits until the service has healthy instances. Raises `NoInstanceError` after the timeout."""
        return list(await wait_async(self._service(service).call("discover", timeout)))

    async def set_value(self, key: str, data: Data) -> None:
        """Sets a value of this member, which every member can read."""
        await wait_async(self._native.call("set_value", key, data))

    async def remove_value(self, key: str) -> None:
        """Removes a value of this member."""
        await wait_async(self._native.call("remove_value", key))

    async def publish(self, topic: str, data: Data) -> None:
        """Sends a message to all subscribers of a topic."""
        await wait_async(self._native.call("publish", topic, data))

    async def query(
        self,
        topic: str,
        data: Data = b"",
        *,
        service: str | None = None,
        tags: Mapping[str, str] | None = None,
        members: Sequence[str] | None = None,
        timeout: float | None = None,
    ) -> Stream[Answer]:
        """Asks all members, or those with this service, these tags or these names. Gives one result for each."""
        return Stream(await wait_async(self._native.call("query", topic, data, service, tags, members, timeout)))

    def answer(self, topic: str, handler: _Handler) -> Answering:
        """Answers the queries of a topic in tasks, up to 64 at a time. The asker gets the text of an exception."""
        asyncio.get_running_loop()  # Outside a loop, fail before the topic is taken.
        queries: Stream[tuple[Query, Object]] = Stream(self._native.call("handle_queries", topic))
        in_background(_answer_all(queries, handler, self._native.call("handlers_at_once")))
        return Answering(queries)

    async def metrics(self) -> str:
        """The metrics of this member, in the text format of Prometheus."""
        return str(await wait_async(self._native.call("metrics")))

    async def drain(self, timeout: float = DRAIN_TIMEOUT) -> None:
        """Takes all instances out of service, and returns when callers send no more calls.

        The server must accept calls until then. Afterwards stop it, wait for its open requests, and leave.
        """
        await wait_async(self._native.call("drain", timeout))

    async def wait_until_drained(self) -> None:
        """Returns when the member should get no more calls: it was drained, also by an operator, or has stopped."""
        await wait_async(self._native.call("drained"))

    async def leave(self) -> None:
        """Tells all members that this one leaves, and stops it. The end of the interpreter does this too."""
        try:
            await wait_async(self._native.call("leave"))
        finally:
            self._note_leave()

    async def __aenter__(self) -> Self:
        return await self.start()

    async def __aexit__(self, *_: object) -> None:
        with unless_forked():
            await self.leave()


async def _awaited[Result](result: Awaitable[Result] | Result) -> Result:
    return await result if inspect.isawaitable(result) else result


async def _run_checks(runs: Stream[Object], check: Callable[[], object]) -> None:
    # A run that has timed out is cancelled when the next one begins.
    running: asyncio.Task[None] | None = None
    try:
        async for run in runs:
            if running:
                running.cancel()
            running = in_background(_run_check(run, check))
    finally:
        if running:
            running.cancel()


async def _run_check(run: Object, check: Callable[[], object]) -> None:
    try:
        run.call("finish", failure_of_check(await _awaited(check())))
    except Exception as error:  # noqa: BLE001 - the member logs it
        run.call("finish", describe(error))


async def _answer_all(queries: Stream[tuple[Query, Object]], handler: _Handler, at_once: int) -> None:
    places = asyncio.Semaphore(at_once)
    with queries:
        async for query, reply in queries:
            await places.acquire()
            in_background(_answer(query, reply, handler)).add_done_callback(lambda _: places.release())


async def _answer(query: Query, reply: Object, handler: _Handler) -> None:
    deadline = asyncio.timeout(query.timeout)
    try:
        async with deadline:
            reply.call("answer", await _awaited(handler(query)))
    except Exception as error:  # noqa: BLE001 - the asker gets it
        if not deadline.expired():
            fail_query(reply, query.topic, error)
