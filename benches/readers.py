"""Clients that wait for changes at an agent, one for each interface. Each ends with the stack that it is given."""

import contextlib
import http.client
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path

from harness import etcd, zookeeper
from harness.agents import HTTP_PORT
from harness.endpoint import Endpoint
from harness.grpc import Channel, encode
from harness.nacos import NacosConnection, payload
from harness.waiting import until

PATIENCE_S = 300
ANSWERS_MAX = 1_000_000
XDS_STREAM = "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources"
XDS_CLUSTERS = "type.googleapis.com/envoy.config.cluster.v3.Cluster"
XDS_ENDPOINTS = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"


class BlockingQuery:
    """Asks again as soon as it has an answer. `on_answer` gets each body."""

    def __init__(
        self, stack: contextlib.ExitStack, at: str, path: str, on_answer: Callable[[bytes], object] = len
    ) -> None:
        self.connection = http.client.HTTPConnection(at, HTTP_PORT, timeout=PATIENCE_S)
        self.path, self.on_answer = path + ("&" if "?" in path else "?"), on_answer
        self.answers = 0
        self.index = "0"
        self.ask()
        assert self.connection.sock is not None
        stack.callback(hang_up, self.connection.sock)
        threading.Thread(target=self.keep_asking, daemon=True).start()

    def ask(self) -> None:
        self.connection.request("GET", f"{self.path}index={self.index}&wait=5m")
        response = self.connection.getresponse()
        self.on_answer(response.read())
        index = response.getheader("x-consul-index") or response.getheader("x-tidings-index")
        if index is None:
            raise OSError(f"{self.path}: status {response.status}")
        self.index = index
        self.answers += 1

    def keep_asking(self) -> None:
        with contextlib.suppress(OSError, http.client.HTTPException):
            for _ in range(ANSWERS_MAX):
                self.ask()
        self.connection.close()


def hang_up(connection: socket.socket) -> None:
    """Also ends a read in another thread."""
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


def event_stream(stack: contextlib.ExitStack, at: str, service: str) -> None:
    connection = stack.enter_context(socket.create_connection((at, HTTP_PORT), PATIENCE_S))
    connection.sendall(f"GET /v2/events?service={service} HTTP/1.1\r\nhost: localhost\r\n\r\n".encode())
    if not connection.recv(4_096).startswith(b"HTTP/1.1 200"):
        raise OSError("the stream of events was refused")


def etcd_watch(stack: contextlib.ExitStack, at: str, service: str) -> None:
    watch = etcd.Watch(Endpoint("reader", at), f"{service}/", 0)
    stack.callback(watch.close)
    watch.next_events()


def xds_stream(stack: contextlib.ExitStack, at: str, service: str, has_all_clusters: bool = False) -> None:
    channel = Channel(Endpoint("reader", at).connect(HTTP_PORT))
    stack.callback(channel.close)
    stream = channel.open(XDS_STREAM)
    requests: list[dict[int, int | str | bytes]] = [{4: XDS_CLUSTERS}, {3: service, 4: XDS_ENDPOINTS}]
    for request in requests if has_all_clusters else requests[1:]:
        channel.send(stream, encode(request))
        nonce = channel.receive(stream)[5][0]
        channel.send(stream, encode(request | {5: nonce}))


def nacos_subscription(stack: contextlib.ExitStack, at: str, service: str) -> None:
    """As Dubbo does, it also listens to the mapping of an interface."""
    connection = NacosConnection(Endpoint("reader", at))
    stack.callback(connection.close)
    listener = {"group": "mapping", "dataId": f"{service}.Api", "tenant": "", "md5": ""}
    requests: dict[str, dict[str, object]] = {
        "SubscribeServiceRequest": {"serviceName": service, "subscribe": True},
        "ConfigBatchListenRequest": {"listen": True, "configListenContexts": [listener]},
    }
    for kind, body in requests.items():
        if b'"success":true' not in connection.call("/Request/request", payload(kind, body))[3][0]:
            raise OSError(f"{kind} was refused")


def zookeeper_watch(stack: contextlib.ExitStack, at: str, service: str) -> None:
    session = zookeeper.Session(timeout_s=40)
    session.connect(Endpoint("reader", at))
    stack.callback(session.disconnect)
    session.children(f"/services/{service}", watch=True)


class Template:
    """`tidings template`, with a line for each instance of one service."""

    def __init__(self, stack: contextlib.ExitStack, program: str, at: str, service: str) -> None:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        source, self.file = folder / "upstream.j2", folder / "upstream.conf"
        source.write_text(f"{{% for i in instances('{service}') %}}server {{{{ i.address }}}};\n{{% endfor %}}")
        command = [program, "template", f"{source}:{self.file}", "--api", f"{at}:{HTTP_PORT}"]
        self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
        stack.callback(self.process.wait)
        stack.callback(self.process.kill)
        until("the template is rendered", self.file.exists, PATIENCE_S)

    def processor_s(self) -> float:
        """With the child processes that have ended, in ticks of 10 ms."""
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return processor_s(self.process.pid) + (int(fields[13]) + int(fields[14])) / 100

    def is_rendering(self) -> bool:
        return any(path.read_text() for path in Path(f"/proc/{self.process.pid}/task").glob("*/children"))


def processor_s(pid: int) -> float:
    """The time of a process, with its ended threads."""
    return time.clock_gettime((~pid << 3) | 2)


def dns_answers(at: str, port: int, service: str, kind: int = 1) -> int:
    name = b"".join(bytes([len(label)]) + label.encode() for label in (service, "service", "consul", ""))
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(PATIENCE_S)
        client.sendto(b"\0\1\0\0\0\1" + bytes(6) + name + kind.to_bytes(2, "big") + b"\0\1", (at, port))
        return int.from_bytes(client.recv(4_096)[6:8], "big")
