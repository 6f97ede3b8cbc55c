"""One machine with only loopback, for agents and programs of other projects. Needs root, unshare and ip."""

import contextlib
import itertools
import os
import tempfile
from collections.abc import Mapping
from pathlib import Path

from harness.agents import GOSSIP_PORT, HTTP_PORT, Agent, Process, ask
from harness.endpoint import Endpoint
from harness.hosts import isolate, shell


class Machine(contextlib.ExitStack):
    """Making the first one starts the script again, as `isolate` does. Leaving the context ends all processes."""

    def __init__(self, tidings: str) -> None:
        isolate()
        shell("ip link set lo up")
        super().__init__()
        self.tidings = os.path.abspath(tidings)
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.commands = itertools.count()

    def start(self, name: str, *command: str, env: Mapping[str, str] | None = None) -> Process:
        """Starts a program whose home and working directory are the machine's folder."""
        variables = {"HOME": str(self.folder), **(env or {})}
        return self.enter_context(Process(command, self.folder / f"{name}.log", variables, self.folder))

    def run(self, *command: str, env: Mapping[str, str] | None = None, seconds: float = 90) -> str:
        """The output of a command that must succeed."""
        program = self.start(f"command-{next(self.commands)}", *command, env=env)
        if program.wait(seconds) != 0:
            raise ChildProcessError(f"{' '.join(command)} has ended with code {program.returncode}")
        return program.log()

    def start_agent(self, number: int, *options: str, program: str | None = None) -> Agent:
        """Starts an agent with a data directory, and waits until it is ready. All others join the agent 0."""
        name, http = f"agent-{number}", HTTP_PORT + number
        ports = {"TIDINGS_BIND": f"127.0.0.1:{GOSSIP_PORT + number}", "TIDINGS_HTTP": f"127.0.0.1:{http}"}
        join = ["--join", f"127.0.0.1:{GOSSIP_PORT}"] if number else []
        words = ["--cluster", "dev", "--data-dir", name, *join, *options]
        log = self.folder / f"{name}.log"
        agent = self.enter_context(Agent(program or self.tidings, name, *words, log=log, env=ports, cwd=self.folder))
        agent.wait_until(f"{name} is ready", lambda: ask(http, "/readyz").status == 200)
        return agent


def agent_at(number: int) -> Endpoint:
    return Endpoint(f"agent-{number}", port_offset=number)
