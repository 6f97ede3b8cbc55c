"""Agents with all interfaces and a data directory, each on a host of its own.

Clients run on the router or on an agent's loopback. So a partition cuts agents from each other, but not from clients.
"""

import contextlib
import shutil
import signal
import socket
import threading
import time

from clocks import Clocks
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
    def __init__(self, network, is_real_time=False):
        self.network, self.agents, self.clocks = network, [], Clocks(network.dir, is_real_time)
        self.sides, self.rules_lock = set(), threading.Lock()

    def start(self, size=3, options=lambda number: [], clocks_s=None, timeout_s=14, moves_clocks=False):
        """Returns the list of the agents, once they know each other. `clocks_s` has the error of each wall clock.

        Only with `moves_clocks` can a clock skip or be set while its agent runs.
        """
        self.options, self.timeout_s, self.moves_clocks = options, timeout_s, moves_clocks
        for _ in range(size):
            self.add()
        for agent, clock_s in zip(self.agents, clocks_s or [0] * size, strict=True):
            others = [other for other in self.agents if other is not agent]
            agent.seeds = others if agent.number > 1 else []
            agent.set_clock(clock_s)
            agent.start()
            agent.seeds = others
        until("the agents know each other", self.is_whole, despite=(Failed,))
        # No interface tells when the exchanges of the joins have ended.
        time.sleep(1.5)
        return self.agents

    def add(self):
        """A new agent on a new host, whose seeds are all others. It is not started."""
        agent = Node(self, len(self.network.hosts) + 1)
        agent.seeds = list(self.agents)
        self.agents.append(agent)
        return agent

    def is_whole(self):
        names = {agent.name for agent in self.agents}
        return all(agent.is_ready() and agent.reached() == names for agent in self.agents)

    def wait_until_whole(self):
        # A member that was down for long is tried seldom.
        until("all agents reach each other", self.is_whole, 60, 0.3, despite=(Failed,))

    def after(self, agent):
        return self.agents[agent.number % len(self.agents)]

    def cut(self, *side):
        """These agents reach only each other."""
        self.sides.add(side)
        self._write_rules()

    def heal(self, *side):
        self.sides.remove(side)
        self._write_rules()

    @contextlib.contextmanager
    def out_of_touch(self, agent, how):
        """A `cut` or a `pause`."""
        if how == "cut":
            self.cut(agent)
            yield
            self.heal(agent)
        else:
            agent.process.pause()
            yield
            agent.process.resume()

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
            sides = [",".join(agent.ip for agent in side) for side in list(self.sides)]
            ends = [("saddr", "daddr"), ("daddr", "saddr")]
            matches = [f"ip {one} {{{ips}}} ip {other} != {{{ips}}}" for ips in sides for one, other in ends]
            self.network.drop_only(matches)


class Node(Endpoint):
    """An agent over all its restarts. Requests to it come from the router, and those to `loopback` from its host."""

    def __init__(self, cluster, number):
        super().__init__(f"n{number}", f"10.9.0.{number}", timeout_s=cluster.timeout_s)
        self.cluster, self.number, self.seeds, self.has_own_clocks = cluster, number, [], cluster.moves_clocks
        self.host = Host(cluster.network, self.ip)
        self.loopback = Endpoint(self.name, namespace=self.host.namespace, timeout_s=cluster.timeout_s)

    @property
    def process(self):
        return self.host.agent

    @property
    def data_dir(self):
        return self.cluster.network.dir / self.name

    def set_clock(self, error_s):
        self.has_own_clocks |= error_s != 0
        self.cluster.clocks.set_error(self.ip, error_s)

    def launch(self):
        own = ["--bind", with_port(self.ip), "--data-dir", self.name, *self.cluster.options(self.number)]
        seeds = [f"--join={with_port(seed.ip)}" for seed in self.seeds]
        variables = self.cluster.clocks.variables(self.ip) if self.has_own_clocks else {}
        self.host.start(self.name, *OPTIONS, *own, *seeds, env=variables)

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

    def reached(self):
        return {one["member"] for one in self.get("/v2/members")["members"] if one["state"] == "reachable"}
