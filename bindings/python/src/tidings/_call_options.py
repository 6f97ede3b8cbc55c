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
    with contextlib.ExitStack() as block:
        if idempotent is not None:
            block.callback(is_idempotent.reset, is_idempotent.set(idempotent))
        if key is not None:
            block.callback(call_key.reset, call_key.set(key))
        yield
