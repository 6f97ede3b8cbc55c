"""A small client of etcd. The numbers of the fields are those of etcd's rpc.proto."""

import contextlib
from typing import NamedTuple

from harness.agents import HTTP_PORT
from harness.endpoint import Endpoint
from harness.grpc import Channel, Fields, decode, encode


def put(at: Endpoint, key: str, value: str, lease: int = 0) -> None:
    call(at, "KV/Put", encode({1: key, 2: value, 3: lease}))


def delete(at: Endpoint, key: str) -> None:
    call(at, "KV/DeleteRange", encode({1: key}))


def grant(at: Endpoint, ttl_s: int) -> int:
    return int(call(at, "Lease/LeaseGrant", encode({1: ttl_s}))[2][0])


def keep_alive(at: Endpoint, lease: int) -> bool:
    """False if the lease is gone."""
    return 3 in call(at, "Lease/LeaseKeepAlive", encode({1: lease}))


def revoke(at: Endpoint, lease: int) -> None:
    call(at, "Lease/LeaseRevoke", encode({1: lease}))


class Range(NamedTuple):
    keys: dict[str, str]
    revision: int


def read(at: Endpoint, prefix: str) -> Range:
    answer = call(at, "KV/Range", encode({1: prefix, 2: end_of(prefix)}))
    keys = {pair[1][0].decode(): pair[5][0].decode() for pair in map(decode, answer.get(2, []))}
    return Range(keys, decode(answer[1][0])[3][0])


class KeepAliveStream(Channel):
    """Renews over one stream, as the clients for Go and Rust do."""

    def __init__(self, at: Endpoint) -> None:
        super().__init__(at.connect(HTTP_PORT))
        self.stream = self.open("/etcdserverpb.Lease/LeaseKeepAlive")

    def renew(self, lease: int) -> bool:
        self.send(self.stream, encode({1: lease}))
        return 3 in self.receive(self.stream)


class Event(NamedTuple):
    key: str
    # None for a deletion.
    value: str | None
    revision: int


class Watch(Channel):
    def __init__(self, at: Endpoint, prefix: str, first_revision: int) -> None:
        super().__init__(at.connect(HTTP_PORT, seconds=600))
        self.stream = self.open("/etcdserverpb.Watch/Watch")
        self.send(self.stream, encode({1: encode({1: prefix, 2: end_of(prefix), 3: first_revision})}))

    def next_events(self) -> list[Event] | None:
        """None if the watch is cancelled, as after a compaction."""
        response = self.receive(self.stream)
        return None if 4 in response else [event_of(decode(one)) for one in response.get(11, [])]


def event_of(fields: Fields) -> Event:
    pair = decode(fields[2][0])
    return Event(pair[1][0].decode(), None if 1 in fields else pair[5][0].decode(), pair[3][0])


def end_of(prefix: str) -> str:
    return prefix[:-1] + chr(ord(prefix[-1]) + 1)


def call(at: Endpoint, method: str, request: bytes) -> Fields:
    with contextlib.closing(Channel(at.connect(HTTP_PORT))) as channel:
        return channel.call(f"/etcdserverpb.{method}", request)
