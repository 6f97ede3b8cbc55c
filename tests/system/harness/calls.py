"""A service that answers over HTTP, and a caller that finds it anew for each call, at one agent after the other."""

import contextlib
import sys
import threading
from collections.abc import Iterable, Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer

from harness.agents import NO_ANSWER, ask

PAUSE_S = 0.01


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response_only(200)
        self.end_headers()


def serve() -> int:
    """Starts a server on loopback that ends with the script, and returns its port."""
    server = HTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_port


def healthy_ports(agent: int, service: str) -> list[int]:
    """The ports of the healthy instances, as the agent with this HTTP port knows them."""
    instances = ask(agent, f"/v2/services/{service}").body.get("instances", [])
    return [one["record"]["address"]["port"] for one in instances if one["healthy"]]


class Caller:
    """Calls without retries. A lookup with fewer than `instances` healthy ones counts as a failed call too."""

    def __init__(self, service: str, agents: Iterable[int], instances: int) -> None:
        self.service, self.agents, self.instances = service, list(agents), instances
        self.calls = 0
        self.failures: list[str] = []
        self.lock, self.ended = threading.Lock(), threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        while not self.ended.wait(PAUSE_S):
            with self.lock:
                turn, index = divmod(self.calls, len(self.agents))
                self.calls += 1
                try:
                    self.call(self.agents[index], turn)
                except NO_ANSWER as error:
                    self.failures.append(f"call {self.calls} through port {self.agents[index]}: {error!r}")

    def call(self, agent: int, turn: int) -> None:
        ports = sorted(set(healthy_ports(agent, self.service)))
        if len(ports) < self.instances:
            raise ConnectionError(f"only {len(ports)} healthy instances")
        if ask(ports[turn % len(ports)], "/").status != 200:
            raise ConnectionError("another server has answered")

    @contextlib.contextmanager
    def without(self, agent: int) -> Iterator[None]:
        """An agent does not answer its own clients while it restarts."""
        with self.lock:
            self.agents.remove(agent)
        yield
        self.agents.append(agent)

    def finish(self) -> None:
        """Ends the script if a call has failed."""
        has_crashed = not self.thread.is_alive()
        self.ended.set()
        self.thread.join()
        print(f"{len(self.failures)} of {self.calls} calls to {self.service} failed", *self.failures[:10], sep="\n")
        if self.failures or has_crashed or not self.calls:
            sys.exit("FAILED: not all calls were answered")
