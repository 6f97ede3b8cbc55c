"""The members of one machine, with the settings of three-machines.md, and the servers that they register."""

import signal
import subprocess
import sys
import threading

import server
from harness.agents import HTTP_PORT, Process
from harness.endpoint import Endpoint
from harness.hosts import inside
from networks.wiring import BEHIND_BRIDGE

SERVER_PORT = 8000
CONFIGURATION = """name = "{name}"
cluster = "main"
bind = "{bind}"
join = {seeds}
join_policy = "warn"
key_file = "{key_file}"
http = "127.0.0.1:8500"
"""


class Members:
    """The agent has the index 0, and the programs of `tidings run` follow. Each has one instance of `web`."""

    def __init__(self, network, wiring, seeds):
        self.network, self.wiring, self.processes = network, wiring, {}
        world, machine = wiring.world, wiring.machine
        self.indexes = range(machine.programs + 1)
        self.disk, key_file = network.dir / machine.name, network.dir / "key"
        self.configuration = self.disk / "tidings/tidings.toml"
        self.configuration.parent.mkdir(parents=True)
        key_file.touch(0o600)
        key_file.write_text(network.key)
        text = CONFIGURATION.format(name=machine.name, bind=world.bind, seeds=seeds, key_file=key_file)
        stated = f'advertise = "{world.ips(machine)[0]}"\n' if "nat" in machine.features else ""
        self.configuration.write_text(text + stated)
        self.serve(wiring.namespace, machine.name)
        if wiring.container:
            self.serve(wiring.container, f"{machine.name}-boxed")

    def identity(self, index):
        return self.wiring.machine.name + (f"-program{index}" if index else "")

    def serve(self, namespace, identity):
        with inside(namespace):
            listener = server.listen(SERVER_PORT)
        threading.Thread(target=server.serve, args=(listener, identity), daemon=True).start()

    def endpoint(self, index):
        return Endpoint(self.identity(index), port_offset=index, namespace=self.wiring.namespace, timeout_s=3)

    def words(self, index):
        identity = self.identity(index)
        web = f"name=web,addr=:{SERVER_PORT + index},id={identity}"
        if index:
            own = ["--name", identity, "--http", f"127.0.0.1:{HTTP_PORT + index}"]
            program = [sys.executable, "-IS", server.__file__, str(SERVER_PORT + index), identity]
            return ["run", *own, web, "--", *program]
        boxed = ["--service", f"name=boxed,addr={BEHIND_BRIDGE}:{SERVER_PORT},id={identity}-boxed"]
        own = ["--data-dir", self.disk / "agent", "--service", web, *(boxed if self.wiring.container else [])]
        return ["node", *own]

    def start(self, index):
        log = self.network.dir / f"{self.identity(index)}.log"
        variables = {"XDG_CONFIG_HOME": str(self.disk), "RUST_LOG": "info"}
        with inside(self.wiring.namespace):
            process = Process([self.network.binary, *self.words(index)], log, variables, self.network.dir)
        self.processes[index] = self.network.enter_context(process)

    def restart(self, index):
        self.processes[index].stop(signal.SIGTERM, 60)
        self.start(index)

    def doctor(self):
        with inside(self.wiring.namespace):
            command = [self.network.binary, "doctor"]
            return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False, env={})
