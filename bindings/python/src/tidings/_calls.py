"""The retry loop. The native module decides on each attempt, and a function of the user makes it."""

import asyncio
import contextlib
import contextvars
import functools
import inspect
import math
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from concurrent.futures import Future
from typing import Any, TypeVar

from tidings._native import Object
from tidings._threads import on_thread
from tidings._types import Outcome, ServiceOptions
from tidings._waiting import in_background, patched_gevent, wait, wait_async

Result = TypeVar("Result")
OutcomeOf = Callable[[Any], Outcome | None]

attempt_ends_at = contextvars.ContextVar("attempt_ends_at", default=math.inf)


def usual_outcome(result: object) -> Outcome:
    if isinstance(result, ConnectionRefusedError):
        return "refused"
    return "failed" if isinstance(result, Exception) else "succeeded"


def call(
    exchange: Object,
    attempt: Callable[[str], Result],
    outcome: OutcomeOf,
    discard: Callable[[Result], object] | None,
    *,
    is_idempotent: bool,
    limits: ServiceOptions,
) -> Result:
    deadline = time.monotonic() + (limits.get("deadline") or math.inf)

    def make(address: str, report: Object, result: Future[Result]) -> None:
        try:
            try:
                value = attempt(address)
            except Exception as error:
                report.call("finish", outcome(error) or "succeeded")
                raise
            report.call("finish", outcome(value) or "succeeded")
            result.set_result(value)
        except BaseException as error:  # noqa: BLE001 - the caller gets the error of the last attempt
            result.set_exception(error)
            # Only the first report counts. This one ends the call after an interruption, or an error of `outcome`.
            report.call("finish", "succeeded")

    def discard_value(result: Future[Result]) -> None:
        if discard and result.exception() is None:
            discard(result.result())

    with contextlib.ExitStack() as abandon:
        try:
            while begun := wait(exchange.call("next")):
                abandon.close()
                last: Future[Result] = Future()
                abandon.callback(last.add_done_callback, discard_value)
                work = functools.partial(make, begun[0], begun[1], last)
                ends_at = min(deadline, time.monotonic() + (limits.get("attempt_timeout") or math.inf))
                if is_idempotent or ends_at < math.inf:
                    _run_beside(work, ends_at, abandon)
                else:
                    work()
        finally:
            exchange.call("close")
        answer = last.result()
        abandon.pop_all()
        return answer


def _run_beside(work: Callable[[], None], ends_at: float, abandon: contextlib.ExitStack) -> None:
    """Nothing can interrupt a thread that waits for a silent host, so the caller's own stays free to move on."""
    context = contextvars.copy_context()
    context.run(attempt_ends_at.set, ends_at)
    running = on_thread("call", context.run, work)
    if patched_gevent():
        abandon.callback(running.kill, block=False)


async def call_async(
    exchange: Object,
    attempt: Callable[[str], Awaitable[Result]],
    outcome: OutcomeOf,
    discard: Callable[[Result], object] | None,
) -> Result:
    """Each attempt runs in the caller's task, so that a cancellation reaches the client just as in a direct call."""
    # At most one result that the caller has not got yet.
    held: list[Result | Exception] = []
    try:
        begun = await wait_async(exchange.call("next"))
        while begun:
            await _discard(held, discard)
            address, report = begun
            async with _until_moved(exchange) as moved:
                try:
                    held.append(await attempt(address))
                except Exception as error:  # noqa: BLE001 - the caller gets the error of the last attempt
                    held.append(error)
            if moved.done():
                begun = moved.result()
            elif (verdict := outcome(held[0])) is None:
                break
            else:
                report.call("finish", verdict)
                # After a success this does not suspend, so no cancellation comes between the result and the caller.
                begun = await wait_async(exchange.call("next"))
        if isinstance(last := held.pop(), Exception):
            raise last
        return last
    finally:
        exchange.call("close")
        await _discard(held, discard)


@contextlib.asynccontextmanager
async def _until_moved(exchange: Object) -> AsyncIterator[Future[Any]]:
    """Interrupts its block if the exchange goes on first. The future then has the next attempt, or the error."""
    moved: Future[Any] = Future()

    async def watch(interrupt: Callable[[], None]) -> None:
        try:
            moved.set_result(await wait_async(exchange.call("next")))
        except Exception as error:  # noqa: BLE001 - the caller gets it
            moved.set_exception(error)
        interrupt()

    async with contextlib.AsyncExitStack() as block:
        # Clients that build on anyio clean up under its shields, which `Task.cancel` would pass through.
        if anyio := sys.modules.get("anyio"):
            interrupt = block.enter_context(anyio.CancelScope()).cancel
        else:
            block.enter_context(contextlib.suppress(TimeoutError))
            limit = await block.enter_async_context(asyncio.timeout(None))
            interrupt = functools.partial(limit.reschedule, 0)
        block.callback(in_background(watch(interrupt)).cancel)
        yield moved


async def _discard(held: list[Result | Exception], discard: Callable[[Result], object] | None) -> None:
    if not held or isinstance(result := held.pop(), Exception) or not discard:
        return

    async def close() -> None:
        if inspect.isawaitable(closing := discard(result)):
            await closing

    # A task of its own goes on if the caller is cancelled.
    await asyncio.shield(in_background(close()))
