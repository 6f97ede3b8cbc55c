"""The controls: Consul, etcd and ZooKeeper, with the nearest equivalent of each event."""

import shutil
import signal
import socket
from pathlib import Path
from urllib.parse import quote

from harness.agents import HTTP_PORT, Process, ask
from harness.endpoint import ZOOKEEPER_PORT, Endpoint
from harness.hosts import Host
from harness.packages import conda_programs
from registries import NoEquivalent, Registry
from stage import Stage
from tools import BUILT, build_go, need

ZOOKEEPER_JAR = Path("/usr/share/java/zookeeper.jar")


class Server(Registry):
    """One server on the host `c`, for all applications. It keeps its data in its working directory."""

    port = 0
    is_jvm = False

    def __init__(self, stage: Stage, api: str) -> None:
        super().__init__(stage, api)
        self._start()

    def command(self) -> list[str | Path]:
        raise NotImplementedError

    def is_ready(self) -> bool:
        """Runs in the network of the server."""
        raise NotImplementedError

    def address(self, host: Host) -> str:
        return f"{self.stage.c.ip}:{self.port}"

    def restart(self, host: Host, keeps_data: bool) -> None:
        if not keeps_data and host is self.stage.b:
            raise NoEquivalent
        self.process.stop(signal.SIGTERM, 60)
        if not keeps_data:
            shutil.rmtree(self.stage.home("server"))
        self._start()

    def _start(self) -> None:
        stage, command = self.stage, self.command()
        self.process = stage.start(stage.c, "server", command, self.is_ready, is_jvm=self.is_jvm, is_registry=True)


class Etcd(Server):
    title, port = "etcd", 2379

    @classmethod
    def install(cls) -> None:
        build_go("etcd-server")

    def command(self) -> list[str | Path]:
        listen, advertise = f"http://0.0.0.0:{self.port}", f"http://{self.stage.c.ip}:{self.port}"
        return [BUILT / "go/etcd-server", "--listen-client-urls", listen, "--advertise-client-urls", advertise]

    def is_ready(self) -> bool:
        return ask(self.port, "/health").status == 200


class ZooKeeper(Server):
    title, port, is_jvm = "ZooKeeper", ZOOKEEPER_PORT, True

    @classmethod
    def install(cls) -> None:
        if not ZOOKEEPER_JAR.exists():
            need("zookeeper-server", "zookeeper")

    def command(self) -> list[str | Path]:
        options = ["-Dzookeeper.admin.enableServer=false", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
        main = "org.apache.zookeeper.server.ZooKeeperServerMain"
        # A tick of 2,000 ms is that of ZooKeeper's sample configuration.
        return ["java", *options, "-cp", ZOOKEEPER_JAR, main, str(self.port), "data", "2000"]

    def is_ready(self) -> bool:
        with socket.create_connection(("127.0.0.1", self.port), 2) as connection:
            connection.sendall(b"srvr")
            return b"Mode: standalone" in connection.makefile("rb").read()


class Consul(Registry):
    """A server on the host `c`, and an agent on each of the other hosts."""

    title = "Consul"

    def __init__(self, stage: Stage, api: str) -> None:
        super().__init__(stage, api)
        self.names = {stage.c: "server", stage.a: "agent-a", stage.b: "agent-b"}
        self.agents: dict[Host, Process] = {}
        for host in self.names:
            self._start(host)

    @classmethod
    def install(cls) -> None:
        consul()

    def address(self, host: Host) -> str:
        return f"127.0.0.1:{HTTP_PORT}"

    def restart(self, host: Host, keeps_data: bool) -> None:
        # An agent that leaves takes its services out. Consul's way to keep them is to come back before it is missed.
        self.agents[host].stop(signal.SIGKILL if keeps_data else signal.SIGTERM, 60)
        if not keeps_data:
            shutil.rmtree(self.stage.home(self.names[host]))
        self._start(host)

    def set_maintenance(self, port: int, is_on: bool) -> None:
        agent = Endpoint("a", namespace=self.stage.a.namespace)
        for name, service in agent.get("/v1/agent/services").items():
            if service["Port"] == port:
                agent.call("PUT", f"/v1/agent/service/maintenance/{quote(name)}?enable={str(is_on).lower()}")

    def _start(self, host: Host) -> None:
        words: list[str | Path] = [consul(), "agent", "-bind", host.ip, "-data-dir", "data"]
        words += ["-hcl", "disable_update_check = true", "-hcl", "performance { raft_multiplier = 1 }"]
        words += ["-server", "-bootstrap"] if host is self.stage.c else ["-retry-join", self.stage.c.ip]
        self.agents[host] = self.stage.start(host, self.names[host], words, has_consul_leader)


def has_consul_leader() -> bool:
    return ask(HTTP_PORT, "/v1/catalog/nodes").status == 200


def consul() -> Path:
    return conda_programs("consul=1.7.3", "etcd=3.4.16") / "consul"
