"""The real machines of a world, set up as the guides say, with what systemd does for the package's units."""

import contextlib
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path

import server
from harness.agents import Process
from harness.endpoint import Endpoint, Failed
from harness.hosts import ROUTER_V4, Host, inside, with_port
from harness.waiting import until
from model import HOME, OTHER, PORTS, SERVERS

SIGNALS = {"stop": signal.SIGTERM, "kill": signal.SIGKILL, "restart": signal.SIGUSR2}
# The entry of Consul's catalog that each cluster has: a database outside the machines.
DATABASES = {HOME: f"{ROUTER_V4}:5432", OTHER: f"{ROUTER_V4}:5433"}
RESTART_S, COMMAND_S_MAX = 2, 90
CONFIGURATION = """name = "{name}"
cluster = "main"
bind = "0.0.0.0:7900"
join = {seeds}
join_policy = "warn"
key_file = "{key_file}"
http = "127.0.0.1:8500"
dns = "127.0.0.1:8600"
eureka = true
service_dir = "{service_dir}"
"""


class Refused(Exception):
    """A command of the manual has failed."""


def ip_of(machine):
    return f"10.9.0.{machine.number}"


def host_of(unit):
    return f"172.17.{unit.machine.number}.2" if unit.kind == "container" else ip_of(unit.machine)


class Machines:
    """`meanwhile` is called during each wait."""

    def __init__(self, network, model, meanwhile):
        self.network, self.model, self.meanwhile = network, model, meanwhile
        self.hosts = {machine: Host(network, ip_of(machine)) for machine in model.machines}
        self.namespaces, self.processes, self.listeners, self.boot_ids, self.ended_at = {}, {}, {}, {}, {}
        for machine, host in self.hosts.items():
            for unit in machine.units:
                is_container = unit.kind == "container"
                self.namespaces[unit] = host.add_container(host_of(unit)) if is_container else host.namespace
        for cluster, address in DATABASES.items():
            keygen = [network.binary, "keygen", "--output", self.key_file(cluster)]
            subprocess.run(keygen, check=True, capture_output=True)
            self.listen(network.router, int(address.split(":")[1]), f"db-{cluster}")

    def key_file(self, cluster):
        return self.network.dir / f"{cluster}.key"

    def disk(self, machine):
        return self.network.dir / machine.agent.identity

    def seeds(self, machine):
        return [with_port(ip_of(seed)) for seed in self.model.machines_of(machine.cluster)]

    def endpoint(self, unit, timeout_s=5):
        return Endpoint(unit.name, namespace=self.namespaces[unit], timeout_s=timeout_s)

    def listen(self, namespace, port, identity):
        with inside(namespace):
            listener = socket.create_server(("", port))
        threading.Thread(target=server.serve, args=(listener, identity), daemon=True).start()
        return listener

    def apply_power(self):
        off = [machine for machine in self.model.machines if not machine.is_on]
        hosts = {host_of(unit) for machine in off for unit in machine.units}
        self.network.drop_only([f"ip {end} {host}" for host in hosts for end in ("saddr", "daddr")])

    def boot(self, machine):
        self.boot_ids[machine] = uuid.uuid4().hex
        self.apply_power()

    def configure(self, machine):
        """The seeds are the machines that the cluster has now."""
        folder = self.disk(machine) / "tidings"
        services = folder / "services.d"
        services.mkdir(parents=True, exist_ok=True)
        values = {"name": machine.agent.identity, "seeds": self.seeds(machine), "service_dir": services}
        (folder / "new").write_text(CONFIGURATION.format(key_file=self.key_file(machine.cluster), **values))
        for unit in machine.servers:
            if unit.kind == "file":
                table = f'[[service]]\nname = "{unit.service}"\nid = "{unit.identity}"\naddr = ":{PORTS["file"]}"\n'
                (services / "server.toml").write_text(table)
        return (folder / "new").replace(folder / "tidings.toml")

    def start(self, unit):
        if unit.kind in SERVERS:
            self.listeners[unit] = self.listen(self.namespaces[unit], PORTS[unit.kind], unit.identity)
            return
        command, variables = self.command_line(unit)
        disk, log = self.disk(unit.machine), self.network.dir / f"{unit.identity}.log"
        variables |= {"XDG_CONFIG_HOME": str(disk), "XDG_STATE_HOME": str(disk / "state"), "RUST_LOG": "info"}
        with inside(self.namespaces[unit]):
            process = Process(command, log, variables, self.network.dir, takes_input=unit.kind == "embedded")
        self.network.callback(process.stop, signal.SIGKILL)
        self.processes[unit] = process

    def command_line(self, unit):
        machine, tidings = unit.machine, self.network.binary
        data_dir = self.disk(machine) / unit.kind
        if unit.kind == "agent":
            command = [tidings, "node", "--config", self.configure(machine), "--data-dir", data_dir]
            return command, {"TIDINGS_BOOT_ID": self.boot_ids[machine], "TIDINGS_DEFAULT_OUTPUT": "quiet"}
        variables = {
            "TIDINGS_NAME": unit.identity,
            "TIDINGS_CLUSTER": "main",
            "TIDINGS_KEY_FILE": str(self.key_file(machine.cluster)),
            "TIDINGS_JOIN": ",".join(self.seeds(machine)),
            "TIDINGS_BIND": "0.0.0.0:7901",
        }
        if unit.kind == "embedded":
            own = {"TIDINGS_JOIN_POLICY": "warn", "TIDINGS_DATA_DIR": str(data_dir)}
            return [os.path.abspath(os.environ["TIDINGS_EMBEDDED"])], variables | own
        port = PORTS[unit.kind]
        program = [sys.executable, "-IS", Path(server.__file__), str(port), unit.identity]
        words = [
            f"name={unit.service},addr=:{port},id={unit.identity}",
            *("--check", f"http://127.0.0.1:{port}/ interval=2s"),
            *("--", *program, "503" if unit.fails_check else "200"),
        ]
        if unit.kind == "container":
            return [tidings, "run", *words], variables
        # The default name has the host's, which all namespaces share.
        own = ["--config", self.configure(machine), "--data-dir", data_dir, "--name", unit.identity]
        return [tidings, "run", *own, *words], {}

    def end(self, units, how):
        ending = [self.processes.pop(unit) for unit in units if unit.kind not in SERVERS]
        for unit in units:
            self.ended_at.pop(unit, None)
            if unit.kind in SERVERS:
                self.listeners.pop(unit).shutdown(socket.SHUT_RDWR)
        for process in ending:
            process.send_signal(SIGNALS[how])
            if how == "stop":
                self.pause(0.3)
        self.wait(f"{how} ends {[unit.name for unit in units]}", lambda: all(one.has_ended() for one in ending))

    def supervise(self):
        """Restart=always for programs. Restart=on-failure for agents, but for RestartPreventExitStatus."""
        for unit, process in list(self.processes.items()):
            if not process.has_ended():
                continue
            if unit.kind == "agent" and process.returncode in (0, 2, 7):
                raise Refused(f"{unit.name} has ended with code {process.returncode}: {process.log()[-300:]}")
            if time.monotonic() - self.ended_at.setdefault(unit, time.monotonic()) >= RESTART_S:
                del self.ended_at[unit]
                self.start(unit)

    def wait(self, what, is_so):
        def has_happened():
            self.supervise()
            self.meanwhile()
            return is_so()

        until(what, has_happened, COMMAND_S_MAX, 0.1)

    def pause(self, seconds):
        end = time.monotonic() + seconds
        self.wait("a pause ends", lambda: time.monotonic() >= end)

    def wait_until_up(self, agent):
        """`systemctl start` returns at this point."""

        def is_up():
            with contextlib.suppress(Failed):
                answer = self.endpoint(agent).ask("GET", "/readyz")
                # The checks judge whether it is rightly isolated.
                return answer.status == 200 or "cut off" in answer.text

        self.wait(f"{agent.name} is ready", is_up)

    def reload(self, agent):
        self.wait_until_up(agent)
        self.processes[agent].send_signal(signal.SIGHUP)
        # Nothing but the log tells the operator that a reload is done.
        self.pause(1)

    def register(self, unit):
        self.command(unit.owner, "register", f"name={unit.service},addr=:{PORTS[unit.kind]},id={unit.identity}")

    def run(self, agent, *words):
        """The exit code and the output of a command on the agent's machine."""
        self.wait_until_up(agent)
        log = self.network.dir / f"command-{uuid.uuid4().hex}.txt"
        with inside(self.namespaces[agent]), Process([self.network.binary, *words], log) as process:
            self.wait(f"tidings {' '.join(words)} ends", process.has_ended)
        return process.returncode, process.log()

    def command(self, agent, *words):
        code, output = self.run(agent, *words)
        if code != 0:
            raise Refused(f"tidings {' '.join(words)} at {agent.name} has ended with code {code}: {output}")
