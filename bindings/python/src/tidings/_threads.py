"""The package's own threads, which are greenlets under gevent."""

import os
import threading
import weakref
from collections.abc import Callable
from typing import Any

from tidings._waiting import patched_gevent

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


def _end_greenlets() -> None:
    """Unlike a thread, a greenlet would go on in a forked child."""
    for greenlet in list(_greenlets):
        if greenlet is not patched_gevent().getcurrent():
            greenlet.kill(block=False)


os.register_at_fork(after_in_child=_end_greenlets)
