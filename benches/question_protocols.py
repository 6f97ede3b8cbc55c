"""The operations of DNS, etcd, xDS, Nacos and ZooKeeper that `questions.py` times. Each returns its answer's size."""

import contextlib
import itertools
import json
import struct
from collections.abc import Callable, Iterator

from agents import DNS_PORT, HTTP_PORT
from harness import zookeeper
from harness.endpoint import Endpoint
from harness.grpc import Channel, Fields, decode, encode
from harness.nacos import NacosConnection, payload
from harness.zookeeper import number, text
from readers import XDS_CLUSTERS, XDS_ENDPOINTS, XDS_STREAM, dns_answers

# The name of a row is the protocol, the operation, and perhaps a remark.
Rows = Iterator[tuple[str, Callable[[], int]]]

ALL_KEYS = encode({1: b"\0", 2: b"\0"})
LEASE = 4_711
CONTAINER = 4
SERIALS = itertools.count()
DNS_RECORD_BYTES = 16


def size_of(fields: Fields) -> int:
    return sum(len(value) for values in fields.values() for value in values if isinstance(value, bytes))


def grpc(at: Endpoint, path: str, request: bytes, is_stream: bool = False) -> int:
    with contextlib.closing(Channel(at.connect(HTTP_PORT))) as channel:
        stream = channel.open(path)
        channel.send(stream, request, is_last=not is_stream)
        return size_of(channel.receive(stream))


def row[*Arguments](name: str, ask: Callable[[*Arguments], int], *given: *Arguments) -> tuple[str, Callable[[], int]]:
    return name, lambda: ask(*given)


def dns_rows(at: Endpoint) -> Rows:
    def ask(kind: int) -> int:
        return DNS_RECORD_BYTES * dns_answers(at.ip, DNS_PORT, "service-0", kind)

    yield row("DNS A", ask, 1)
    yield row("DNS SRV", ask, 33)


def etcd_rows(at: Endpoint) -> Rows:
    service = encode({1: "service-0/", 2: "service-00"})
    requests = {
        "Lease/LeaseGrant": encode({1: 60, 2: LEASE}),
        "KV/Put": encode({1: "etcd/1", 2: "10.0.0.1:80", 3: LEASE}),
        "KV/Range of a key": encode({1: "etcd/1"}),
        "KV/Range of a service": service,
        "KV/Range of all keys": ALL_KEYS,
        "KV/Txn": encode({2: encode({1: encode({1: "etcd/1"})})}),
        "Watch/Watch": encode({1: service}),
        "Lease/LeaseKeepAlive": encode({1: LEASE}),
        "Lease/LeaseTimeToLive": encode({1: LEASE}),
        "Lease/LeaseLeases": b"",
        "KV/DeleteRange": encode({1: "etcd/1"}),
        "Lease/LeaseRevoke": encode({1: LEASE}),
        "Auth/Authenticate": b"",
        "Maintenance/Status": b"",
        "Maintenance/Alarm": b"",
        "Cluster/MemberList": b"",
    }
    for name, request in requests.items():
        yield row(f"etcd {name}", grpc, at, f"/etcdserverpb.{name.split()[0]}", request, name.startswith("Watch"))


def xds_rows(at: Endpoint) -> Rows:
    whole, delta = XDS_STREAM, XDS_STREAM.replace("/Stream", "/Delta")
    requests = {
        "StreamAggregatedResources of a service": (whole, encode({3: "service-0", 4: XDS_ENDPOINTS})),
        "StreamAggregatedResources of all clusters": (whole, encode({4: XDS_CLUSTERS})),
        "DeltaAggregatedResources": (delta, encode({3: "service-0", 2: XDS_ENDPOINTS})),
    }
    for name, (path, request) in requests.items():
        yield row(f"xDS {name}", grpc, at, path, request, True)


def nacos_rows(at: Endpoint) -> Rows:
    def ask(kind: str, body: dict[str, object]) -> int:
        answer = decode(connection.call("/Request/request", payload(kind, body))[3][0])[2][0]
        if kind not in refused and not json.loads(answer)["success"]:
            raise OSError(answer[:200])
        return len(answer)

    instance = {"ip": "10.0.0.1", "port": 80, "weight": 1.0, "ephemeral": True}
    persistent: dict[str, object] = {"serviceName": "kept", "instance": instance | {"ephemeral": False}}
    mapping: dict[str, object] = {"group": "mapping", "dataId": "shop.Api", "tenant": ""}
    # Nobody has published this mapping yet, and no client may remove one.
    refused = {"ConfigQueryRequest", "ConfigRemoveRequest"}
    requests: dict[str, dict[str, object]] = {
        "ServerCheckRequest": {},
        "HealthCheckRequest": {},
        "ServiceListRequest": {"pageNo": 1, "pageSize": 100_000},
        "ServiceQueryRequest": {"serviceName": "service-0"},
        "InstanceRequest": {"type": "registerInstance", "serviceName": "grpc", "instance": instance},
        "BatchInstanceRequest": {"type": "batchRegisterInstance", "serviceName": "grpc", "instances": [instance]},
        "PersistentInstanceRequest": persistent | {"type": "registerInstance"},
        "PersistentInstanceRequest to remove": persistent | {"type": "deregisterInstance"},
        "ConfigQueryRequest": mapping,
        "ConfigPublishRequest": mapping | {"content": "grpc"},
        "ConfigBatchListenRequest": {"listen": True, "configListenContexts": [mapping | {"md5": ""}]},
        "ConfigRemoveRequest": mapping,
        "SubscribeServiceRequest": {"serviceName": "service-0", "subscribe": True},
    }
    with contextlib.closing(NacosConnection(at)) as connection:
        for name, body in requests.items():
            yield row(f"Nacos {name}", ask, name.split()[0], body)


def zookeeper_rows(at: Endpoint) -> Rows:
    def ask(call: str, body: bytes) -> int:
        return len(session._ask(int(call), body).getvalue())

    acl = number(1) + number(zookeeper.ALL_PERMISSIONS) + text("world") + text("anyone")
    entry = text(json.dumps({"name": "zk", "id": "a", "address": "10.0.0.1", "port": 80}))
    service, node = text("/services/service-0"), text("/services/zk/a")
    requests = {
        "11 ping": b"",
        "100 auth": number(0) + text("digest") + text("any:thing"),
        "1 create": node + entry + acl + number(zookeeper.EPHEMERAL),
        "15 create2": text("/services/zk/b") + entry + acl + number(zookeeper.EPHEMERAL),
        "19 createContainer": text(f"/services/empty-{next(SERIALS)}") + text("") + acl + number(CONTAINER),
        "3 exists": node + b"\1",
        "4 getData": node + b"\0",
        "6 getACL": node,
        "5 setData": node + entry + number(-1),
        "8 getChildren": service + b"\0",
        "8 getChildren of the root": text("/services") + b"\0",
        "12 getChildren2": service + b"\1",
        "17 checkWatches": service + number(3),
        "18 removeWatches": service + number(3),
        "101 setWatches": struct.pack(">qiii", 0, 0, 0, 0),
        "105 setWatches2": struct.pack(">qiiiii", 0, 0, 0, 0, 0, 0),
        "106 addWatch": service + number(0),
        "2 delete": text("/services/zk/b") + number(-1),
        "-11 close": b"",
    }
    session = zookeeper.Session(timeout_s=40)
    session.connect(at)
    for name, body in requests.items():
        yield row(f"ZooKeeper {name}", ask, name.split()[0], body)
    session.abandon()


PROTOCOLS = [dns_rows, etcd_rows, xds_rows, nacos_rows, zookeeper_rows]
