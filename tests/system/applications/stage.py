"""The hosts of one play, and the programs on them. No host has a route beyond the other hosts."""

import contextlib
import os
import socket
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from harness.agents import Process
from harness.hosts import ROUTER_V4, Host, Network, inside
from tools import turn

ADDRESSES = {"host-a": "10.9.0.1", "host-b": "10.9.0.2", "host-c": "10.9.0.3"}
START_LIMIT_S = 300


class Stage(Network):
    """Providers run on `a`, the consumer on `b`, and the server of an original on `c`. Call `isolate()` first."""

    def __init__(self, logs: Path) -> None:
        super().__init__(os.environ["TIDINGS"])
        self.logs = logs
        self.a, self.b, self.c = (Host(self, ip) for ip in ADDRESSES.values())
        self.set_names({name: [ip] for name, ip in ADDRESSES.items()})
        for host in self.hosts:
            # Without a default route, other addresses fail at once, and so do questions to a name server.
            host.shell(f"ip route del default; ip route add 10.9.0.0/24 via {ROUTER_V4} dev eth0 onlink")

    def home(self, name: str) -> Path:
        """The folder of a program. Clients keep caches and logs there, which another program must not find."""
        return self.logs / name

    def start(
        self,
        host: Host,
        name: str,
        command: Sequence[str | Path],
        is_ready: Callable[[], object],
        env: Mapping[str, str] | None = None,
        is_jvm: bool = False,
        is_registry: bool = False,
    ) -> Process:
        """Starts a program that logs to NAME.log, and waits for `is_ready`, which runs in the network of the host."""
        home = self.home(name)
        home.mkdir(exist_ok=True)
        variables = {"HOME": str(home), "TMPDIR": str(home), **(env or {})}
        if is_jvm:
            variables["JDK_JAVA_OPTIONS"] = f"-Duser.home={home} -Djava.io.tmpdir={home}"
        hostname = next(name for name, ip in ADDRESSES.items() if ip == host.ip)
        words = ["unshare", "--uts", "sh", "-ec", f'hostname {hostname}; exec "$@"', "-"]
        # The start of a JVM takes all cores, while other plays count calls. A registry must not wait for that,
        # because the time without it counts.
        yields = is_jvm and not is_registry
        words += ["nice", "-n", "1"] if yields else []
        with turn("jvm", places=3) if yields else contextlib.nullcontext(), inside(host.namespace):
            process = Process([*words, *map(str, command)], self.logs / f"{name}.log", variables, home)
            self.enter_context(process).wait_until(f"{name} has started", is_ready, START_LIMIT_S)
        restore_priority(process)
        return process


def is_listening(host: Host, port: int) -> bool:
    """Raises OSError if not."""
    with inside(host.namespace):
        socket.create_connection((host.ip, port), 1).close()
    return True


def restore_priority(process: Process) -> None:
    for thread in Path(f"/proc/{process.pid}/task").glob("*"):
        with contextlib.suppress(OSError):
            os.setpriority(os.PRIO_PROCESS, int(thread.name), os.getpriority(os.PRIO_PROCESS, 0))
