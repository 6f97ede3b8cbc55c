"""Runs agents and clients of other registries, and disturbs them. Started by ../registries.sh.

Every client takes the arguments MODE AGENT TOKEN SERVICE [PORT]. `register` keeps an instance registered. `watch`
prints "sees" and the addresses that it knows. `refused` asks for something that an agent refuses.
"""

import contextlib
import itertools
import json
import os
import re
import socket
import subprocess
import sys
import threading
import time
import urllib.request
from pathlib import Path

import grpc

HERE, KEPT, WORK = Path(__file__).parent, Path(sys.argv[1]), Path(sys.argv[2])
TIDINGS, TOKEN = os.environ["TIDINGS"], "a-token-for-this-test"
PORTS = itertools.count(int(os.environ.get("TIDINGS_TEST_PORT", 18700)))
GO, PYTHON = [KEPT / "etcd-go"], [sys.executable, "-u", HERE / "client.py"]
CLIENTS = {
    "etcd-go": GO,
    "etcd-python": [*PYTHON, "etcd"],
    "etcd-rust": [KEPT / "rust/debug/etcd-rust"],
    "eureka-python": [*PYTHON, "eureka"],
    "xds-python": [*PYTHON, "xds"],
    "xds-node": ["node", HERE / "client.cjs"],
}
running = []


def until(what, holds):
    """Waits for a condition, and returns how long that took."""
    began = time.monotonic()
    while time.monotonic() - began < 40:
        with contextlib.suppress(OSError, grpc.RpcError):
            if holds():
                return f"{(time.monotonic() - began) * 1000:.0f} ms"
        time.sleep(0.002)
    for program in running:
        print(*program.args, "\n   ", "    ".join(program.lines[-4:]))
    sys.exit(f"FAILED: {what}")


class Program(subprocess.Popen):
    def __init__(self, *command, **environment):
        pipes = dict(stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        super().__init__(list(map(str, command)), env=os.environ | environment, **pipes)
        self.lines = []
        threading.Thread(target=lambda: [self.lines.append(line) for line in self.stdout], daemon=True).start()
        running.append(self)

    def sees(self, *ports):
        def seen():
            last = next((line for line in reversed(self.lines) if line.startswith("sees")), "")
            return set(map(int, re.findall(r"127.0.0.1:(\d+)", last)))

        return until(f"the subscriber sees {ports}", lambda: seen() == set(ports))

    def says(self, pattern):
        until(f"the program says {pattern}", lambda: re.search(pattern, "".join(self.lines)))
        return re.search(f".*(?:{pattern}).*", "".join(self.lines))[0].strip()[-200:]

    def end(self):
        self.kill()
        self.wait()


class Agent:
    def __init__(self, seed=None, *flags):
        self.gossip, self.port, self.dns = next(PORTS), next(PORTS), next(PORTS)
        self.flags = [*flags, *(["--join", f"127.0.0.1:{seed.gossip}"] if seed else [])]
        self.start()

    def start(self):
        self.program = Program(
            *f"{TIDINGS} node --name n{self.port} --cluster clients --bind 127.0.0.1:{self.gossip}".split(),
            *f"--http 127.0.0.1:{self.port} --dns 127.0.0.1:{self.dns} --http-tokens {WORK}/tokens".split(),
            *f"--data-dir {WORK}/{self.port} --etcd --eureka --xds --output jsonl".split(),
            *self.flags,
        )
        self.program.says('"ready"')
        until("the agent listens", lambda: socket.create_connection(("127.0.0.1", self.port)))

    def get(self, path):
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}{path}", headers={"X-Consul-Token": TOKEN})
        return urllib.request.urlopen(request, timeout=5).read().decode()


class Forwarder:
    """One address in front of the agents. A client moves when this leads to another agent."""

    def __init__(self, agent):
        self.agent, self.port = agent, next(PORTS)
        threading.Thread(target=self.accept, args=[socket.create_server(("127.0.0.1", self.port))], daemon=True).start()

    def accept(self, listener):
        while client := listener.accept()[0]:
            try:
                agent = socket.create_connection(("127.0.0.1", self.agent.port))
            except OSError:
                client.close()
                continue
            for ends in [(client, agent), (agent, client)]:
                threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source, sink):
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


def client(name, mode, agent, *port, service="web", token=TOKEN, tls=None):
    credentials = {"type": "tls", "config": tls} if tls else {"type": "insecure"}
    address = f"{'localhost' if tls else '127.0.0.1'}:{agent.port}"
    server = {"server_uri": address, "channel_creds": [credentials], "server_features": ["xds_v3"]}
    bootstrap = json.dumps({"xds_servers": [server], "node": {"id": name, "locality": {}}})
    return Program(*CLIENTS[name], mode, address, token, service, *port, GRPC_XDS_BOOTSTRAP_CONFIG=bootstrap)


def backends(agent, count, service):
    ports = [next(PORTS) for _ in range(count)]
    programs = {port: client("etcd-go", "serve", agent, port, service=service) for port in ports}
    until("the backends run", lambda: len(json.loads(agent.get(f"/v1/health/service/{service}?passing"))) == count)
    return programs


def register_and_discover(name):
    seed = Agent()
    a, b, c = Agent(seed), Agent(seed), Agent(seed)
    # These servers stay up, so a gRPC client stops calling one only when its agent says so.
    first, second, third = backends(seed, 3, "unused")
    writer, to_a, to_b = "etcd-go" if name.startswith("xds") else name, Forwarder(a), Forwarder(b)
    subscriber = client(name, "watch", to_b)
    client(writer, "register", to_a, first)
    doomed = client(writer, "register", a, second)
    subscriber.sees(first, second)
    assert f'"Port":{first}' in c.get("/v1/health/service/web?passing")
    assert f" {first} " in subprocess.getoutput(f"dig +short -p {c.dns} @127.0.0.1 SRV web.service.tidings")
    through_xds = client("xds-python", "watch", c)
    through_xds.sees(first, second)
    through_xds.end()
    yield "found at another agent, also through /v1, DNS and xDS"

    # A lease depends on its connection from the second renewal on.
    time.sleep(3)
    doomed.end()
    yield f"kill -9 with a lease of 6 s is seen after {subscriber.sees(first)}"

    # An agent saves the end of a lease within 200 ms.
    time.sleep(0.5)
    for agent in [a, b]:
        agent.program.end()
        agent.start()
    doomed = client(writer, "register", c, third)
    yield f"both agents restart; a new instance is seen after {subscriber.sees(first, third)}"
    time.sleep(7)
    subscriber.sees(first, third)

    to_a.agent, to_b.agent = c, seed
    for program in [b.program, a.program, doomed]:
        program.end()
    until("the instance has moved", lambda: f'"Port":{first}' in c.get("/v1/agent/services"))
    subscriber.sees(first)
    assert "tidings_http_xds_rejections_total 0" in seed.get("/metrics")
    yield "both agents die; the clients move, and miss no deletion"

    # The client for Node cannot present a certificate to an xDS server.
    if name == "xds-python":
        yield from certificates(name, seed, first)
    elif name == writer:
        yield "wrong token: " + client(name, "register", c, second, token="wrong").says("authentication failed|401")
        yield "refused: " + client(name, "refused", c).says("need consensus|400")


def certificates(name, seed, port):
    def openssl(name, *more):
        new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        command = f"{new} -subj /CN={name} -keyout {name}.key -out {name}.pem {' '.join(more)}"
        subprocess.run(command.split(), cwd=WORK, check=True, capture_output=True)
        return {"certificate_file": f"{WORK}/{name}.pem", "private_key_file": f"{WORK}/{name}.key"}

    leaf = "-addext subjectAltName=DNS:localhost -addext basicConstraints=CA:false"
    trust = {"ca_certificate_file": openssl("ca")["certificate_file"]}
    own, foreign = openssl("own", leaf, "-CA ca.pem -CAkey ca.key"), openssl("foreign", leaf)
    agent = Agent(seed, *f"--http-cert {WORK}/own.pem --http-key {WORK}/own.key --xds-client-ca {WORK}/ca.pem".split())
    client(name, "watch", agent, tls=trust | own).sees(port)
    yield "no certificate: " + client(name, "watch", agent, tls=trust).says("client certificate")
    yield "foreign certificate: " + client(name, "watch", agent, tls=trust | foreign).says("UNAVAILABLE|certificate")


def calls(name):
    a = Agent()
    b = Agent(a)
    servers = backends(a, 3, "web")
    for how, port in zip(["killed", "drained"], servers):
        caller = client(name, "load", b)
        caller.says("calling")
        time.sleep(2)
        if how == "drained":
            drain = Program(TIDINGS, "drain", f"web/{port}", "--api", f"127.0.0.1:{a.port}", TIDINGS_HTTP_TOKEN=TOKEN)
            assert drain.wait(20) == 0, drain.lines
        servers[port].end()
        time.sleep(2)
        caller.terminate()
        result = caller.says("calls failed")
        yield f"a backend is {how}: {result}"
        assert how == "killed" or result.startswith("0 of")


def envoy(api_type):
    agent, port = Agent(), next(PORTS)
    config = (HERE / "../../../../contrib/envoy.yaml").read_text().replace("DELTA_GRPC", api_type)
    config = config.replace("8500", str(agent.port)).replace("10000", str(port))
    Program(os.environ["ENVOY"], "--config-yaml", config, "--disable-hot-restart").says("starting workers")
    for service in ["web", "after-a-restart"]:
        servers = backends(agent, 2, service)
        channel = grpc.insecure_channel(f"127.0.0.1:{port}", [("grpc.default_authority", f"{service}:80")])
        call = channel.unary_unary("/grpc.health.v1.Health/Check").with_call
        while servers:
            expected = {f"127.0.0.1:{port}" for port in servers}
            until(expected, lambda: {dict(call(b"")[1].initial_metadata())["backend"] for _ in range(6)} == expected)
            servers.popitem()[1].end()
        assert "tidings_http_xds_rejections_total 0" in agent.get("/metrics")
        yield f"follows the instances of {service}"
        agent.program.end()
        agent.start()


tests = {name: register_and_discover(name) for name in CLIENTS}
tests |= {f"calls-{name}": calls(name) for name in ["etcd-go", "xds-python"]}
tests |= {f"envoy-{api_type}": envoy(api_type) for api_type in ["GRPC", "DELTA_GRPC"] if "ENVOY" in os.environ}
(WORK / "tokens").touch(0o600)
(WORK / "tokens").write_text(f"{TOKEN} write\n")
for name in sys.argv[3:] or tests:
    try:
        for result in tests[name]:
            print(f"{name}: {result}", flush=True)
    finally:
        while running:
            running.pop().end()
print("all clients passed")
