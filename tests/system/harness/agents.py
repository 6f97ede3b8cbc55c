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
import signal
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from harness.waiting import until

GOSSIP_PORT, HTTP_PORT, DNS_PORT = 7900, 8500, 8600
NO_ANSWER = (OSError, http.client.HTTPException)
LOG_LINES_SHOWN = 20


class Process(subprocess.Popen[bytes]):
    """A program that writes to the file `log`. Its variables are PATH and `env`, so it has no settings of the user.

    Leaving the context kills the program. If an exception is the reason, that also prints the end of its log.
    """

    def __init__(
        self,
        command: Sequence[str],
        log: Path,
        env: Mapping[str, str] | None = None,
        cwd: Path | None = None,
        logs_stdout: bool = True,
    ) -> None:
        self.log_file = log
        variables = {"PATH": os.environ["PATH"], **(env or {})}
        with log.open("a") as out:
            stdout = out if logs_stdout else subprocess.DEVNULL
            super().__init__(command, env=variables, cwd=cwd, stdin=subprocess.DEVNULL, stdout=stdout, stderr=out)

    def __exit__(self, failure: object, *_: object) -> None:
        self.stop(signal.SIGKILL)
        if failure:
            print(f"--- {self.log_file.name}", *self.log().splitlines()[-LOG_LINES_SHOWN:], sep="\n", file=sys.stderr)

    def wait_until(self, what: str, is_so: Callable[[], object], seconds: float = 30, every: float = 0.05) -> None:
        """Like `until`, but the program may not answer yet. Raises ChildProcessError as soon as it has ended."""
        until(what, lambda: self.has_ended() or is_so(), seconds, every, despite=NO_ANSWER)
        if self.has_ended():
            raise ChildProcessError(f"the program of {self.log_file.name} has ended with code {self.returncode}")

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

    def log(self) -> str:
        return self.log_file.read_text(errors="replace")


class Agent(Process):
    """`tidings node`, with its HTTP server at HTTP_PORT of loopback. The events that it prints are dropped."""

    def __init__(
        self,
        program: str,
        name: str,
        *options: str,
        log: Path,
        env: Mapping[str, str] | None = None,
        cwd: Path | None = None,
    ) -> None:
        ports = {"TIDINGS_BIND": f"127.0.0.1:{GOSSIP_PORT}", "TIDINGS_HTTP": f"127.0.0.1:{HTTP_PORT}"}
        super().__init__([program, "node", "--name", name, *options], log, ports | dict(env or {}), cwd, logs_stdout=False)

    def wait_until_ready(self) -> None:
        self.wait_until(f"the agent of {self.log_file.name} is ready", lambda: ask(HTTP_PORT, "/readyz").status == 200)


class Answer(NamedTuple):
    """An HTTP response. The names of headers are in lower case."""

    status: int
    headers: dict[str, str]
    text: str

    @staticmethod
    def read(response: http.client.HTTPResponse) -> "Answer":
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
) -> Answer:
    """Sends a request to a port on loopback. Raises one of NO_ANSWER if there is no response."""
    sent = {"Accept": "application/json", "Content-Type": "application/json", **(headers or {})}
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=seconds)) as connection:
        connection.request(method, path, None if body is None else json.dumps(body), sent)
        return Answer.read(connection.getresponse())
