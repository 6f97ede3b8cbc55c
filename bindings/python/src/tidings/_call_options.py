"""The options of calls by name, for clients whose requests have no place for them."""

import contextlib
import contextvars
from collections.abc import Iterator

from tidings._types import Data

is_idempotent: contextvars.ContextVar[bool | None] = contextvars.ContextVar("is_idempotent", default=None)
call_key: contextvars.ContextVar[Data | None] = contextvars.ContextVar("call_key", default=None)


@contextlib.contextmanager
def call_options(*, idempotent: bool | None = None, key: Data | None = None) -> Iterator[None]:
    """Says whether the requests by name in its block are safe to repeat, and sends them to the owner of a key."""
    was_idempotent = None if idempotent is None else is_idempotent.set(idempotent)
    earlier_key = None if key is None else call_key.set(key)
    try:
        yield
    finally:
        if earlier_key:
            call_key.reset(earlier_key)
        if was_idempotent:
            is_idempotent.reset(was_idempotent)
