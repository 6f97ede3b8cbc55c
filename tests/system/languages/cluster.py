"""Runs the same service in Rust, Python and Node.js, with a key and no agent.

Each registers an HTTP server under the name of its language, and is a copy of a cache. It reads these commands:

    call PER_SECOND       calls the three services in turn, with GET and POST; reports `answered` or `lost` for each
    stop                  ends the calls, and reports `stopped`
    block SECONDS         holds up its event loop
    invalidate COUNT      publishes so many messages
    loads                 reports how many members have the value `load`
    ask                   reports `seen` with the number of messages that each member has got
    owners SERVICE COUNT  reports the owners of so many keys

It also reports `got ID` for each call that it serves, and `sees SERVICE COUNT` at each change of a service.
"""

import base64
import hashlib
import os
import selectors
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from harness.agents import Process
from harness.packages import ROOT
from harness.waiting import until

LANGUAGES = ["rust", "python", "node"]
TIMEOUT_S = 60


def commands_of(rust_service: str, python: str, root: Path = ROOT) -> dict[str, list[str]]:
    """The command of each language's service, with the sources in `root`."""
    folder = root / "tests/system/languages"
    return {
        "rust": [rust_service],
        "python": [python, str(folder / "service.py")],
        "node": ["node", str(folder / "service.mjs")],
    }


class Cluster:
    """The processes end with `owner`, and have their logs in `folder`."""

    def __init__(self, owner: ExitStack, folder: Path, commands: dict[str, list[str]]) -> None:
        self.owner = owner
        self.folder = folder
        self.commands = commands
        key = os.urandom(32)
        self.key = "tdk1_" + base64.urlsafe_b64encode(key + hashlib.sha256(key).digest()[:4]).decode()
        self.processes: dict[str, Process] = {}
        self.addresses: dict[str, str] = {}
        self.selector = selectors.DefaultSelector()
        self.unread: dict[str, bytes] = {}
        # The time at which each report came, its member, and its words.
        self.reports: list[tuple[float, str, list[str]]] = []
        self.sees: dict[tuple[str, str], int] = {}

    def start(self, language: str) -> str:
        """Starts a member at an address of its own, and returns its name."""
        number = len(self.processes) + 1
        name, address = f"{language}-{number}", f"127.0.1.{number}"
        settings = {"NAME": name, "BIND": f"{address}:7900", "JOIN": "127.0.1.1:7900", "KEY": self.key}
        self.launch(name, language, settings)
        self.addresses[name] = address
        return name

    def launch(self, name: str, language: str, settings: dict[str, str]) -> None:
        """The names of the settings lack their prefix `TIDINGS_`."""
        environment = {f"TIDINGS_{key}": value for key, value in settings.items()}
        # A pipe tells when each report came.
        reports = self.folder / f"{name}.reports"
        os.mkfifo(reports)
        self.selector.register(os.open(reports, os.O_RDONLY | os.O_NONBLOCK), selectors.EVENT_READ, name)
        log = self.folder / f"{name}.log"
        process = Process(self.commands[language], log, environment, stdout=reports, takes_input=True)
        self.processes[name] = self.owner.enter_context(process)
        self.unread[name] = b""
        self.until(f"{name} runs", lambda: (name, language) in self.sees or process.poll() is not None)
        assert process.poll() is None, f"{name} has ended"

    def tell(self, name: str, command: str) -> None:
        self.processes[name].tell(command)

    def ask(self, name: str, command: str, word: str) -> list[str]:
        """Gives a command, and returns the rest of the report that begins with `word`."""
        before = len(self.reports)
        self.tell(name, command)

        def answers() -> list[list[str]]:
            return [words[1:] for _, who, words in self.reports[before:] if (who, words[0]) == (name, word)]

        self.until(f"{name} answers {command}", answers)
        return answers()[0]

    def until_seen(self, observers: list[str], service: str, count: int) -> None:
        self.until(f"{service} has {count}", lambda: all(self.sees.get((one, service)) == count for one in observers))

    def until(self, what: str, is_so: Callable[[], object]) -> None:
        def holds_after_reading() -> object:
            self.read(0.05)
            return is_so()

        until(what, holds_after_reading, TIMEOUT_S, every=0)

    def read(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            for key, _ in self.selector.select(left):
                if not (data := os.read(key.fd, 65536)):
                    self.selector.unregister(key.fileobj)
                *lines, self.unread[key.data] = (self.unread[key.data] + data).split(b"\n")
                for words in (line.decode().split() for line in lines):
                    self.reports.append((time.monotonic(), key.data, words))
                    if words[0] == "sees":
                        self.sees[key.data, words[1]] = int(words[2])
