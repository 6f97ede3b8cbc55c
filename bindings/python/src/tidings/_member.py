"""A member with plain calls."""

import contextlib
import functools
import inspect
from collections.abc import Callable, Mapping, Sequence
from typing import Self, Unpack

from tidings._base_member import (
    DISCOVER_TIMEOUT,
    DRAIN_TIMEOUT,
    Answering,
    BaseMember,
    fail_query,
    failure_of_check,
    require_function,
)
from tidings._errors import describe, unless_forked
from tidings._native import Object
from tidings._process import logger, process
from tidings._runner import LATE_RUNS_MAX, Runner
from tidings._service import Service
from tidings._stream import Stream
from tidings._threads import on_thread
from tidings._types import Answer, Data, Instance, InstanceChanges, Query, RegisterOptions
from tidings._waiting import holding, wait

# The member asks for a run of a check only when the last one is over or late. This is for its thread to say so.
_CHECK_ENDS_WITHIN = 0.05


class Registration:
    """An instance of this member. It stays until it is withdrawn or the member leaves; a `with` block withdraws it."""

    def __init__(self, native: Object) -> None:
        self._native = native
        self.id: str = native.call("id")

    def update(self, **fields: Unpack[InstanceChanges]) -> None:
        """Replaces these fields of the instance."""
        wait(self._native.call("update", fields))

    def set_check(
        self, check: Callable[[], object], *, every: float | None = None, timeout: float | None = None
    ) -> None:
        """Runs a health check on a thread, in place of any earlier one: every second, with a timeout of two.

        The instance is critical while the check raises an exception, returns `False` or takes too long. Up to eight
        late runs hold up no later one.
        """
        require_function(check)
        _refuse_coroutines(check)
        on_thread("check", _run_checks, Stream(self._native.call("set_check", every, timeout)), check)

    def drain(self, timeout: float = DRAIN_TIMEOUT) -> None:
        """Takes this instance out of service, and returns when callers send it no more calls."""
        wait(self._native.call("drain", timeout))

    def withdraw(self) -> None:
        """Removes the instance."""
        wait(self._native.call("withdraw"))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with unless_forked():
            self.withdraw()


class Member(BaseMember):
    """A member of the cluster, with plain calls for any thread. A `with` block starts it, and lets it leave."""

    def start(self) -> Self:
        """Starts the member unless it runs, and returns when it has joined."""
        with holding(self._starting):
            if not self.is_running:
                self._note_start(wait(process().begin_start(self._settings, has_event_loop=False)))
        return self

    def register(self, service: str, port: int, **options: Unpack[RegisterOptions]) -> Registration:
        """Offers an instance of a service to all members. With a `check`, it gets no call until that has passed."""
        instance = Registration(wait(self._begin_register(service, port, options)))
        if (check := options.get("check")) is not None:
            try:
                instance.set_check(check, every=options.get("check_every"), timeout=options.get("check_timeout"))
            except BaseException:
                instance.withdraw()
                raise
        return instance

    def discover(self, service: str | Service, timeout: float = DISCOVER_TIMEOUT) -> list[Instance]:
        """Waits until the service has healthy instances. Raises `NoInstanceError` after the timeout."""
        return list(wait(self._service(service).call("discover", timeout)))

    def set_value(self, key: str, data: Data) -> None:
        """Sets a value of this member, which every member can read."""
        wait(self._native.call("set_value", key, data))

    def remove_value(self, key: str) -> None:
        """Removes a value of this member."""
        wait(self._native.call("remove_value", key))

    def publish(self, topic: str, data: Data) -> None:
        """Sends a message to all subscribers of a topic."""
        wait(self._native.call("publish", topic, data))

    def query(
        self,
        topic: str,
        data: Data = b"",
        *,
        service: str | None = None,
        tags: Mapping[str, str] | None = None,
        members: Sequence[str] | None = None,
        timeout: float | None = None,
    ) -> Stream[Answer]:
        """Asks all members, or those with this service, these tags or these names. Gives one result for each."""
        return Stream(wait(self._native.call("query", topic, data, service, tags, members, timeout)))

    def answer(self, topic: str, handler: Callable[[Query], Data | None]) -> Answering:
        """Answers the queries of a topic on a thread, one at a time. The asker gets the text of an exception.

        Up to eight runs that outlast the timeout of their query hold up no later one.
        """
        _refuse_coroutines(handler)
        queries: Stream[tuple[Query, Object]] = Stream(self._native.call("handle_queries", topic))
        on_thread("handler", _answer_all, queries, handler)
        return Answering(queries)

    def metrics(self) -> str:
        """The metrics of this member, in the text format of Prometheus."""
        return str(wait(self._native.call("metrics")))

    def drain(self, timeout: float = DRAIN_TIMEOUT) -> None:
        """Takes all instances out of service, and returns when callers send no more calls.

        The server must accept calls until then. Afterwards stop it, wait for its open requests, and leave.
        """
        wait(self._native.call("drain", timeout))

    def wait_until_drained(self) -> None:
        """Returns when the member should get no more calls: it was drained, also by an operator, or has stopped."""
        wait(self._native.call("drained"))

    def leave(self) -> None:
        """Tells all members that this one leaves, and stops it. The end of the interpreter does this too."""
        try:
            wait(self._native.call("leave"))
        finally:
            self._note_leave()

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, *_: object) -> None:
        with unless_forked():
            self.leave()


def _refuse_coroutines(function: object) -> None:
    if inspect.iscoroutinefunction(function):
        raise TypeError("a Member cannot run an async function; use an AsyncMember")


def _run_checks(runs: Stream[Object], check: Callable[[], object]) -> None:
    def make(run: Object) -> None:
        try:
            run.call("finish", failure_of_check(check()))
        except Exception as error:  # noqa: BLE001 - the member logs it
            run.call("finish", describe(error))

    with unless_forked(), contextlib.closing(Runner("check")) as runner:
        has_begun = True
        for run in runs:
            was_running, has_begun = has_begun, runner.begin(functools.partial(make, run), _CHECK_ENDS_WITHIN)
            if not has_begun:
                why = f"over {LATE_RUNS_MAX} earlier runs have not ended; give the check its own timeout"
                run.call("finish", why)
                if was_running:
                    logger.warning("the health check has stopped running, and its instance is critical: %s", why)


def _answer_all(queries: Stream[tuple[Query, Object]], handler: Callable[[Query], Data | None]) -> None:
    def answer(query: Query, reply: Object) -> None:
        try:
            reply.call("answer", handler(query))
        except Exception as error:  # noqa: BLE001 - the asker gets it
            fail_query(reply, query.topic, error)

    with unless_forked(), contextlib.closing(Runner("handler")) as runner:
        for query, reply in queries:
            if not runner.begin(functools.partial(answer, query, reply), query.timeout):
                reply.call("fail", f"the handler is still busy with over {LATE_RUNS_MAX} queries that have timed out")
