"""An agent as its clients reach it, and their requests over HTTP. No request is repeated behind the test's back."""

import contextlib
import json
import socket
from dataclasses import dataclass
from http.client import HTTPConnection
from typing import Any
from urllib.parse import quote, urlencode

from harness.agents import HTTP_PORT, NO_ANSWER, Answer
from harness.hosts import inside

ZOOKEEPER_PORT, NACOS_PORT = 2181, 8848


class Failed(Exception):
    """A request without an acknowledgement. A refusal has a `status`. Without `was_sent`, it cannot have arrived."""

    def __init__(self, why: object, status: int | None = None, was_sent: bool = True) -> None:
        super().__init__(str(why)[:200])
        self.status, self.was_sent = status, was_sent
        self.may_still_arrive = was_sent and isinstance(why, TimeoutError)


@dataclass(eq=False)
class Endpoint:
    """An address of an instance is `HOST:PORT`. Each request raises `Failed` unless it is acknowledged."""

    name: str
    ip: str = "127.0.0.1"
    # Added to each port, for agents that share an address.
    port_offset: int = 0
    # The client's network namespace, if it is not that of its thread.
    namespace: int | None = None
    timeout_s: float = 14

    def __str__(self) -> str:
        return self.name

    def connect(self, port: int, seconds: float | None = None) -> socket.socket:
        with contextlib.nullcontext() if self.namespace is None else inside(self.namespace):
            try:
                connection = socket.create_connection((self.ip, port + self.port_offset), seconds or self.timeout_s)
            except OSError as error:
                raise Failed(error, was_sent=False) from error
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return connection

    def ask(
        self, method: str, path: str, body: object = None, port: int = HTTP_PORT, seconds: float | None = None
    ) -> Answer:
        """The response, whatever its status is."""
        sent = {"Accept": "application/json", "Content-Type": "application/json"}
        with contextlib.closing(HTTPConnection(self.ip, port + self.port_offset)) as connection:
            connection.sock = self.connect(port, seconds)
            try:
                connection.request(method, path, None if body is None else json.dumps(body), sent)
                return Answer.read(connection.getresponse())
            except NO_ANSWER as error:
                raise Failed(error) from error

    def call(self, method: str, path: str, body: object = None, port: int = HTTP_PORT) -> Any:
        answer = self.ask(method, path, body, port)
        if answer.status >= 300:
            raise Failed(f"{answer.status} {answer.text.strip()}", answer.status)
        return answer.body

    def get(self, path: str, port: int = HTTP_PORT) -> Any:
        return self.call("GET", path, port=port)

    def instances(self) -> list[Any]:
        return list(self.get("/v2/instances")["instances"])

    def called(self, service: str) -> list[str]:
        """The addresses that get calls, as Consul's API gives them."""
        return consul_addresses(self.get(f"/v1/health/service/{service}?passing"))

    def operate(self, method: str, instance: str, what: str, body: object = None, member: str = "*") -> None:
        """Sends the request of `tidings maint`, `weight`, `drain` or `deregister`."""
        self.call(method, f"/v2/registrations/{quote(instance, safe='')}{what}?member={member}", body)

    def set_maintenance(self, instance: str, is_on: bool = True, member: str = "*") -> None:
        self.operate("PUT" if is_on else "DELETE", instance, "/maintenance", {} if is_on else None, member)

    def set_weight(self, instance: str, weight: int, member: str = "*") -> None:
        self.operate("PUT", instance, "/weight", {"weight": weight}, member)

    def catalog_register(self, service: str, node: str, address: str) -> None:
        host, port = address.split(":")
        entry = {"ID": service, "Service": service, "Port": int(port)}
        self.call("PUT", "/v1/catalog/register", {"Node": node, "Address": host, "Service": entry})

    def eureka_register(self, app: str, name: str, address: str, ttl_s: int) -> None:
        self.call("POST", f"/eureka/apps/{app}", eureka_registration(app, name, address, ttl_s))

    def eureka_renew(self, instance: str) -> bool:
        """False if the client must register again. The instance is `APP/NAME`."""
        status = self.ask("PUT", f"/eureka/apps/{instance}").status
        if status not in (200, 404):
            raise Failed(status, status)
        return status == 200

    def eureka_override(self, instance: str, is_on: bool = True) -> None:
        method, query = ("PUT", "?value=OUT_OF_SERVICE") if is_on else ("DELETE", "")
        self.call(method, f"/eureka/apps/{instance}/status{query}")

    def nacos(self, method: str, service: str, address: str, path: str = "", **more: object) -> Any:
        host, port = address.split(":")
        values = {name: json.dumps(value) for name, value in more.items()}
        query = urlencode({"serviceName": service, "ip": host, "port": port, **values})
        return self.call(method, f"/nacos/v1/ns/instance{path}?{query}", port=NACOS_PORT)

    def nacos_renew(self, service: str, address: str) -> bool:
        """False if the client must register again."""
        return bool(self.nacos("PUT", service, address, "/beat")["code"] == 10200)


def eureka_registration(app: str, name: str, address: str, ttl_s: int) -> dict[str, object]:
    host, port = address.split(":")
    place = {"hostName": host, "ipAddr": host, "port": {"$": int(port), "@enabled": "true"}}
    return {
        "instance": {"instanceId": name, "app": app, "status": "UP", "leaseInfo": {"durationInSecs": ttl_s}, **place}
    }


def consul_addresses(entries: list[Any]) -> list[str]:
    return sorted(f"{one['Service']['Address'] or one['Node']['Address']}:{one['Service']['Port']}" for one in entries)


def receive(connection: socket.socket, count: int) -> bytes:
    """Exactly `count` bytes."""
    data = b""
    while len(data) < count:
        part = connection.recv(count - len(data))
        if not part:
            raise ConnectionError("the agent has closed the connection")
        data += part
    return data
