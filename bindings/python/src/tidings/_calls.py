"""The retry loop. The native module decides on each attempt, and a function of the user makes it."""

import asyncio
import contextvars
import functools
import inspect
import math
import sys
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from typing import Any, Self, cast

from tidings._native import Object
from tidings._process import process
from tidings._threads import on_thread
from tidings._types import Outcome, ServiceOptions
from tidings._waiting import LoopWait, in_background, patched_gevent, wait

OutcomeOf = Callable[[Any], Outcome | None]

attempt_ends_at = contextvars.ContextVar("attempt_ends_at", default=math.inf)


def usual_outcome(result: object) -> Outcome:
    if isinstance(result, ConnectionRefusedError):
        return "refused"
    return "failed" if isinstance(result, Exception) else "succeeded"


def call[Result](
    exchange: Object,
    attempt: Callable[[str], Result],
    outcome: OutcomeOf,
    discard: Callable[[Result], object] | None,
    *,
    is_idempotent: bool,
    limits: ServiceOptions,
) -> Result:
    deadline = time.monotonic() + (limits.get("deadline") or math.inf)

    def make(address: str, number: int, result: Future[Result]) -> None:
        has_ended = False
        try:
            try:
                value = attempt(address)
            except Exception as error:
                has_ended = exchange.call("finish", number, outcome(error) or "succeeded")
                raise
            has_ended = exchange.call("finish", number, outcome(value) or "succeeded")
            result.set_result(value)
        except BaseException as error:  # noqa: BLE001 - the caller gets the error of the last attempt
            result.set_exception(error)
            # Only the first report counts. This one ends the call after an interruption, or an error of `outcome`.
            has_ended |= exchange.call("finish", number, "succeeded")
        if has_ended:
            exchange.call("wake")

    def discard_value(result: Future[Result]) -> None:
        if discard and result.exception() is None:
            discard(result.result())

    def abandon() -> None:
        if greenlet:
            greenlet.kill(block=False)
        if last:
            last.add_done_callback(discard_value)

    last: Future[Result] | None = None
    greenlet = None
    try:
        while begun := wait(exchange.call("next")):
            abandon()
            last = Future()
            work = functools.partial(make, begun[0], begun[1], last)
            ends_at = min(deadline, time.monotonic() + (limits.get("attempt_timeout") or math.inf))
            if is_idempotent or ends_at < math.inf:
                greenlet = _run_beside(work, ends_at)
            else:
                work()
        return cast("Future[Result]", last).result()
    except BaseException:
        abandon()
        raise
    finally:
        exchange.call("close")


def _run_beside(work: Callable[[], None], ends_at: float) -> Any:
    """Nothing can interrupt a thread that waits for a silent host, so the caller's own stays free to move on.

    Under gevent, this returns the greenlet.
    """
    context = contextvars.copy_context()
    context.run(attempt_ends_at.set, ends_at)
    if patched_gevent():
        return on_thread("call", context.run, work)
    process().call_threads.run(functools.partial(context.run, work))
    return None


async def call_async[Result](
    exchange: Object,
    attempt: Callable[[str], Awaitable[Result]],
    outcome: OutcomeOf,
    discard: Callable[[Result], object] | None,
    *,
    uses_anyio: bool,
) -> Result:
    """Each attempt runs in the caller's task, so that a cancellation reaches the client just as in a direct call."""
    # Clients that build on anyio clean up under its shields, which `Task.cancel` would pass through.
    anyio = sys.modules.get("anyio") if uses_anyio else None
    new_scope = anyio.CancelScope if anyio else _CancelScope
    # At most one result that the caller has not got yet.
    held: list[Result | Exception] = []
    steps = _Steps(exchange)
    try:
        while begun := (steps.take() if steps.has_come else await steps.wait()):
            if held:
                await _discard(held.pop(), discard)
            address, number = begun
            with new_scope() as scope:
                steps.on_come = scope.cancel
                try:
                    if not steps.has_come:
                        held.append(await attempt(address))
                except Exception as error:  # noqa: BLE001 - the caller gets the error of the last attempt
                    held.append(error)
                finally:
                    steps.on_come = None
            if steps.has_come:
                continue
            if (verdict := outcome(held[0])) is None or exchange.call("finish", number, verdict):
                break
        if isinstance(last := held.pop(), Exception):
            raise last
        return last
    finally:
        steps.close()
        if held:
            await _discard(held.pop(), discard)


class _Steps:
    """Follows an exchange in the event loop. A step is its next attempt, its end or its error."""

    __slots__ = ("_exchange", "_step", "_waiting", "has_come", "on_come")

    def __init__(self, exchange: Object) -> None:
        self._exchange = exchange
        self._waiting = LoopWait(self._poll)
        self._step: Any = None
        self.has_come = False
        self.on_come: Callable[[], object] | None = None
        self._poll()

    def take(self) -> Any:
        self.has_come = False
        if isinstance(self._step, Exception):
            raise self._step
        return self._step

    async def wait(self) -> Any:
        come = asyncio.Event()
        self.on_come = come.set
        await come.wait()
        return self.take()

    def close(self) -> None:
        self._waiting.close()
        self._exchange.call("close")

    def _poll(self) -> None:
        """After one poll, the exchange wakes this loop whenever it can go on."""
        if isinstance(self._step, Exception):
            return
        try:
            if not (polled := self._waiting.poll(self._exchange.call("next"))):
                return
            self._step = polled[0]
        except Exception as error:  # noqa: BLE001 - the caller gets it
            self._step = error
        self.has_come = True
        if self.on_come:
            self.on_come()


class _CancelScope:
    """Ends its block at `cancel`, and lets any other cancellation of the task through."""

    __slots__ = ("_earlier", "_is_cancelled", "_task")

    def __enter__(self) -> Self:
        self._task = cast("asyncio.Task[Any]", asyncio.current_task())
        self._earlier = self._task.cancelling()
        self._is_cancelled = False
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> bool:
        return self._is_cancelled and self._task.uncancel() <= self._earlier and kind is asyncio.CancelledError

    def cancel(self) -> None:
        self._is_cancelled = self._is_cancelled or self._task.cancel()


async def _discard[Result](result: Result | Exception, discard: Callable[[Result], object] | None) -> None:
    if isinstance(result, Exception) or not discard:
        return

    async def close() -> None:
        if inspect.isawaitable(closing := discard(result)):
            await closing

    # A task of its own goes on if the caller is cancelled.
    await asyncio.shield(in_background(close()))
