"""A running provider or consumer, and the calls that a consumer reports."""

import re
import time
from typing import NamedTuple

from harness.hosts import Host
from row import Row
from stage import Stage, is_listening

CALL = re.compile(r"^call (\d+) (?:ok (\d+)|failed.*?)\r?\n", re.MULTILINE)
# The level of a line, as the loggers of Java and Go write it.
ERROR = re.compile(r'\b(ERROR|SEVERE)\b|"level":\s*"error"|level=error')


class Call(NamedTuple):
    start_s: float
    # None if the call has failed.
    port: int | None


class Application:
    def __init__(self, stage: Stage, row: Row, host: Host, name: str, *arguments: str, service: str = "") -> None:
        self.name, self.home, self.log = name, stage.home(name), stage.logs / f"{name}.log"
        command = [*row.command(), *arguments]
        env = dict(row.env)
        if row.is_under_run:
            options = f"{service} --cluster shop --bind {host.ip}:0 --join {host.ip}:7900"
            command = [stage.binary, "run", *options.split(), "--", *command]
            env["TIDINGS_KEY"] = stage.key
        self.process = stage.start(host, name, command, self.is_ready, env, row.is_jvm)
        self.ready_s = time.time()

    def is_ready(self) -> bool:
        raise NotImplementedError

    def errors(self) -> list[str]:
        """The errors in its output, and in the log files that its client writes."""
        texts = [file.read_text(errors="replace") for file in (self.log, *self.home.rglob("*.log"))]
        return [line for text in texts for line in text.splitlines() if ERROR.search(line) and line[:5] != "call "]


class Provider(Application):
    """It is ready when its port is open."""

    def __init__(self, stage: Stage, row: Row, registry: str, port: int) -> None:
        self.host, self.port = stage.a, port
        arguments = ["provider", registry, str(port)]
        super().__init__(stage, row, stage.a, f"provider-{port}", *arguments, service=f"hello:{port}")

    def is_ready(self) -> bool:
        return is_listening(self.host, self.port)


class Consumer(Application):
    """It is ready when it has reported a call."""

    def __init__(self, stage: Stage, row: Row, registry: str, host: Host, name: str) -> None:
        self._calls: list[Call] = []
        self._bytes_read = 0
        super().__init__(stage, row, host, name, "consumer", registry)

    def is_ready(self) -> bool:
        return bool(self.calls())

    def calls(self, since_s: float = 0) -> list[Call]:
        """The calls that have begun since this time and have ended, in the order of their starts."""
        with self.log.open("rb") as file:
            file.seek(self._bytes_read)
            data = file.read()
        lines = data[: data.rfind(b"\n") + 1]
        self._bytes_read += len(lines)
        found = CALL.findall(lines.decode(errors="replace"))
        self._calls += [Call(int(ms) / 1000, int(port) if port else None) for ms, port in found]
        return sorted((call for call in self._calls if call.start_s >= since_s), key=lambda call: call.start_s)
