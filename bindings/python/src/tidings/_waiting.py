"""Waits for a task of the native module, on a thread, in a greenlet or in an event loop."""

import asyncio
import contextlib
import itertools
import math
import os
import sys
import threading
import time
from collections.abc import Coroutine, Iterator
from typing import Any

from tidings._native import Task, Wakeups

# Python runs signal handlers only on the main thread, and only between calls of native code.
_SIGNALS_EVERY = 0.05
_LONGEST_WAIT = 3600.0
_LOCK_RETRY_EVERY = 0.01


def wait(task: Task, timeout: float | None = None) -> Any:
    """Blocks until the task has ended. Other threads run meanwhile, and Ctrl-C cancels the task."""
    at_once = _SIGNALS_EVERY if threading.current_thread() is threading.main_thread() else _LONGEST_WAIT
    end = math.inf if timeout is None else time.monotonic() + timeout
    try:
        step = _wait_in_greenlet if patched_gevent() else Task.wait
        while not (result := step(task, min(at_once, end - time.monotonic()))):
            if time.monotonic() >= end:
                raise TimeoutError(f"nothing has come within {timeout} s")
        return result[0]
    finally:
        task.cancel()


def patched_gevent() -> Any:
    """The module `gevent`, if it has made sockets or threads cooperative. Then nothing may block in native code."""
    monkey = sys.modules.get("gevent.monkey")
    is_patched = monkey and (monkey.is_module_patched("socket") or monkey.is_module_patched("threading"))
    return sys.modules["gevent"] if is_patched else None


def _wait_in_greenlet(task: Task, seconds: float) -> list[Any]:
    """A greenlet survives a fork. The socket is never read, so that a child takes no wakeup from its parent."""
    from gevent.select import select  # type: ignore[import-untyped]

    if result := task.wait(0):
        return result
    wakeups = Wakeups()
    try:
        if result := task.poll(wakeups, 0):
            return result
        select([wakeups.descriptor], [], [], max(seconds, 0))
        return task.wait(0)
    finally:
        os.close(wakeups.descriptor)


@contextlib.contextmanager
def holding(lock: threading.Lock) -> Iterator[None]:
    """A lock from before gevent's patch would block all greenlets, also the one that holds it."""
    while not lock.acquire(blocking=not patched_gevent()):
        patched_gevent().sleep(_LOCK_RETRY_EVERY)
    try:
        yield
    finally:
        lock.release()


class _LoopTasks:
    """The tasks that one event loop waits for. It exists only while there are some, so it leaves no socket behind."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self.wakeups = Wakeups()
        self.woken: dict[int, asyncio.Event] = {}
        loop.add_reader(self.wakeups.descriptor, self._wake)

    def _wake(self) -> None:
        with contextlib.suppress(BlockingIOError):
            os.read(self.wakeups.descriptor, 4096)
        for number in self.wakeups.take():
            if event := self.woken.get(number):
                event.set()

    def remove(self, number: int) -> None:
        del self.woken[number]
        if not self.woken:
            _loops.pop(self.loop, None)
            if not self.loop.is_closed():
                self.loop.remove_reader(self.wakeups.descriptor)
            os.close(self.wakeups.descriptor)


_loops: dict[asyncio.AbstractEventLoop, _LoopTasks] = {}
_numbers = itertools.count()
# An event loop holds its tasks only weakly.
_background: set[asyncio.Task[None]] = set()


async def wait_async(task: Task) -> Any:
    """Lets the running event loop work on the task until it has ended. Cancelling this cancels the task."""
    try:
        loop = asyncio.get_running_loop()
    except RuntimeError:
        task.cancel()
        raise RuntimeError("tidings can await only in asyncio; under trio, use a Member on a thread") from None
    tasks = _loops.get(loop) or _loops.setdefault(loop, _LoopTasks(loop))
    number = next(_numbers) % 2**32
    woken = tasks.woken[number] = asyncio.Event()
    try:
        while not (result := task.poll(tasks.wakeups, number)):
            await woken.wait()
            woken.clear()
        return result[0]
    finally:
        task.cancel()
        tasks.remove(number)


def in_background(work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
    task = asyncio.create_task(work)
    _background.add(task)
    task.add_done_callback(_background.discard)
    return task
