"""Waits for a condition, but not for ever."""

import time
from collections.abc import Callable


def until(
    what: str,
    is_so: Callable[[], object],
    seconds: float = 30,
    every: float = 0.05,
    despite: tuple[type[Exception], ...] = (),
) -> float:
    """Returns the seconds until the condition holds, or raises TimeoutError. The errors of `despite` mean "not yet"."""
    start = time.monotonic()
    while True:
        reason = ""
        try:
            if is_so():
                return time.monotonic() - start
        except despite as error:
            reason = f" ({error!r})"
        if time.monotonic() - start > seconds:
            raise TimeoutError(f"not within {seconds} s: {what}{reason}")
        time.sleep(every)
