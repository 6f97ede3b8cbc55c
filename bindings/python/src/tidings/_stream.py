"""Watches, subscriptions and answers."""

from typing import Self

from tidings._errors import unless_forked
from tidings._native import Object
from tidings._waiting import wait, wait_async


class Stream[Item]:
    """Items that come one after the other. Read them with `for` or with `async for`.

    It ends when it is closed, or when the member stops. It is also a context manager, which closes it.
    """

    def __init__(self, native: Object) -> None:
        self._native = native

    def next(self, timeout: float | None = None) -> Item | None:
        """The next item, or `None` at the end. Raises `TimeoutError` after `timeout`, and can be used again then."""
        item: Item | None = wait(self._native.call("next"), timeout)
        return item

    def close(self) -> None:
        """Ends the stream, also for a thread or a task that waits for it."""
        self._native.call("close")

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Item:
        if (item := self.next()) is None:
            raise StopIteration
        return item

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Item:
        item: Item | None = await wait_async(self._native.call("next"))
        if item is None:
            raise StopAsyncIteration
        return item

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with unless_forked():
            self.close()
