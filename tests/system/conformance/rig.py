"""Starts tidings and its originals in a network namespace of their own, and compares their answers.

A table is a file NAME_table.py beside this one, which test_tables.py finds by its name:

    def cases(servers: Servers, table: Table) -> None:
        servers.consul(1)
        servers.tidings(1)
        table.compare("an unknown service", lambda base: ask(base + 1, "/v1/health/service/none").body)

    if __name__ == "__main__":
        main(cases, "docs/interfaces/consul.md", {"the name of a case": "why it differs, in the words of that page"})
"""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path

from harness import waiting
from harness.agents import Answer, Process, ask, node_command
from harness.hosts import only_loopback

ROOT = Path(__file__).resolve().parents[3]

# The agent nN has its HTTP port at the base plus N, and its DNS port DNS_OFFSET above that.
CONSUL = 8500
TIDINGS = 8510
DNS_OFFSET = 100
ETCD_PORT = 2379

NOT_YET = (OSError, LookupError, TypeError)


def register(port: int, **service: object) -> Answer:
    """Registers a service through Consul's API."""
    return ask(port, "/v1/agent/service/register", "PUT", service)


def until(condition: Callable[[], object], seconds: float = 30) -> bool:
    """Whether the condition came true in time. A refused connection or a missing field counts as false."""
    with contextlib.suppress(TimeoutError):
        waiting.until("", condition, seconds, despite=NOT_YET)
        return True
    return False


def run(
    *words: str, stdin: str = "", env: Mapping[str, str] | None = None, cwd: Path | None = None
) -> tuple[int, str]:
    """Runs a command with these further variables. Returns its exit code, and all that it printed."""
    done = subprocess.run(
        words,
        input=stdin,
        env={**os.environ, **(env or {})},
        cwd=cwd,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=40,
        check=False,
    )
    return done.returncode, done.stdout.strip()


class Servers(contextlib.ExitStack):
    """The processes of one table, which end with the context. Their files and logs, NAME.log, are in `work`."""

    def __init__(self, program: Path, work: Path) -> None:
        super().__init__()
        self.program = program
        self.work = work

    def start(self, name: str, words: list[str], is_ready: Callable[[], object]) -> Process:
        """Starts a process, and waits until it is ready."""
        process = self.enter_context(Process(words, self.work / f"{name}.log", os.environ, self.work))
        waiting.until(f"{name} has started", is_ready, 60, despite=NOT_YET)
        return process

    def tidings(self, n: int, *more: str) -> Process:
        """Starts the agent nN, which joins n1. Its HTTP port also serves etcd and Eureka."""
        words = node_command(self.program, f"n{n}", "--cluster", "demo", "--bind", f"127.0.0.{n}:7900")
        words += ["--http", f"127.0.0.1:{TIDINGS + n}", "--dns", f"127.0.0.1:{TIDINGS + DNS_OFFSET + n}"]
        words += ["--etcd", "--eureka", *more]
        if n != 1:
            words += ["--join", "127.0.0.1:7900"]
        return self.start(f"tidings{n}", words, lambda: ask(TIDINGS + n, "/readyz").status == 200)

    def consul(self, n: int, **more: object) -> Process:
        """Starts the Consul agent nN. n1 is the server. `more` are further settings."""
        config = {
            "node_name": f"n{n}",
            "bind_addr": f"127.0.0.{n}",
            "data_dir": f"consul{n}",
            "disable_update_check": True,
            "performance": {"raft_multiplier": 1},
            "ports": {"http": CONSUL + n, "dns": CONSUL + DNS_OFFSET + n},
            **({"server": True, "bootstrap": True} if n == 1 else {"retry_join": ["127.0.0.1"]}),
            **more,
        }
        (self.work / f"consul{n}.json").write_text(json.dumps(config))
        words = ["consul", "agent", "-config-file", f"consul{n}.json"]
        # A node has tagged addresses once its agent has synchronised with the server.
        node = f"/v1/catalog/node/n{n}"
        return self.start(f"consul{n}", words, lambda: ask(CONSUL + n, node).body["Node"]["TaggedAddresses"])

    def etcd(self, *more: str) -> Process:
        """Starts etcd at ETCD_PORT."""
        words = ["etcd", "--data-dir", "etcd", *more]
        return self.start("etcd", words, lambda: ask(ETCD_PORT, "/health").body["health"] == "true")


class Table:
    """The results of comparisons. `intended` has the cases that must differ, each with its reason."""

    def __init__(self, intended: Mapping[str, str]) -> None:
        self._intended = intended
        self._is_equal: dict[str, bool] = {}

    def compare(self, name: str, probe: Callable[[int], object]) -> None:
        """Calls `probe` with the base of Consul's ports and with that of tidings, and compares the results."""
        self.record(name, probe(CONSUL), probe(TIDINGS))

    def record(self, name: str, original: object, ours: object) -> None:
        """Compares the answer of the original with that of tidings."""
        if name in self._is_equal:
            sys.exit(f"two cases have the name {name!r}")
        self._is_equal[name] = original == ours
        if original != ours:
            verdict = "intended" if name in self._intended else "DIFFERENT"
            print(f"{verdict}: {name}\n    original {original!s:.400}\n    tidings  {ours!s:.400}")

    def faults(self, page: str) -> list[str]:
        """Unlisted differences, listed ones that have vanished, and reasons that do not stand in the page."""
        manual = " ".join((ROOT / page).read_text().split())
        differing = {name for name, is_equal in self._is_equal.items() if not is_equal}
        faults = [f"differs, and is not listed: {name}" for name in differing - self._intended.keys()]
        faults += [f"is listed, and does not differ: {name}" for name in self._intended.keys() - differing]
        faults += [f"{page} does not say: {why}" for why in set(self._intended.values()) if why not in manual]
        return sorted(faults) if self._is_equal else ["the table has no case"]

    def summary(self) -> str:
        """How many cases are equal."""
        return f"{sum(self._is_equal.values())} of {len(self._is_equal)} equal"


def main(cases: Callable[[Servers, Table], None], page: str, intended: Mapping[str, str]) -> None:
    """Runs a table, and exits with 1 unless exactly the intended cases differ. Each reason must stand in `page`."""
    only_loopback()
    program = Path(os.environ.get("TIDINGS") or ROOT / "target/debug/tidings").resolve()
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith(("TIDINGS", "CONSUL_", "ETCD")):
            del os.environ[name]
    table = Table(intended)
    with tempfile.TemporaryDirectory() as work, Servers(program, Path(work)) as servers:
        cases(servers, table)
    faults = table.faults(page)
    print(*(f"FAILED: {fault}" for fault in faults), table.summary(), sep="\n")
    sys.exit(1 if faults else 0)
