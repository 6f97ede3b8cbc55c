"""Finds the instances of a service, and picks among them."""

import inspect
from collections.abc import Awaitable, Callable, Sequence
from types import TracebackType
from typing import Self

from tidings import _calls
from tidings._native import Object
from tidings._stream import Stream
from tidings._types import Data, Instance, Outcome, Replicas, ServiceOptions

# In the order in which the native module reads them.
_OPTIONS = tuple(ServiceOptions.__annotations__)


class Pick:
    """An instance that was picked for one call. Report how the call ended, so that failing instances are ejected.

    As a context manager it reports by itself, unless `finish` was called: `succeeded` without an exception, `refused`
    for `ConnectionRefusedError`, and `failed` for other errors.
    """

    __slots__ = ("_native", "address")

    def __init__(self, address: str, native: Object) -> None:
        self.address = address
        """`host:port`, as a URL needs it."""
        self._native = native

    @property
    def instance(self) -> Instance:
        """All that is known of the instance."""
        instance: Instance = self._native.call("instance")
        return instance

    def finish(self, outcome: Outcome) -> None:
        """Reports how the call ended. Only the first report counts."""
        self._native.call("finish", outcome)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _: type[BaseException] | None, error: BaseException | None, __: TracebackType | None) -> None:
        if error is None:
            self.finish("succeeded")
        elif isinstance(error, Exception):
            self.finish(_calls.usual_outcome(error))
        else:
            self._native.call("cancel")


class Service:
    """A service, as one member sees it. Only its calls wait: all else reads the member's memory."""

    def __init__(self, member: Callable[[], Object], name: str, options: ServiceOptions) -> None:
        if unknown := options.keys() - _OPTIONS:
            raise TypeError(f"a service has no option {unknown.pop()!r}; it has {', '.join(_OPTIONS)}")
        self.name = name
        self._member = member
        self._options = options
        self._opened: tuple[Object, Object] | None = None
        self._looked_up: tuple[int | None, Sequence[Instance]] = (None, ())

    @property
    def _native(self) -> Object:
        """It is opened at its first use, so a program can make a service before it starts its member."""
        member = self._member()
        if self._opened is None or self._opened[0] is not member:
            self._opened = (member, member.call("service", self.name, *map(self._options.get, _OPTIONS)))
            self._looked_up = (None, ())
        return self._opened[1]

    def lookup(self) -> Sequence[Instance]:
        """The healthy instances. Raises `NoInstanceError`, with the reason, if there is none."""
        native = self._native
        number, instances = self._looked_up
        if changed := native.call("lookup", number):
            number, instances = self._looked_up = (changed[0], tuple(changed[1]))
        return instances

    def watch(self) -> Stream[list[Instance]]:
        """The healthy instances: at once, and then after each change. The list can be empty."""
        return Stream(self._native.call("watch"))

    def pick(self, key: Data | None = None) -> Pick:
        """Picks an instance for one call. With a key it is that key's owner, unless the owner is ejected."""
        return Pick(*self._native.call("pick", key))

    def owner(self, key: Data) -> Instance:
        """The healthy instance that owns a key, whatever was chosen. All members with the same view agree on it."""
        instance: Instance = self._native.call("owner", key)
        return instance

    def replicas(self, key: Data) -> Replicas:
        """The workers that keep a key, by the options that they publish. The first holder is its `owner`."""
        replicas: Replicas = self._native.call("replicas", key)
        return replicas

    def call[Result](
        self,
        attempt: Callable[[str], Result],
        *,
        idempotent: bool = False,
        key: Data | None = None,
        outcome: Callable[[Result | Exception], Outcome | None] = _calls.usual_outcome,
        discard: Callable[[Result], object] | None = None,
    ) -> Result:
        """Calls `attempt` with the address of an instance, and after a failure with another. Gives its last result.

        Only an `idempotent` call is retried if an instance may have received it. `outcome` judges what an attempt has
        returned or raised: by default as a `Pick` does, and `None` is an error of the caller's own. `discard` closes a
        result that the caller will not get. Raises `TimeoutError` when the service's deadline is over.

        The attempts of a call that is idempotent or has a time limit run on other threads, and one may still run when
        the next begins.
        """
        if inspect.iscoroutinefunction(attempt):
            raise TypeError("call cannot run an async function; use call_async")
        exchange = self._native.call("exchange", idempotent, key)
        return _calls.call(exchange, attempt, outcome, discard, is_idempotent=idempotent, limits=self._options)

    async def call_async[Result](
        self,
        attempt: Callable[[str], Awaitable[Result]],
        *,
        idempotent: bool = False,
        key: Data | None = None,
        outcome: Callable[[Result | Exception], Outcome | None] = _calls.usual_outcome,
        discard: Callable[[Result], object] | None = None,
        uses_anyio: bool = True,
    ) -> Result:
        """Like `call`, for asyncio. An attempt is cancelled before the next begins, and `discard` may be async.

        If the program has imported anyio, a scope of anyio cancels the attempt. `uses_anyio=False` saves the time of
        that, for a client that does not build on anyio.
        """
        exchange = self._native.call("exchange", idempotent, key)
        return await _calls.call_async(exchange, attempt, outcome, discard, uses_anyio=uses_anyio)
