"""One machine with only loopback, for agents and programs of other projects. Needs root, unshare and ip."""

import contextlib
import itertools
import os
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from harness.agents import GOSSIP_PORT, HTTP_PORT, Agent, Process
from harness.endpoint import Endpoint
from harness.hosts import isolate, shell
from harness.waiting import until


class Machine(contextlib.ExitStack):
    """Making the first one starts the script again, as `isolate` does. Leaving the context ends all processes."""

    def __init__(self, tidings: str) -> None:
        isolate()
        shell("ip link set lo up")
        super().__init__()
        self.tidings = os.path.abspath(tidings)
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.commands = itertools.count()

    def start(
        self, name: str, *command: str | Path, env: Mapping[str, str] | None = None, takes_input: bool = False
    ) -> Process:
        """Starts a program whose home and working directory are the machine's folder."""
        variables = {"HOME": str(self.folder), **(env or {})}
        log = self.folder / f"{name}.log"
        return self.enter_context(Process(command, log, variables, self.folder, takes_input=takes_input))

    def run(self, *command: str | Path, env: Mapping[str, str] | None = None, seconds: float = 90) -> str:
        """The output of a command that must succeed."""
        program = self.start(f"command-{next(self.commands)}", *command, env=env)
        if program.wait(seconds) != 0:
            raise ChildProcessError(f"{' '.join(map(str, command))} has ended with code {program.returncode}")
        return program.log()

    def launch(self, name: str, *options: str, program: str | None = None, **settings: Any) -> Agent:
        """Starts an agent with these settings of `Agent`, and does not wait for it."""
        log = self.folder / f"{name}.log"
        return self.enter_context(Agent(program or self.tidings, name, *options, log=log, cwd=self.folder, **settings))

    def start_agent(self, number: int, *options: str, program: str | None = None, is_observed: bool = False) -> Agent:
        """Starts an agent with a data directory, and waits until it is ready. All others join the agent 0."""
        name = f"agent-{number}"
        bind = {"TIDINGS_BIND": f"127.0.0.1:{GOSSIP_PORT + number}"}
        join = ["--join", f"127.0.0.1:{GOSSIP_PORT}"] if number else []
        words = ["--cluster", "dev", "--data-dir", name, *join, *options]
        agent = self.launch(name, *words, program=program, env=bind, port=HTTP_PORT + number, is_observed=is_observed)
        agent.wait_until_ready()
        return agent

    def start_cluster(self, *options: str) -> list[Agent]:
        """Starts an agent for each line of options, and waits until all reach each other."""
        agents = [self.start_agent(number, *line.split()) for number, line in enumerate(options)]
        wait_until_whole(agents)
        return agents

    def write_secret(self, name: str, text: str) -> None:
        file = self.folder / name
        file.touch(0o600)
        file.write_text(text)


def wait_until_whole(agents: list[Agent]) -> None:
    def reaches_all(agent: Agent) -> bool:
        return len(agent.call("/v2/members?state=reachable")["members"]) == len(agents)

    until("all agents reach each other", lambda: all(map(reaches_all, agents)))


def agent_at(number: int) -> Endpoint:
    return Endpoint(f"agent-{number}", port_offset=number)
