"""Agents with all interfaces and a data directory, each on a host of its own.

Clients run on the router or on an agent's loopback. So a partition cuts agents from each other, but not from clients.
"""

import glob
import shutil
import signal
import socket
import threading
import time

from harness.agents import HTTP_PORT
from harness.endpoint import NACOS_PORT, ZOOKEEPER_PORT, Endpoint, Failed
from harness.hosts import ROUTER_V4, Host, with_port
from harness.waiting import until

OPTIONS = [
    *("--output", "jsonl", "--log-level", "info", "--join-policy", "warn", "--insecure", "--etcd", "--eureka"),
    *("--http", f"0.0.0.0:{HTTP_PORT}", "--zookeeper", f"0.0.0.0:{ZOOKEEPER_PORT}", "--nacos", f"0.0.0.0:{NACOS_PORT}"),
    *("--map-prefix", "/all/ format=address", "--map-prefix", "/services/ format=address"),
]


class Cluster:
    def __init__(self, network):
        self.network, self.agents = network, []
        self.isolated, self.rules_lock = set(), threading.Lock()

    def start(self, size=3, options=lambda number: [], clocks_s=None, timeout_s=14):
        """Returns the agents once they know each other. `clocks_s` has the error of each wall clock."""
        self.agents = [Node(self.network, n, options(n), timeout_s) for n in range(1, size + 1)]
        for agent, clock_s in zip(self.agents, clocks_s or [0] * size, strict=True):
            others = [other for other in self.agents if other is not agent]
            agent.clock_s, agent.seeds = clock_s, others if agent.number > 1 else []
            agent.start()
            agent.seeds = others
        until("the agents know each other", self.is_whole, despite=(Failed,))
        # No interface tells when the exchanges of the joins have ended.
        time.sleep(1.5)
        return self.agents

    def is_whole(self):
        return all(
            agent.is_ready() and agent.member_states() == ["reachable"] * len(self.agents) for agent in self.agents
        )

    def after(self, agent):
        return self.agents[agent.number % len(self.agents)]

    def cut(self, agent):
        self.isolated.add(agent.ip)
        self._write_rules()

    def heal(self, agent):
        self.isolated.remove(agent.ip)
        self._write_rules()

    def listen(self, port):
        """An address that passes the TCP checks of Nacos' persistent instances. They all fit into the backlog."""
        self.network.enter_context(socket.create_server((ROUTER_V4, port), backlog=4096))
        return f"{ROUTER_V4}:{port}"

    def save_logs(self, folder):
        folder.mkdir(parents=True, exist_ok=True)
        for log in self.network.dir.glob("*.log"):
            shutil.copy(log, folder)

    def _write_rules(self):
        with self.rules_lock:
            self.network.drop_only([f"ip {end} {ip}" for ip in list(self.isolated) for end in ("saddr", "daddr")])


class Node(Endpoint):
    """An agent over all its restarts. Requests to it come from the router, and those to `loopback` from its host."""

    def __init__(self, network, number, options, timeout_s):
        super().__init__(f"n{number}", f"10.9.0.{number}", timeout_s=timeout_s)
        self.number, self.options, self.seeds, self.clock_s = number, options, [], 0
        self.host = Host(network, self.ip)
        self.loopback = Endpoint(self.name, namespace=self.host.namespace, timeout_s=timeout_s)

    @property
    def process(self):
        return self.host.agent

    def launch(self):
        own = ["--bind", with_port(self.ip), "--data-dir", self.name, *self.options]
        seeds = [f"--join={with_port(seed.ip)}" for seed in self.seeds]
        self.host.start(self.name, *OPTIONS, *own, *seeds, env=wrong_clock(self.clock_s) if self.clock_s else {})

    def start(self):
        self.launch()
        until(f"{self} is ready", self.is_ready, every=0.02, despite=(Failed,))

    def stop(self, how):
        """Sends `kill`, `term` or `usr2`, and returns the exit code."""
        self.process.stop(signal.Signals[f"SIG{how.upper()}"], 45)
        return self.process.returncode

    def is_live(self):
        try:
            return self.ask("GET", "/livez", seconds=2).status == 200
        except Failed:
            return False

    def is_ready(self):
        return self.ask("GET", "/readyz", seconds=2).status == 200 and not self.get("/v2/instances")["stale"]

    def member_states(self):
        return [member["state"] for member in self.get("/v2/members")["members"]]


def wrong_clock(seconds):
    [library, *_] = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    return {"LD_PRELOAD": library, "FAKETIME": f"{seconds:+}", "DONT_FAKE_MONOTONIC": "1"}
