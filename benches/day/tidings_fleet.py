"""tidings with its defaults and a key. `web` runs under `tidings run`, and `db` is registered at an agent."""

import signal
from pathlib import Path

from fleet import Fleet
from harness.agents import DNS_PORT, GOSSIP_PORT, HTTP_PORT
from harness.hosts import Network, with_port
from harness.waiting import until
from machine import Machine
from settings import (
    CALL_TIMEOUT_S,
    CALLER_LIFETIME_S,
    CALLS_PER_SECOND,
    CHECK_INTERVAL_S,
    CHECK_TIMEOUT_S,
    CHECK_URL,
    SERVER_PORT,
)

CHECK = f"{CHECK_URL} interval={CHECK_INTERVAL_S}s timeout={CHECK_TIMEOUT_S}s"


class TidingsFleet(Fleet):
    restart_signal = signal.SIGUSR2

    def __init__(self, network: Network, logs: Path, library_caller: Path) -> None:
        # One seed is the harder case: after its restart, it has no join target.
        super().__init__(network, logs, seeds=1)
        self.library_caller = library_caller

    def environment(self, machine: Machine) -> dict[str, str]:
        join = {} if machine in self.seeds else {"TIDINGS_JOIN": with_port(self.seeds[0].ip)}
        return join | {
            "TIDINGS_CLUSTER": "shop",
            "TIDINGS_KEY": self.network.key,
            "TIDINGS_NAME": machine.name,
            "TIDINGS_BIND": with_port("0.0.0.0"),
            "TIDINGS_LOG_LEVEL": "info",
        }

    def start_callers(self) -> None:
        super().start_callers()
        rates = [f"{service}={rate}" for service, rate in CALLS_PER_SECOND.items()]
        command = [str(self.library_caller), str(CALLER_LIFETIME_S), str(CALL_TIMEOUT_S), *rates]
        own_member = {"TIDINGS_NAME": "library", "TIDINGS_BIND": with_port("0.0.0.0", GOSSIP_PORT + 1)}
        self.callers.spawn("library-calls", command, self.environment(self.callers) | own_member)

    def start_agent(self, machine: Machine) -> None:
        command = [self.network.binary, "node", "--data-dir", str(machine.data_dir), "--output", "jsonl"]
        command += ["--http", with_port("127.0.0.1", HTTP_PORT), "--dns", with_port("127.0.0.1", DNS_PORT)]
        if machine is self.db:
            command += ["--service", f"name=db,addr=:{SERVER_PORT},check={CHECK}"]
        machine.spawn("agent", command, self.environment(machine))
        until(f"the agent of {machine.name} is ready", lambda: machine.request("GET", "/readyz") is not None)

    def seeds_by_rank(self) -> list[Machine]:
        return self.seeds

    def boot(self, machine: Machine) -> None:
        self.start_web(machine)

    def start_web(self, machine: Machine) -> None:
        wrapper = [self.network.binary, "run", f"web:{SERVER_PORT}", "--check", CHECK, "--"]
        machine.start_server(*wrapper, env=self.environment(machine))

    def stop_web(self, machine: Machine) -> None:
        machine.end("server", signal.SIGTERM)

    def retire(self, machine: Machine) -> None:
        self.stop_web(machine)

    def upgrade(self, machine: Machine) -> None:
        """`tidings run` can only be replaced together with its server."""
        self.stop_web(machine)
        self.start_web(machine)

    def follow_address(self, machine: Machine) -> None:
        """The member follows by itself."""
