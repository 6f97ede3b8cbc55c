"""Waits for a task of the native module, on a thread, in a greenlet or in an event loop."""

import asyncio
import contextlib
import itertools
import math
import os
import sys
import threading
import time
import weakref
from collections.abc import Callable, Coroutine, Iterator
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


class _LoopWakeups:
    """Tells the waits of one event loop that their tasks can go on. That loop holds it, so it ends with the loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        # This keeps the id of the loop taken.
        self._loop = loop
        self.native = Wakeups()
        self.callbacks: dict[int, Callable[[], None]] = {}
        weakref.finalize(self, os.close, self.native.descriptor).atexit = False
        loop.add_reader(self.native.descriptor, self._wake)

    def _wake(self) -> None:
        with contextlib.suppress(BlockingIOError):
            os.read(self.native.descriptor, 4096)
        for number in self.native.take():
            if callback := self.callbacks.get(number):
                callback()


# By the ids of the process and of the loop.
_loops: weakref.WeakValueDictionary[tuple[int, int], _LoopWakeups] = weakref.WeakValueDictionary()
_numbers = itertools.count()
# An event loop holds its tasks only weakly.
_background: set[asyncio.Task[None]] = set()


class LoopWait:
    """Until `close`, the running event loop calls `on_wake` whenever the task that was polled last can go on."""

    def __init__(self, on_wake: Callable[[], None]) -> None:
        try:
            loop = asyncio.get_running_loop()
        except RuntimeError:
            raise RuntimeError("tidings can await only in asyncio; under trio, use a Member on a thread") from None
        key = (os.getpid(), id(loop))
        self._wakeups = _loops.get(key) or _loops.setdefault(key, _LoopWakeups(loop))
        self._number = next(_numbers) % 2**32
        self._wakeups.callbacks[self._number] = on_wake

    def poll(self, task: Task) -> list[Any]:
        """A list with the result, which is empty while there is none."""
        return task.poll(self._wakeups.native, self._number)

    def close(self) -> None:
        del self._wakeups.callbacks[self._number]


async def wait_async(task: Task) -> Any:
    """Lets the running event loop work on the task until it has ended. Cancelling this cancels the task."""
    woken = asyncio.Event()
    try:
        with contextlib.closing(LoopWait(woken.set)) as waiting:
            while not (result := waiting.poll(task)):
                await woken.wait()
                woken.clear()
        return result[0]
    finally:
        task.cancel()


def in_background(work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
    task = asyncio.create_task(work)
    _background.add(task)
    task.add_done_callback(_background.discard)
    return task
