"""What the tables of a migration share: servers that answer calls, and callers that find them in a registry."""

import http.server
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from rig import TIDINGS, Servers, Table, ask, register, run, until

# Gives the ports of the instances of `web` that get calls.
Lookup = Callable[[], list[int]]

# A server in the other registry only, one in tidings only, one in both, and one that comes and goes.
THERE, HERE, BOTH, BRIEF = 9001, 9002, 9003, 9004
ALL = [THERE, HERE, BOTH]

# One registry cannot change together with the other, so a handover may show an instance twice for this many seconds.
MOMENT = 1.0


class Web(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


def start_web_servers() -> None:
    for port in [*ALL, BRIEF]:
        server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Web)
        threading.Thread(target=server.serve_forever, daemon=True).start()


def by_consul_api(port: int, query: str = "?passing") -> Lookup:
    return lambda: sorted(entry["Service"]["Port"] for entry in ask(port, f"/v1/health/service/web{query}").body)


def offer(agent: int, port: int) -> None:
    """Registers a server through Consul's API, with a check that the table reports to."""
    check = {"TTL": "1h", "Status": "passing"}
    assert register(agent, Name="web", ID=f"web-{port}", Address="127.0.0.1", Port=port, Check=check).status == 200


def tell(agent: int, path: str) -> None:
    assert ask(agent, f"/v1/agent/{path}", "PUT").status == 200


@dataclass
class Calls:
    """What a caller has met. Each call follows a lookup of its own."""

    made: int = 0
    failed: int = 0
    # The lists that the caller got, without repetitions.
    lists: list[list[int]] = field(default_factory=list)
    # The longest time for which a port was listed twice, in seconds.
    twice_for: float = 0.0


@contextmanager
def calling(lookup: Lookup) -> Iterator[Calls]:
    """Calls `web` in turns while the block runs, for at most five minutes."""
    calls, is_done = Calls(), threading.Event()

    def call() -> None:
        end, twice_since = time.monotonic() + 300, None
        while time.monotonic() < end and not is_done.wait(0.01):
            calls.made += 1
            try:
                ports = lookup()
                if calls.lists[-1:] != [ports]:
                    calls.lists.append(ports)
                twice_since = (twice_since or time.monotonic()) if len(set(ports)) < len(ports) else None
                calls.twice_for = max(calls.twice_for, time.monotonic() - (twice_since or time.monotonic()))
                calls.failed += ask(ports[calls.made % len(ports)], "/").status != 200
            except (OSError, LookupError, TypeError, ZeroDivisionError):
                calls.failed += 1

    thread = threading.Thread(target=call)
    thread.start()
    try:
        until(lambda: calls.made > 1)
        yield calls
    finally:
        is_done.set()
        thread.join()


@dataclass
class Certificates:
    ca: str
    cert: str
    key: str

    def flags(self, registry: str) -> list[str]:
        return [f"--import-{registry}-{name}={path}" for name, path in vars(self).items()]


class Migration:
    """Three agents: n1 and n2 import and export, and n3 has the instances. `flags` gives those of n1 and n2."""

    def __init__(self, servers: Servers, table: Table, there: Lookup, flags: Callable[[int], list[str]]) -> None:
        self.servers, self.table, self.there, self.flags = servers, table, there, flags
        self.agent = TIDINGS + 3
        self.here = by_consul_api(self.agent)
        self.common_flags: list[str] = []
        self.exporters: dict[int, subprocess.Popen[bytes]] = {}

    def start(self) -> None:
        for n in 1, 2:
            self.exporters[n] = self.servers.tidings(n, *self.common_flags, *self.flags(n))
        self.servers.tidings(3, *self.common_flags)

    def start_exporter(self, n: int) -> None:
        self.exporters[n] = self.servers.tidings(n, *self.common_flags, *self.flags(n), "--join", "127.0.0.3:7900")

    def certificates(self) -> Certificates:
        """Makes an authority, and one certificate for the server and its client. etcd takes no common name there."""
        files = Certificates(*(str(self.servers.work / name) for name in ["ca.crt", "tls.crt", "tls.key"]))
        new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        leaf = ["-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"]
        for more in [
            ["-subj", "/O=authority", "-keyout", "ca.key", "-out", files.ca],
            ["-subj", "/O=test", "-keyout", files.key, "-out", files.cert, "-CA", files.ca, "-CAkey", "ca.key", *leaf],
        ]:
            code, text = run(*new, *more, cwd=self.servers.work)
            assert code == 0, text
        return files

    def expect(self, name: str, lookup: Callable[[], object], wanted: object, seconds: float = 10) -> None:
        """Waits for a result, and prints how long that took."""
        start = time.monotonic()
        self.table.record(name, wanted, wanted if until(lambda: lookup() == wanted, seconds) else lookup())
        print(f"{name}: after {time.monotonic() - start:.2f} s")

    def expect_calls(self, name: str, calls: Calls) -> None:
        """No call has failed, and each list had all servers."""
        print(f"{name}: {calls.failed} of {calls.made} calls failed, listed twice for {calls.twice_for:.2f} s")
        lists = {tuple(sorted(set(ports))) for ports in calls.lists}
        self.table.record(name, (0, {tuple(ALL)}, True), (calls.failed, lists, calls.twice_for < MOMENT))

    def follows_changes(self) -> None:
        """An instance of tidings comes, fails, recovers and ends. Neither side sees anything else."""
        with calling(self.here) as here, calling(self.there) as there:
            for name, change, wanted in [
                ("a new instance", lambda: offer(self.agent, BRIEF), [*ALL, BRIEF]),
                ("a failed check", lambda: tell(self.agent, f"check/fail/service:web-{BRIEF}"), ALL),
                ("a passed check", lambda: tell(self.agent, f"check/pass/service:web-{BRIEF}"), [*ALL, BRIEF]),
                ("an end", lambda: tell(self.agent, f"service/deregister/web-{BRIEF}"), ALL),
            ]:
                change()
                self.expect(f"{name} is exported", self.there, wanted)
                until(lambda wanted=wanted: here.lists[-1] == there.lists[-1] == wanted)
            time.sleep(12)
        for side, calls in [("tidings", here), ("the other registry", there)]:
            self.table.record(f"nothing comes back in {side}", [ALL, [*ALL, BRIEF]] * 2 + [ALL], calls.lists)

    def survives_an_exporter(self, seconds: float) -> None:
        """Each exporter in turn is ended, and started again after its entries would have run out."""
        for n, end in [(1, subprocess.Popen.kill), (2, subprocess.Popen.terminate)]:
            with calling(self.here) as here, calling(self.there) as there:
                end(self.exporters[n])
                self.exporters[n].wait()
                time.sleep(seconds)
                self.start_exporter(n)
                time.sleep(2)
            self.expect_calls(f"tidings while n{n} gets {end.__name__}", here)
            self.expect_calls(f"the other registry while n{n} gets {end.__name__}", there)

    def survives_the_registry(self, stop: Callable[[], None], start_empty: Callable[[], None]) -> None:
        """The other registry is killed, and starts again without its data."""
        with calling(self.here) as here:
            stop()
            self.expect("imports turn stale", self.is_stale, True, 20)
            start_empty()
            self.expect("the export is restored", self.there, [HERE, BOTH], 20)
            self.expect("imports are current again", self.is_stale, False)
            time.sleep(2)
        self.expect_calls("tidings while the other registry is down, and then empty", here)

    def is_stale(self) -> bool:
        return "stale_since" in str(ask(self.agent, "/v2/services/web").body)

    def ends_with_tidings(self, seconds: float) -> None:
        """All exporters are killed. Clients of the other registry keep only its own servers."""
        with calling(self.there) as there:
            for exporter in self.exporters.values():
                exporter.kill()
            self.expect("exported entries get no calls without an exporter", self.there, [THERE, BOTH], seconds)
        self.table.record("no call fails in the other registry without exporters", 0, there.failed)
