"""A host of the day: its processes, their logs, and its link."""

import os
import signal
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from harness.agents import HTTP_PORT, Process
from harness.hosts import Host, Network, inside
from harness.waiting import until
from settings import SERVER_PORT

EXIT_WITHIN_S = 30


def script(name: str) -> list[str]:
    """The command that runs a script of this directory."""
    return [sys.executable, "-B", str(Path(__file__).with_name(name))]


class Machine(Host):
    """A host with at most one process for each role, such as `agent` or `server`."""

    def __init__(self, network: Network, name: str, ip: str, logs: Path) -> None:
        super().__init__(network, ip)
        self.name = name
        self.logs = logs
        self.data_dir = network.dir / name
        self.pid_file = network.dir / f"{name}.pid"
        self.processes: dict[str, Process] = {}
        network.callback(self.kill_all)

    def spawn(self, role: str, command: list[str], env: Mapping[str, str] | None = None) -> None:
        """Starts a process. Of the benchmark's own variables it gets only PATH, so no proxy and no settings."""
        output = self.logs / f"{self.name}.{role}.out"
        with inside(self.namespace):
            self.processes[role] = Process(command, output.with_suffix(".log"), env, self.network.dir, output)

    def end(self, role: str, how: signal.Signals) -> None:
        self.processes[role].send_signal(how)
        self.wait_for_exit(role)

    def wait_for_exit(self, role: str) -> None:
        self.processes[role].wait(EXIT_WITHIN_S)
        del self.processes[role]

    def kill_all(self) -> None:
        """A wrapper is stopped first, so that it cannot report the end of its server."""
        for process in self.processes.values():
            process.send_signal(signal.SIGSTOP)
        if "server" in self.processes:
            with suppress(FileNotFoundError, ProcessLookupError):
                self.signal_server(signal.SIGKILL)
        for role in list(self.processes):
            self.end(role, signal.SIGKILL)

    def start_server(self, *wrapper: str, env: Mapping[str, str] | None = None) -> None:
        """Starts the server, and waits until it answers."""
        self.pid_file.unlink(missing_ok=True)
        self.spawn("server", [*wrapper, *script("server.py"), str(self.pid_file)], env)
        until(f"the server of {self.name} answers", lambda: self.request("GET", "/", SERVER_PORT) is not None)

    def member(self) -> Process:
        """The process that is a member of the cluster: the agent, or else the wrapper of the server."""
        return self.processes.get("agent") or self.processes["server"]

    def signal_server(self, how: signal.Signals) -> None:
        """Sends a signal to the server itself, and not to its wrapper."""
        os.kill(int(self.pid_file.read_text()), how)

    def request(self, method: str, path: str, port: int = HTTP_PORT) -> str | None:
        return self.http(path, method, port, seconds=10)

    def change_address(self, ip: str) -> None:
        """Packets to the old address get no answer from now on."""
        self.add_address(ip)
        self.shell(f"ip addr del {self.ip}/32 dev eth0")
        self.network.at_router(f"ip route del {self.ip}")
        self.ip = ip
