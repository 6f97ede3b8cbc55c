"""What the scripts of this folder share: the programs of releases, and real members in a network namespace."""

import atexit
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()
TODAY = Path(os.environ.get("TIDINGS", TARGET / "debug/tidings")).resolve()
FIRST_RELEASE = "948440e"
# The target directory that all releases share.
RELEASES_TARGET = TARGET / "releases/target"

# Programs under test get no settings of the user.
ENVIRONMENT = {"PATH": os.environ["PATH"], "NO_COLOR": "1", "XDG_CONFIG_HOME": "/nonexistent"}
PATIENCE_S = 30


def releases() -> list[str]:
    """The commits of all releases, the oldest first."""
    return [line.split()[0] for line in (HERE / "checksums.txt").read_text().splitlines()]


@contextmanager
def sources_of(commit: str) -> Iterator[Path]:
    """A temporary folder with the files of a commit."""
    with tempfile.TemporaryDirectory() as folder:
        archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=True)
        # -m gives the files the present time, so that cargo does not take another release for this one.
        subprocess.run(["tar", "-xm"], cwd=folder, input=archive.stdout, check=True)
        yield Path(folder)


def programs_of(commit: str, *names: str) -> list[Path]:
    """Builds programs of a release from the history, once. They are all in one folder."""
    programs = [TARGET / "releases" / commit / name for name in names]
    if missing := [program for program in programs if not program.exists()]:
        with sources_of(commit) as sources:
            build = ["cargo", "build", "--locked", "--target-dir", str(RELEASES_TARGET)]
            for program in missing:
                # The simulator is not a default member of the workspace.
                package = ["--package", program.name] if program.name == "tidings-sim" else []
                subprocess.run([*build, *package, f"--bin={program.name}"], cwd=sources, check=True)
        for program in missing:
            program.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(RELEASES_TARGET / "debug" / program.name, program)
    return programs


def program_of(commit: str) -> Path:
    """The `tidings` of a release."""
    return programs_of(commit, "tidings")[0]


def isolate() -> None:
    """Starts the script again in a network namespace, because data directories contain ports. Enters an empty folder."""
    if "RELEASES_ISOLATED" not in os.environ:
        unshare = ["unshare", "-n" if os.geteuid() == 0 else "-rn"]
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, "RELEASES_ISOLATED": "1"})
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("stopped"))
    os.umask(0o077)
    work = tempfile.mkdtemp()
    atexit.register(shutil.rmtree, work, True)
    os.chdir(work)


def run(program: Path, *arguments: str) -> str:
    """Runs a command that must succeed, and returns its output."""
    command = [str(program), *arguments]
    return subprocess.run(command, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True, check=True, timeout=600).stdout


def until(what: str, is_so: Callable[[], object]) -> None:
    """Ends the script if `is_so` does not become true."""
    end = time.monotonic() + PATIENCE_S
    while not is_so():
        if time.monotonic() > end:
            sys.exit(f"FAILED: waited {PATIENCE_S} s until {what}")
        time.sleep(0.02)


class Member:
    """An agent in the cluster `demo`, with the ports 7900 and 8500 plus its number."""

    def __init__(self, program: Path, number: int, name: str, options: str, http_ip: str = "127.0.0.1") -> None:
        self.program, self.name = program, name
        self.gossip, self.http = f"127.0.0.1:{7900 + number}", f"{http_ip}:{8500 + number}"
        self.log = Path(f"{name}.log")
        arguments = f"node --name {name} --bind {self.gossip} --http {self.http} --output jsonl {options}".split()
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [program, *arguments],
                env={**ENVIRONMENT, "TIDINGS_CLUSTER": "demo"},
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=log,
            )
        atexit.register(self.process.kill)

    def ready(self) -> "Member":
        until(f"{self.name} is ready", lambda: self.ask("GET", "/readyz")[0] == 200 or self.process.poll() is not None)
        if self.process.poll() is not None:
            sys.exit(f"FAILED: {self.name} has ended:\n{self.log.read_text()}")
        return self

    def ask(self, method: str, path: str, body: object = None) -> tuple[int, str]:
        """The status and the body of the response. The status is 0 if there is no response."""
        connection = HTTPConnection(self.http, timeout=PATIENCE_S)
        try:
            connection.request(method, path, None if body is None else json.dumps(body), {"Accept": "application/json"})
            response = connection.getresponse()
            return response.status, response.read().decode()
        except OSError:
            return 0, ""
        finally:
            connection.close()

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
            # One new key in 256 has the id of the old one, and the error asks for another key.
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
