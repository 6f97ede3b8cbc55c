"""The part of a member that never waits, and so is the same with and without asyncio."""

import asyncio
import inspect
import os
import threading
from collections.abc import Mapping, Sequence
from typing import Self, Unpack, cast

from tidings._errors import StoppedError, describe, unless_forked
from tidings._native import Object, Task
from tidings._process import logger, process
from tidings._service import Service
from tidings._stream import Stream
from tidings._types import (
    InstanceFields,
    MemberEvent,
    MemberInfo,
    MemberValue,
    Message,
    Missed,
    Query,
    RegisterOptions,
    ServiceOptions,
)

_CHECK_OPTIONS = RegisterOptions.__optional_keys__ - InstanceFields.__optional_keys__

DRAIN_TIMEOUT = 20.0
DISCOVER_TIMEOUT = 10.0


class BaseMember:
    def __init__(
        self,
        *,
        cluster: str | None = None,
        name: str | None = None,
        bind: str | None = None,
        advertise: str | None = None,
        zone: str | None = None,
        tags: Mapping[str, str] | str | None = None,
        join: Sequence[str] | None = None,
        join_policy: str | None = None,
        join_timeout: float | str | None = None,
        failover: Sequence[str] | None = None,
        key: str | None = None,
        key_file: os.PathLike[str] | str | None = None,
        allow_readable_key_file: bool | str | None = None,
        insecure: bool | str | None = None,
        accept_plaintext: str | None = None,
        tls_ca: os.PathLike[str] | str | None = None,
        tls_cert: os.PathLike[str] | str | None = None,
        tls_key: os.PathLike[str] | str | None = None,
        identity: os.PathLike[str] | str | None = None,
        identity_mode: str | None = None,
        identity_operators: Sequence[str] | None = None,
        allow_default_policy: bool | str | None = None,
        data_dir: os.PathLike[str] | str | None = None,
        profile: str | None = None,
        detect_within: float | str | None = None,
        tuning: Mapping[str, str | float] | Sequence[str] | None = None,
        canary_every: float | str | None = None,
        neighbour_connections: bool | str | None = None,
        remote_changes: bool | str | None = None,
        drain_delay: float | str | None = None,
        instance_budget: int | str | None = None,
        record: os.PathLike[str] | str | None = None,
        record_max_bytes: int | str | None = None,
        **others: object,
    ) -> None:
        """Prepares a member, which `start` or a `with` block starts.

        It reads the `TIDINGS_` variables. A setting replaces the variable of its name: `cluster="shop"` stands for
        `TIDINGS_CLUSTER`, and `join=["a:7900", "b:7900"]` for `TIDINGS_JOIN`. A time is a number of seconds, or text
        with a unit. An unknown setting is an error at the start.
        """
        self._settings = {one: value for one, value in locals().items() if one not in ("self", "others")} | others
        self._started: Object | None = None
        self._starting = threading.Lock()
        self._starting_async = asyncio.Lock()

    @property
    def _native(self) -> Object:
        if self._started is None:
            raise StoppedError("the member has not been started; call start(), or use it in a with block")
        return self._started

    def _note_start(self, native: Object) -> None:
        self._started = native
        process().members.add(native)

    def _note_leave(self) -> None:
        process().members.discard(self._native)

    def _begin_register(self, service: str, port: int, options: RegisterOptions, listens_on: str | None = None) -> Task:
        """Registers without the check. A host that the user has stated replaces that of the listener."""
        fields = cast("InstanceFields", {name: value for name, value in options.items() if name not in _CHECK_OPTIONS})
        if (check := options.get("check")) is not None:
            require_function(check)
            fields = starting(fields)
        task: Task = self._native.call("register", service, port, fields, None if "host" in fields else listens_on)
        return task

    def _service(self, service: str | Service) -> Object:
        return (service if isinstance(service, Service) else self.service(service))._native

    @property
    def is_running(self) -> bool:
        """Whether the member has started, and has neither left nor stopped by itself."""
        return self._started is not None and self._started.call("is_running")

    @property
    def name(self) -> str:
        """The name of this member."""
        return str(self._native.call("name"))

    @property
    def address(self) -> str:
        """The address through which other members can join this one."""
        return str(self._native.call("address"))

    def service(self, name: str, **options: Unpack[ServiceOptions]) -> Service:
        """A service to look up, watch and call. It need not be known yet."""
        service = Service(lambda: self._native, name, options)
        with unless_forked():
            if options and self._started:
                # Opening it checks the options.
                self._service(service)
        return service

    def members(self) -> list[MemberInfo]:
        """Every known member, this one too, sorted by name."""
        return list(self._native.call("members"))

    def events(self) -> Stream[MemberEvent]:
        """The changes of members from now on."""
        return Stream(self._native.call("events"))

    def values(self, key: str) -> list[MemberValue]:
        """The values of all members under this key."""
        return list(self._native.call("values", key))

    def values_with_prefix(self, prefix: str) -> list[MemberValue]:
        """The values of all members whose keys begin with this."""
        return list(self._native.call("values_with_prefix", prefix))

    def watch_values(self, prefix: str) -> Stream[list[MemberValue]]:
        """The values whose keys begin with this: at once, and then after each change."""
        return Stream(self._native.call("watch_values", prefix))

    def subscribe(self, topic: str) -> Stream[Message | Missed]:
        """The messages of a topic from now on: each sender's once and in order, or a notice that some are missing."""
        return Stream(self._native.call("subscribe", topic))

    def may_miss_messages(self, topic: str) -> bool:
        """Whether this member is isolated or has stopped, or a publisher is out of reach. Bypass a cache meanwhile."""
        return bool(self._native.call("may_miss_messages", topic))

    def worker_environment(self) -> dict[str, str]:
        """The variables for a child process whose member joins this one, and shares no name, port or file with it."""
        return dict(self._native.call("worker_variables"))


class Answering:
    """Keeps a handler answering until it is closed, or the member stops. It is also a context manager."""

    def __init__(self, queries: Stream[tuple[Query, Object]]) -> None:
        self._queries = queries

    def close(self) -> None:
        """Frees the topic. Queries that have begun are finished."""
        self._queries.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with unless_forked():
            self.close()


def generate_key() -> str:
    """A new cluster key, as text for the setting `key` or for a key file."""
    return str(process().root.call("generate_key"))


def fail_query(reply: Object, topic: str, error: Exception) -> None:
    logger.warning("the handler of %r has failed", topic, exc_info=error)
    reply.call("fail", describe(error))


def require_function(check: object) -> None:
    if not callable(check):
        raise TypeError(f"check must be a function, such as database.ping, not {type(check).__name__}")


def starting(fields: InstanceFields) -> InstanceFields:
    """The fields of an instance that gets no call until its check has passed."""
    return {**fields, "status": "starting"} if fields.get("status", "passing") in ("passing", "warning") else fields


def failure_of_check(result: object) -> str | None:
    if inspect.isawaitable(result):
        return "it has returned something to await; use an AsyncMember"
    return "it has returned False" if result is False else None
