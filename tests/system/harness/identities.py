"""Members with identities on loopback. Their ports are fixed, so a script first calls `only_loopback`."""

import contextlib
import os
import subprocess
import tempfile
from pathlib import Path

from harness.agents import GOSSIP_PORT, HTTP_PORT, Agent, ask


class IdentityCluster(contextlib.ExitStack):
    """A folder with the authority `ca`. By default, the files of `service/web` are in the folder of that name."""

    def __init__(self, binary: str) -> None:
        super().__init__()
        self.binary = os.path.abspath(binary)
        self.dir = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.ports: list[int] = []
        self.cli("ca init --cluster shop --dir ca")

    def cli(self, line: str) -> str:
        """Runs a command, which asks the first member."""
        return subprocess.check_output([self.binary, *line.split()], cwd=self.dir, env={}, text=True, timeout=60)

    def issue(self, identity: str, authority: str = "ca", valid_for: str = "1h", out: str = "") -> None:
        self.cli(f"ca issue {identity} --dir {authority} --out {out or identity} --valid-for {valid_for}")

    def start(self, folder: str, options: str = "") -> int:
        """Starts a member, waits until it is ready, and returns its HTTP port."""
        number = len(self.ports)
        name, port = f"m{number}", HTTP_PORT + number
        options += f" --cluster shop --identity {folder} --bind 127.0.0.1:{GOSSIP_PORT + number}"
        options += f" --http 127.0.0.1:{port}" + (f" --join 127.0.0.1:{GOSSIP_PORT}" if number else "")
        agent = self.enter_context(Agent(self.binary, name, *options.split(), log=self.dir / name, cwd=self.dir))
        agent.wait_until(f"{name} is ready", lambda: ask(port, "/readyz").status == 200)
        self.ports.append(port)
        return port
