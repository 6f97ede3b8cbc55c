"""The package's own threads, which are greenlets under gevent."""

import contextlib
import os
import queue
import threading
import weakref
from collections.abc import Callable
from typing import Any

from tidings._waiting import patched_gevent

# How long a thread of a pool waits for more work.
_IDLE_MAX = 10.0

_greenlets: weakref.WeakSet[Any] = weakref.WeakSet()


def on_thread(name: str, work: Callable[..., object], *arguments: object) -> Any:
    """Starts a daemon thread or a greenlet, and returns it."""
    if gevent := patched_gevent():
        greenlet = gevent.spawn(work, *arguments)
        _greenlets.add(greenlet)
        return greenlet
    thread = threading.Thread(target=work, args=arguments, name=f"tidings {name}", daemon=True)
    thread.start()
    return thread


class ThreadPool:
    """Runs work at once, on an idle thread or a new one.

    Python's own pools have a fixed size, and the end of the interpreter waits for their work.
    """

    def __init__(self, name: str) -> None:
        self._name = name
        self._idle: list[queue.SimpleQueue[Callable[[], object]]] = []

    def run(self, work: Callable[[], object]) -> None:
        try:
            inbox = self._idle.pop()
        except IndexError:
            inbox = queue.SimpleQueue()
            on_thread(self._name, self._serve, inbox)
        inbox.put(work)

    def _serve(self, inbox: queue.SimpleQueue[Callable[[], object]]) -> None:
        while True:
            try:
                work = inbox.get(timeout=_IDLE_MAX)
            except queue.Empty:
                # If `run` has just taken the inbox, its work is on the way.
                with contextlib.suppress(ValueError):
                    self._idle.remove(inbox)
                    return
            else:
                work()
                # It refers to the response.
                del work
                self._idle.append(inbox)


def _end_greenlets() -> None:
    """Unlike a thread, a greenlet would go on in a forked child."""
    for greenlet in list(_greenlets):
        if greenlet is not patched_gevent().getcurrent():
            greenlet.kill(block=False)


os.register_at_fork(after_in_child=_end_greenlets)
