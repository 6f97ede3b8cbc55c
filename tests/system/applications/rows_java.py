"""The applications for Java, and Eureka's server as their control. java/ has the sources."""

from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import quote

from harness.agents import ask
from harness.endpoint import Endpoint
from java.programs import EUREKA_SERVER, LINE_4, LINE_5, Program
from originals import Consul, Server, ZooKeeper
from row import LOST_WITH_THE_DATA, Row
from tools import need, turn

LINES = {4: LINE_4, 5: LINE_5}
DUBBO = {**LINE_4, "dubbo": "3.3.8"}

# Spring's balancer keeps each list for this long.
CACHE_S = 35
# Eureka's client fetches the list, and renews its lease, once in this time. Eureka's server renews its cache as often.
FETCH_S = 30

CALLS_ALL = dict.fromkeys(("maintenance", "kill"), "without `query-passing`, the consumer calls critical instances")


class Eureka(Server):
    title, port, is_jvm = "Eureka", 8761, True

    @classmethod
    def install(cls) -> None:
        build_java(EUREKA_SERVER)

    def command(self) -> list[str | Path]:
        return [*EUREKA_SERVER.command(), f"--server.port={self.port}"]

    def is_ready(self) -> bool:
        return ask(self.port, "/eureka/apps").status == 200

    def set_maintenance(self, port: int, is_on: bool) -> None:
        server = Endpoint("server", namespace=self.stage.c.namespace)
        method, status = ("PUT", "OUT_OF_SERVICE") if is_on else ("DELETE", "UP")
        instance = quote(f"host-a:hello:{port}")
        server.call(method, f"/eureka/apps/HELLO/{instance}/status?value={status}", port=self.port)


# How long Spring Cloud takes with each API. Eureka's server removes an instance only after twice its lease of 90 s.
SPRING: dict[str, dict[str, Any]] = {
    "eureka": {"original": Eureka, "poll_s": FETCH_S + CACHE_S, "hold_s": 100, "limit_s": 300},
    "consul": {
        "original": Consul,
        "poll_s": CACHE_S,
        "hold_s": 40,
        "limit_s": 55,
        "misses": LOST_WITH_THE_DATA | CALLS_ALL,
        "needs_its_agent": True,
    },
    "zookeeper": {"original": ZooKeeper, "poll_s": CACHE_S, "hold_s": 50, "limit_s": 100},
    "nacos": {"poll_s": CACHE_S, "hold_s": 45, "limit_s": 70},
}


def build_java(program: Program) -> None:
    need("javac", "default-jdk-headless")
    need("mvn", "maven")
    with turn("maven"):
        program.build()


def java_row(name: str, api: str, program: Program, *properties: str, **more: Any) -> Row:
    command = partial(program.command, *(f"-D{one}" for one in properties))
    return Row(name, api, partial(build_java, program), command, is_jvm=True, **more)


def spring(line: int, starters: str) -> Program:
    return Program(f"spring{line}-{starters}", "Cloud", f"spring,web,{starters.replace('-', ',')}", LINES[line])


def spring_row(line: int, starters: str, api: str) -> Row:
    program = spring(line, starters)
    return java_row(program.name, api, program, **SPRING[api])


def tuned_row(api: str) -> Row:
    """The settings of the guide for Java. Only Consul's client pays a price for them, so only it has a control."""
    more: dict[str, Any] = {"poll_s": 2, "reads_weights": True}
    if api == "consul":
        more |= {"original": Consul, "misses": LOST_WITH_THE_DATA, "needs_its_agent": True}
    return java_row(f"spring5-{api}-tuned", api, spring(5, api), "spring.profiles.active=tuned", **more)


def gateway_row(line: int, api: str) -> Row:
    program = Program(f"gateway{line}-{api}", "Gateway", f"spring,gateway,{api}", LINES[line])
    return java_row(program.name, api, program, **SPRING[api])


def dubbo_row(api: str, protocol: str, mode: str = "") -> Row:
    """With a mode, providers register only by `instance`, which is by application, or only by `interface`."""
    program = Program(f"dubbo-{api}", "Dubbo", f"spring,dubbo-{api}", DUBBO)
    properties = [f"registry.scheme={api}", f"dubbo.protocol.name={protocol}"]
    properties += [f"dubbo.application.register-mode={mode}"] if mode else []
    more: dict[str, Any] = {"original": ZooKeeper if api == "zookeeper" else None, "reads_weights": True, "limit_s": 75}
    return java_row(f"{program.name}-{mode or protocol}", api, program, *properties, **more)


def nacos_row(version: str, **more: Any) -> Row:
    program = Program(f"nacos-client{version[0]}", "Nacos", "nacos-client", {"nacos": version})
    return java_row(program.name, "nacos", program, reads_weights=True, **more)


# The slow rows come first, so that they wait side by side.
ROWS = [
    *[spring_row(line, starters, "eureka") for line in LINES for starters in ("eureka", "eureka-xml")],
    gateway_row(5, "eureka"),
    gateway_row(4, "consul"),
    *[spring_row(line, api, api) for api in ("consul", "zookeeper") for line in LINES],
    spring_row(4, "alibaba", "nacos"),
    *[tuned_row(api) for api in ("eureka", "consul", "zookeeper")],
    *[dubbo_row(api, protocol) for api in ("zookeeper", "nacos") for protocol in ("dubbo", "tri")],
    *[dubbo_row(api, "dubbo", mode) for api in ("zookeeper", "nacos") for mode in ("instance", "interface")],
    nacos_row("3.3.2"),
    nacos_row("2.5.2"),
    nacos_row("1.4.8", poll_s=1),
]
