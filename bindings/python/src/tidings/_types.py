"""The data that a member gives to its program. The native module makes these by their names."""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, TypedDict

Data = bytes | bytearray | memoryview | str
"""Text is sent as UTF-8."""

Status = Literal["starting", "passing", "warning", "critical", "draining", "maintenance"]
"""An instance gets calls while it is passing or has a warning."""

Outcome = Literal["succeeded", "failed", "turned_away", "refused"] | int
"""How a call ended. With `turned_away` and `refused`, the instance did nothing. A number is an HTTP status."""


class InstanceFields(TypedDict, total=False):
    """What a program can say about its instance. Without `host`, it is at the address of its member."""

    id: str
    host: str
    status: Status
    weight: int
    version: str | None
    tags: Sequence[str]
    meta: Mapping[str, str]
    ports: Mapping[str, int]
    namespace: str | None
    group: str | None
    zone: str | None
    protocol: str | None


Balancer = Literal[
    "ewma", "round_robin", "smooth_weighted", "random", "weighted_random", "least_pending", "rendezvous", "maglev"
]


class ServiceOptions(TypedDict, total=False):
    """What a caller can choose. `version` is a requirement such as `">=1.4, <3"`, and an instance needs all `tags`."""

    namespace: str | None
    group: str | None
    version: str | None
    tags: Sequence[str]
    meta: Mapping[str, str]
    prefer_own_zone: bool
    balancer: Balancer | None
    slow_start: float | None
    deadline: float | None
    attempt_timeout: float | None
    retries: int | None
    only_owner: bool


class RegisterOptions(InstanceFields, total=False):
    """All that a registration takes. With a `check`, the instance gets no call until that has passed."""

    check: Callable[[], object] | None
    check_every: float | None
    check_timeout: float | None


class InstanceChanges(InstanceFields, total=False):
    port: int


@dataclass(frozen=True)
class Instance:
    """An instance of a service. `address` is `host:port`, as a URL needs it, and `member` is its member's name."""

    service: str
    id: str
    address: str
    host: str
    port: int
    member: str
    status: Status
    weight: int
    version: str | None
    tags: Sequence[str]
    meta: Mapping[str, str]
    ports: Mapping[str, int]
    namespace: str | None
    group: str | None
    zone: str | None
    protocol: str | None

    def __hash__(self) -> int:
        return hash((self.member, self.id))


@dataclass(frozen=True)
class MemberInfo:
    """A member of the cluster, as this one knows it."""

    name: str
    id: str
    address: str
    state: Literal["reachable", "suspect", "unreachable", "down", "left"]
    zone: str | None
    tags: Mapping[str, str]

    def __hash__(self) -> int:
        return hash(self.id)


@dataclass(frozen=True)
class MemberEvent:
    """A change of the cluster. After `missed`, which a slow reader gets, read `members()` again."""

    kind: Literal["up", "changed", "down", "left", "forgotten", "partition_suspected", "partition_over", "missed"]
    member: MemberInfo | None


@dataclass(frozen=True)
class Sender:
    """The member that has sent a message or a query. It has an identity only if that was proved."""

    name: str
    id: str
    identity: str | None


@dataclass(frozen=True)
class _WithData:
    data: bytes

    @property
    def text(self) -> str:
        """The data as UTF-8. Raises `UnicodeDecodeError` for other bytes."""
        return self.data.decode()

    def json(self) -> Any:
        """The data as JSON. Raises `ValueError` for other bytes."""
        return json.loads(self.data)


@dataclass(frozen=True)
class Replicas:
    """The workers that keep a key. Read from the holders, and write to the receivers too."""

    holders: list[Instance]
    """The workers that hold the key and answer, in an order that all callers share."""
    receivers: list[Instance]
    """The workers that will hold the key after a handover."""
    away: int
    """How many further holders or receivers are silent, and keep their place during the grace."""


@dataclass(frozen=True)
class MemberValue(_WithData):
    """A value of a member. That of an unreachable member stays until it is down, so look at `member.state`."""

    member: MemberInfo
    key: str


@dataclass(frozen=True)
class Message(_WithData):
    """A message of a topic."""

    kind: Literal["message"]
    sender: Sender
    topic: str


@dataclass(frozen=True)
class Missed:
    """A notice that messages may be missing at this place. A cache answers it by emptying itself."""

    kind: Literal["missed"]
    sender: Sender | None
    reason: Literal["expired", "sender_lost", "slow_reader", "policy_changed"]


@dataclass(frozen=True)
class Query(_WithData):
    """A query for a handler. Its sender waits for `timeout` more seconds."""

    sender: Sender
    topic: str
    timeout: float


@dataclass(frozen=True)
class Answer(_WithData):
    """The result of a query at one member. Unless it is `answered`, `data` is empty and `error` says why."""

    member: MemberInfo
    identity: str | None
    result: Literal["answered", "no_handler", "failed", "busy", "forbidden", "unreachable", "timed_out"]
    error: str | None
