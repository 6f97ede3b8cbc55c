"""Starts agents and other programs, asks them over HTTP, and ends them.

    with Agent(program, "a", "--cluster", "shop", log=folder / "a.log") as agent:
        agent.wait_until_ready()
        members = ask(HTTP_PORT, "/v2/members").body["members"]

The ports are fixed, so a script first gets a network of its own: see hosts.py.
"""

import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import uuid
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from harness.waiting import until

GOSSIP_PORT, HTTP_PORT, DNS_PORT = 7900, 8500, 8600
NO_ANSWER = (OSError, http.client.HTTPException)
LOG_LINES_SHOWN = 20
# The variable with the folder in which pytest collects the logs of a test.
KEPT_LOGS = "SYSTEM_TEST_LOGS"

# A variable with the value None is not set.
Variables = Mapping[str, str | None]


class Process(subprocess.Popen[bytes]):
    """A program that writes to the file `log`. Its variables are PATH and `env`, so it has no settings of the user.
    An agent gets an empty default data directory.

    `stdout` is another file for its standard output. With `takes_input`, `tell` writes to its standard input.
    Leaving the context kills the program. If an exception is the reason, that also prints the end of its log.
    """

    def __init__(
        self,
        command: Sequence[str | Path],
        log: Path,
        env: Variables | None = None,
        cwd: Path | None = None,
        stdout: Path | None = None,
        takes_input: bool = False,
        **of_popen: Any,
    ) -> None:
        self.log_file = log
        self.state_home = Path(tempfile.gettempdir(), f"tidings-state-{uuid.uuid4().hex}")
        variables = {"PATH": os.environ["PATH"], "XDG_STATE_HOME": str(self.state_home)}
        variables |= {name: value for name, value in (env or {}).items() if value is not None}
        stdin = subprocess.PIPE if takes_input else subprocess.DEVNULL
        with log.open("a") as errors, (stdout or log).open("a") as out:
            super().__init__(command, env=variables, cwd=cwd, stdin=stdin, stdout=out, stderr=errors, **of_popen)
        keep_for_pytest(log)
        keep_for_pytest(stdout or log)

    def __exit__(self, failure: object, *_: object) -> None:
        self.stop(signal.SIGKILL)
        shutil.rmtree(self.state_home, ignore_errors=True)
        if failure:
            print(f"--- {self.log_file.name}", *self.log().splitlines()[-LOG_LINES_SHOWN:], sep="\n", file=sys.stderr)

    def wait_until(self, what: str, is_so: Callable[[], object], seconds: float = 30, every: float = 0.05) -> None:
        """Like `until`, but the program may not answer yet. Raises ChildProcessError as soon as it has ended."""
        until(what, lambda: self.has_ended() or is_so(), seconds, every, despite=NO_ANSWER)
        if self.has_ended():
            raise ChildProcessError(f"the program of {self.log_file.name} has ended with code {self.returncode}")

    def wait_for_line(self, pattern: str, seconds: float = 30) -> str:
        """The first line of the log with this pattern. The program may have ended."""
        search = re.compile(pattern).search
        until(f"{self.log_file.name} has {pattern}", lambda: search(self.log()), seconds)
        return next(filter(search, self.log().splitlines()))

    def tell(self, line: str) -> None:
        assert self.stdin, "the program was started without takes_input"
        self.stdin.write(f"{line}\n".encode())
        self.stdin.flush()

    def has_ended(self) -> bool:
        return self.poll() is not None

    def stop(self, how: signal.Signals, seconds: float = 30) -> None:
        """Sends the signal, and waits for the end."""
        self.send_signal(how)
        self.wait(seconds)

    def pause(self) -> None:
        self.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        self.send_signal(signal.SIGCONT)

    def resident_kib(self) -> int:
        return int(re.findall(r"VmRSS:\s+(\d+)", Path(f"/proc/{self.pid}/status").read_text())[0])

    def log(self) -> str:
        return self.log_file.read_text(errors="replace")


def keep_for_pytest(log: Path) -> None:
    """A hard link outlasts the log's temporary folder, even if this process is killed."""
    if KEPT_LOGS in os.environ and log.is_file():
        # A restarted program has its link already, and a log on another file system is not temporary.
        with contextlib.suppress(OSError):
            os.link(log, Path(os.environ[KEPT_LOGS], f"{log.stem}-{log.stat().st_ino}{log.suffix}"))


def run_ahead() -> None:
    """Lets this process and its children run before all others, as `chrt -f 1` does, if that is allowed."""
    try:
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    except PermissionError:
        print("not allowed to run ahead: other work on this machine can pause the members too", file=sys.stderr)


DEFAULT_CHECK = {"TIDINGS_DEFAULT_CHECK": None}


def node_command(program: str | Path, name: str, *options: str) -> list[str]:
    return [str(program), "node", "--name", name, *options]


class Agent(Process):
    """`tidings node`, by default at GOSSIP_PORT and HTTP_PORT of loopback. With `port=None`, it has no HTTP server.

    Most of the tests' instances are placeholders, so it has no default check unless `env` has DEFAULT_CHECK.
    With `is_observed`, `events` returns what it has printed, and `tell` gives it commands.
    """

    def __init__(
        self,
        program: str | Path,
        name: str,
        *options: str,
        log: Path,
        env: Variables | None = None,
        cwd: Path | None = None,
        host: str = "127.0.0.1",
        port: int | None = HTTP_PORT,
        is_observed: bool = False,
    ) -> None:
        self.name = name
        self.host = host
        self.port = port
        self._output = log.with_name(f"{log.stem}.jsonl") if is_observed else Path(os.devnull)
        self._read_bytes = self._output.stat().st_size if self._output.exists() else 0
        self._events: list[dict[str, Any]] = []
        ports = {"TIDINGS_BIND": f"{host}:{GOSSIP_PORT}", "TIDINGS_HTTP": f"{host}:{port}" if port else None}
        observed = ["--output", "jsonl", "--control", "stdin"] if is_observed else []
        command = node_command(program, name, *observed, *options)
        super().__init__(command, log, ports | {"TIDINGS_DEFAULT_CHECK": "false"} | dict(env or {}), cwd, self._output, is_observed)

    def wait_until_ready(self) -> None:
        self.wait_until(f"the agent of {self.log_file.name} is ready", lambda: self.ask("/readyz").status == 200)

    def ask(self, path: str, method: str = "GET", body: object = None, token: str | None = None) -> Answer:
        assert self.port, f"{self.name} has no HTTP server"
        return ask(self.port, path, method, body, {"X-Consul-Token": token} if token else None, 30, self.host)

    def call(self, path: str, method: str = "GET", body: object = None, token: str | None = None) -> Any:
        """The body of the response. Raises ConnectionError unless the request has succeeded."""
        answer = self.ask(path, method, body, token)
        if answer.status >= 300:
            raise ConnectionError(f"{method} {path} at {self.name}: {answer.status} {answer.text}")
        return answer.body

    def register(self, service: str, name: str, host: str = "127.0.0.1", port: int = 80, **more: object) -> None:
        instance = {"service": service, "id": name, "address": {"host": host, "port": port}, **more}
        self.call("/v2/registrations", "POST", instance)

    def stats(self) -> dict[str, int]:
        return dict(self.call("/v2/stats")["stats"])

    def events(self, *kinds: str) -> list[dict[str, Any]]:
        """All events of these kinds so far."""
        self.new_events()
        return [event for event in self._events if event["event"] in kinds]

    def new_events(self) -> list[dict[str, Any]]:
        """The events that have not been read yet."""
        with self._output.open("rb") as output:
            output.seek(self._read_bytes)
            lines = [line for line in output.read().splitlines(keepends=True) if line.endswith(b"\n")]
        self._read_bytes += sum(map(len, lines))
        events = [json.loads(line) for line in lines]
        self._events += events
        return events


def count_events(agents: Iterable[Agent], *kinds: str) -> int:
    return sum(len(agent.events(*kinds)) for agent in agents)


class Answer(NamedTuple):
    """An HTTP response. The names of headers are in lower case."""

    status: int
    headers: dict[str, str]
    text: str

    @staticmethod
    def read(response: http.client.HTTPResponse) -> Answer:
        headers = {name.lower(): value for name, value in response.getheaders()}
        return Answer(response.status, headers, response.read().decode(errors="replace"))

    @property
    def body(self) -> Any:
        """The text, parsed if it is JSON."""
        try:
            return json.loads(self.text)
        except ValueError:
            return self.text


def ask(
    port: int,
    path: str,
    method: str = "GET",
    body: object = None,
    headers: Mapping[str, str] | None = None,
    seconds: float = 20,
    host: str = "127.0.0.1",
) -> Answer:
    """Sends a request to a port, by default on loopback. Raises one of NO_ANSWER if there is no response."""
    sent = {"Accept": "application/json", "Content-Type": "application/json", **(headers or {})}
    with contextlib.closing(http.client.HTTPConnection(host, port, timeout=seconds)) as connection:
        connection.request(method, path, None if body is None else json.dumps(body), sent)
        return Answer.read(connection.getresponse())
