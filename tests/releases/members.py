"""What the scripts of this folder share: real members of any release in a network namespace."""

import atexit
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

from harness.agents import NO_ANSWER, Agent
from harness.hosts import only_loopback
from harness.packages import TARGET

HERE = Path(__file__).resolve().parent
TODAY = Path(os.environ.get("TIDINGS", TARGET / "debug/tidings")).resolve()

# Programs under test get no settings of the user.
ENVIRONMENT = {"PATH": os.environ["PATH"], "NO_COLOR": "1", "XDG_CONFIG_HOME": "/nonexistent", "HOME": os.devnull}
PATIENCE_S = 30


def isolate() -> None:
    """Starts the script again in a network namespace, because data directories contain ports. Enters an empty folder."""
    only_loopback()
    os.umask(0o077)
    work = tempfile.mkdtemp()
    atexit.register(shutil.rmtree, work, True)
    os.chdir(work)


def run(program: Path, *arguments: str) -> str:
    """Runs a command that must succeed, and returns its output."""
    command = [str(program), *arguments]
    return subprocess.run(command, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True, check=True, timeout=600).stdout


class Member:
    """An agent in the cluster `demo`, with the ports 7900 and 8500 plus its number."""

    def __init__(self, program: Path, number: int, name: str, options: str, http_ip: str = "127.0.0.1") -> None:
        self.program, self.name = program, name
        self.gossip, self.http = f"127.0.0.1:{7900 + number}", f"{http_ip}:{8500 + number}"
        self.log = Path(f"{name}.log")
        self.log.unlink(missing_ok=True)
        words = f"--bind {self.gossip} --output jsonl {options}".split()
        env = {**ENVIRONMENT, "TIDINGS_CLUSTER": "demo"}
        self.process = Agent(program, name, *words, log=self.log, env=env, host=http_ip, port=8500 + number)
        atexit.register(self.process.kill)

    def ready(self) -> Member:
        try:
            self.process.wait_until_ready()
        except ChildProcessError:
            sys.exit(f"FAILED: {self.name} has ended:\n{self.log.read_text()}")
        return self

    def ask(self, method: str, path: str, body: object = None) -> tuple[int, str]:
        """The status and the body of the response. The status is 0 if there is no response."""
        try:
            answer = self.process.ask(path, method, body)
        except NO_ANSWER:
            return 0, ""
        return answer.status, answer.text

    def must(self, method: str, path: str, body: object = None) -> str:
        status, answer = self.ask(method, path, body)
        if not 200 <= status < 300:
            sys.exit(f"FAILED: {method} {path} at {self.name}: {status} {answer}")
        return answer

    def get(self, path: str) -> Any:
        return json.loads(self.must("GET", path))

    def id(self) -> str:
        return str(self.get("/v2/agent")["member"]["member_id"])

    def rotate_key(self) -> None:
        """Gives the whole cluster a new key, and removes the one in use."""
        [old] = [key["id"] for key in self.get("/v2/keys")["keys"]]
        try:
            self.add_new_key()
        except subprocess.CalledProcessError:
            # One new key in 255 has the id of the old one, and the error asks for another key.
            if len(self.get("/v2/keys")["keys"]) > 1:
                raise
            self.add_new_key()
        [new] = [key["id"] for key in self.get("/v2/keys")["keys"] if key["id"] != old]
        run(self.program, "keys", "--api", self.http, "use", str(new))
        run(self.program, "keys", "--api", self.http, "remove", str(old))

    def add_new_key(self) -> None:
        file = Path(f"{time.monotonic_ns()}.key")
        file.write_text(run(self.program, "keygen"))
        run(self.program, "keys", "--api", self.http, "add", "--key-file", str(file))

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(PATIENCE_S)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait(PATIENCE_S)
