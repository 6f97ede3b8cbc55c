"""What a play does to a registry, and how that is done to tidings."""

import signal
import subprocess

from harness.agents import HTTP_PORT, Process, ask, node_command
from harness.endpoint import NACOS_PORT, ZOOKEEPER_PORT, Endpoint
from harness.hosts import Host, inside
from stage import Stage

PORTS = {"consul": HTTP_PORT, "etcd": HTTP_PORT, "eureka": HTTP_PORT, "nacos": NACOS_PORT, "zookeeper": ZOOKEEPER_PORT}
PORTS["tidings"] = HTTP_PORT


class NoEquivalent(Exception):
    """The registry has nothing like this event."""


class Registry:
    """A registry that runs as soon as it is made. Providers are named by their port on the host `a`."""

    title = ""

    def __init__(self, stage: Stage, api: str) -> None:
        self.stage, self.api = stage, api

    @classmethod
    def install(cls) -> None:
        """Gets the registry's programs. It is called in every run, before the network is closed."""

    def address(self, host: Host) -> str:
        """HOST:PORT, for the applications of this host."""
        raise NotImplementedError

    def restart(self, host: Host, keeps_data: bool) -> None:
        """Restarts what the applications of this host talk to, and waits until it is ready."""
        raise NoEquivalent

    def set_maintenance(self, port: int, is_on: bool) -> None:
        raise NoEquivalent

    def set_weight(self, port: int, weight: int) -> None:
        raise NoEquivalent

    def save_state(self, name: str) -> None:
        """Writes what helps to understand a result beside the logs."""


class Tidings(Registry):
    """An agent on `a` and one on `b`, which serve all APIs on loopback."""

    title = "tidings"

    def __init__(self, stage: Stage, api: str) -> None:
        super().__init__(stage, api)
        self.agents: dict[Host, Process] = {}
        self._start(stage.a, has_data=True)
        self._start(stage.b, has_data=True)

    def address(self, host: Host) -> str:
        return f"127.0.0.1:{PORTS[self.api]}"

    def restart(self, host: Host, keeps_data: bool) -> None:
        self.agents[host].stop(signal.SIGUSR2 if keeps_data else signal.SIGTERM, 60)
        self._start(host, keeps_data)

    def set_maintenance(self, port: int, is_on: bool) -> None:
        self._operate("maint", "on" if is_on else "off", self._listed_address(port))

    def set_weight(self, port: int, weight: int) -> None:
        self._operate("weight", self._listed_address(port), str(weight))

    def save_state(self, name: str) -> None:
        parts = [f"{host.cli('doctor')}\n{host.http('/v2/instances')}\n" for host in self.agents]
        (self.stage.logs / f"{name}.txt").write_text("\n".join(parts))

    def _start(self, host: Host, has_data: bool) -> None:
        name, other = ("a", self.stage.b) if host is self.stage.a else ("b", self.stage.a)
        words = node_command(self.stage.binary, name, "--cluster", "shop", "--bind", f"{host.ip}:7900")
        words += ["--http", f"127.0.0.1:{HTTP_PORT}", "--etcd", "--eureka", "--xds"]
        words += ["--zookeeper", f"127.0.0.1:{ZOOKEEPER_PORT}", "--nacos", f"127.0.0.1:{NACOS_PORT}"]
        words += ["--data-dir", "data"] if has_data else []
        words += ["--join", f"{other.ip}:7900"] if other in self.agents else []
        env = {"TIDINGS_KEY": self.stage.key}
        self.agents[host] = self.stage.start(host, f"agent-{name}", words, is_agent_ready, env)

    def _listed_address(self, port: int) -> str:
        """What an operator reads in `tidings get`. Some frameworks register the name of their host."""
        addresses = [one["record"]["address"] for one in Endpoint("a", namespace=self.stage.a.namespace).instances()]
        return next(f"{one['host']}:{port}" for one in addresses if one["port"] == port)

    def _operate(self, *words: str) -> None:
        with inside(self.stage.a.namespace):
            subprocess.run([self.stage.binary, *words], env={}, stdout=subprocess.DEVNULL, timeout=60, check=True)


def is_agent_ready() -> bool:
    return ask(HTTP_PORT, "/readyz").status == 200
