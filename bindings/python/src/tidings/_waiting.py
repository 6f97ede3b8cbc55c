"""Waits for a task of the native module, on a thread or in an event loop."""

import asyncio
import contextlib
import itertools
import math
import os
import threading
import time
from collections.abc import Coroutine
from typing import Any

from tidings._native import Task, Wakeups

# Python runs signal handlers only on the main thread, and only between calls of native code.
_SIGNALS_EVERY = 0.05
_LONGEST_WAIT = 3600.0


def wait(task: Task, timeout: float | None = None) -> Any:
    """Blocks until the task has ended. Other threads run meanwhile, and Ctrl-C cancels the task."""
    at_once = _SIGNALS_EVERY if threading.current_thread() is threading.main_thread() else _LONGEST_WAIT
    end = math.inf if timeout is None else time.monotonic() + timeout
    try:
        while not (result := task.wait(min(at_once, end - time.monotonic()))):
            if time.monotonic() >= end:
                raise TimeoutError(f"nothing has come within {timeout} s")
        return result[0]
    finally:
        task.cancel()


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
    loop = asyncio.get_running_loop()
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
