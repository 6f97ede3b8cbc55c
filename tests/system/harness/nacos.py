"""A small client of Nacos over gRPC."""

import json

from harness.endpoint import NACOS_PORT, Endpoint, Failed
from harness.grpc import Channel, decode, encode


class NacosConnection(Channel):
    """Its instances last until `close`, if `check_health` is called every few seconds."""

    def __init__(self, at: Endpoint) -> None:
        super().__init__(at.connect(NACOS_PORT + 1000))
        self.stream = self.open("/BiRequestStream/requestBiStream")
        self.send(self.stream, payload("ConnectionSetupRequest", {}))

    def register(self, service: str, address: str, metadata: dict[str, str] | None = None) -> None:
        self._change("registerInstance", service, address, metadata or {})

    def deregister(self, service: str, address: str) -> None:
        self._change("deregisterInstance", service, address, {})

    def check_health(self) -> None:
        self._request("HealthCheckRequest", {})
        if self.has_ended(self.stream):
            raise Failed("the agent has ended the stream")

    def _change(self, operation: str, service: str, address: str, metadata: dict[str, str]) -> None:
        host, port = address.split(":")
        instance = {"ip": host, "port": int(port), "weight": 1.0, "ephemeral": True, "metadata": metadata}
        self._request("InstanceRequest", {"type": operation, "serviceName": service, "instance": instance})

    def _request(self, kind: str, body: dict[str, object]) -> None:
        answer = json.loads(decode(self.call("/Request/request", payload(kind, body))[3][0])[2][0])
        if not answer["success"]:
            raise Failed(f"{answer['errorCode']} {answer['message']}", answer["errorCode"])


def payload(kind: str, body: dict[str, object]) -> bytes:
    return encode({2: encode({3: kind}), 3: encode({2: json.dumps(body)})})
