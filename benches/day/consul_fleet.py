"""Consul with three servers, a client agent on every other host, and encrypted gossip."""

import json
import shutil
import signal
import time
from pathlib import Path

from fleet import Fleet
from harness.hosts import Network
from harness.waiting import until
from machine import Machine
from settings import CHECK_INTERVAL_S, CHECK_TIMEOUT_S, CHECK_URL, SERVER_PORT

# Consul does not tell when all callers know of a maintenance. They usually do within milliseconds.
DRAIN_S = 1


class ConsulFleet(Fleet):
    restart_signal = signal.SIGTERM

    def __init__(self, network: Network, logs: Path) -> None:
        super().__init__(network, logs, seeds=3)
        self.has_leader = False

    def configuration(self, machine: Machine) -> dict[str, object]:
        common: dict[str, object] = {
            "node_name": f"{machine.name}-at-{machine.ip.replace('.', '-')}",
            "bind_addr": machine.ip,
            "data_dir": str(machine.data_dir),
            "encrypt": self.network.key,
            "retry_join": [seed.ip for seed in self.seeds],
            "disable_update_check": True,
            # Consul's advice for production. The default is five times slower.
            "performance": {"raft_multiplier": 1},
            # By default a client leaves on SIGTERM, and its services would be gone during a restart.
            "leave_on_terminate": False,
        }
        if machine in self.seeds:
            return common | {"server": True, "bootstrap_expect": len(self.seeds)}
        if machine is self.callers:
            return common
        check = {"http": CHECK_URL, "interval": f"{CHECK_INTERVAL_S}s", "timeout": f"{CHECK_TIMEOUT_S}s"}
        # Without this status, a service would be critical from each restart of its agent until the first check.
        check["status"] = "passing"
        name = "db" if machine is self.db else "web"
        return common | {"service": {"name": name, "port": SERVER_PORT, "check": check}}

    def start_seeds(self) -> None:
        super().start_seeds()
        self.wait_for_healthy_servers()
        self.has_leader = True

    def start_agent(self, machine: Machine) -> None:
        file = self.network.dir / f"{machine.name}.json"
        file.write_text(json.dumps(self.configuration(machine)))
        machine.spawn("agent", [self.network.binary, "agent", "-config-file", str(file)])
        # The first servers cannot answer a lookup before all three run.
        path = "/v1/catalog/services" if self.has_leader else "/v1/agent/self"
        until(f"the agent of {machine.name} is ready", lambda: machine.request("GET", path) is not None)
        if self.has_leader and machine in self.seeds:
            self.wait_for_healthy_servers()

    def wait_for_healthy_servers(self) -> None:
        def can_lose_one() -> bool:
            health = self.seeds[0].request("GET", "/v1/operator/autopilot/health")
            return health is not None and json.loads(health)["FailureTolerance"] > 0

        until("all servers of Consul are healthy", can_lose_one, 60)

    def seeds_by_rank(self) -> list[Machine]:
        self.wait_for_healthy_servers()
        leader = self.seeds[0].request("GET", "/v1/status/leader") or ""
        return sorted(self.seeds, key=lambda seed: f"{seed.ip}:" in leader)

    def boot(self, machine: Machine) -> None:
        machine.start_server()
        self.start_agent(machine)

    def start_web(self, machine: Machine) -> None:
        machine.start_server()
        self.order(machine, "/v1/agent/service/maintenance/web?enable=false")

    def stop_web(self, machine: Machine) -> None:
        self.order(machine, "/v1/agent/service/maintenance/web?enable=true")
        time.sleep(DRAIN_S)
        machine.end("server", signal.SIGTERM)

    def retire(self, machine: Machine) -> None:
        self.stop_web(machine)
        self.order(machine, "/v1/agent/leave")
        machine.wait_for_exit("agent")

    def upgrade(self, machine: Machine) -> None:
        self.restart_agent(machine)

    def follow_address(self, machine: Machine) -> None:
        """Starts a new node. Under its old name, the agent would conflict with its old address, and stay out."""
        machine.end("agent", signal.SIGTERM)
        shutil.rmtree(machine.data_dir)
        self.start_agent(machine)

    def order(self, machine: Machine, path: str) -> None:
        if machine.request("PUT", path) is None:
            raise ChildProcessError(f"the agent of {machine.name} has refused {path}")
