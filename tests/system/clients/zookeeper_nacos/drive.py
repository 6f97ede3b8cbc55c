"""Runs four agents and one kind of client, and disturbs them. Started by ../zookeeper_nacos.sh.

Every client takes the arguments MODE AGENT TOKEN [PORT]. `register` keeps an instance of `web` registered. After the
line `change` it moves to the port plus 10, and after `end` it ends cleanly. `watch` prints "sees" and the addresses that
it would call. `refused` prints "refused" or "WINNER" for each recipe that needs consensus.
"""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

from harness.hosts import only_loopback
from rig import ask, until

only_loopback()
# Nacos' client for Python needs an address besides loopback.
subprocess.run(["ip", "address", "add", "192.0.2.1/32", "dev", "lo"], check=True)
NAME, KEPT, TOKEN = sys.argv[1], Path(os.environ["KEPT"]), "a-token-for-this-test"
PYTHON = [sys.executable, "-u", "client.py"]
ZOOKEEPER, NACOS = 2181, 8848
CLIENTS = {
    "kazoo": ([*PYTHON, "kazoo"], ZOOKEEPER),
    "go": ([KEPT / "zookeeper-go"], ZOOKEEPER),
    "curator": (["java", "-Xmx64m", "-XX:TieredStopAtLevel=1", "Client"], ZOOKEEPER),
    "node": (["node", "client.cjs", "zookeeper"], ZOOKEEPER),
    "dubbo": ([*PYTHON, "dubbo"], ZOOKEEPER),
    "nacos-grpc": ([*PYTHON, "nacos_grpc"], NACOS),
    "nacos-http": ([*PYTHON, "nacos_http"], NACOS),
    "nacos-node": (["node", "client.cjs", "nacos"], NACOS),
}
running = []


def require(what, holds):
    """Waits for a condition, and returns how long that took."""
    began = time.monotonic()
    if not until(holds, 60):
        for program in running:
            print(*program.args, "\n   ", "    ".join(line[:200] for line in program.lines[-8:]))
        sys.exit(f"{NAME}: not true: {what}")
    return f"{time.monotonic() - began:.2f} s"


class Program(subprocess.Popen):
    def __init__(self, *command):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        super().__init__(list(map(str, command)), env=os.environ | {"HOME": str(WORK), "TMPDIR": str(WORK)}, **pipes)
        self.lines = []
        threading.Thread(target=lambda: [self.lines.append(line) for line in self.stdout], daemon=True).start()
        running.append(self)

    def tell(self, line):
        print(line, file=self.stdin, flush=True)

    def sees(self, *ports):
        def seen():
            last = [line for line in self.lines if line.startswith("sees")][-1]
            return sorted(map(int, re.findall(r"127.0.0.1:(\d+)", last)))

        return require(f"the subscriber sees {ports}", lambda: seen() == sorted(ports))

    def says(self, pattern):
        require(f"the program says {pattern}", lambda: re.search(pattern, "".join(self.lines)))

    def end(self, how=signal.SIGKILL):
        self.send_signal(how)
        self.wait(30)


class Agent:
    def __init__(self, n):
        self.n, self.host = n, f"127.0.0.{n}"
        self.start()

    def start(self):
        self.program = Program(
            os.environ["TIDINGS"],
            *f"node --name n{self.n} --cluster clients --bind {self.host}:7900 --join 127.0.0.1:7900".split(),
            *f"--http 127.0.0.1:850{self.n} --zookeeper {self.host} --nacos {self.host} --output jsonl".split(),
            *(["--deregister-after", "1s"] if NAME == "nacos-grpc" else []),
            *["--http-tokens", WORK / "tokens", "--data-dir", WORK / str(self.n)],
        )
        require("the agent is ready", lambda: ask(8500 + self.n, "/readyz").status == 200)

    def own_ports(self):
        own = ask(8500 + self.n, "/v1/agent/services", headers={"X-Consul-Token": TOKEN}).body
        return [one["Port"] for one in own.values()]


class Forwarder:
    """One address in front of the agents. A client moves when this leads to another agent."""

    def __init__(self, host, agent):
        self.host, self.agent = host, agent
        for port in [ZOOKEEPER, NACOS, NACOS + 1000]:
            threading.Thread(target=self.accept, args=[socket.create_server((host, port)), port], daemon=True).start()

    def accept(self, listener, port):
        for _ in range(100_000):
            client = listener.accept()[0]
            try:
                agent = socket.create_connection((self.agent.host, port))
            except OSError:
                client.close()
                continue
            threading.Thread(target=copy, args=[client, agent], daemon=True).start()
            threading.Thread(target=copy, args=[agent, client], daemon=True).start()


def copy(source, sink):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


def client(mode, at, *port, name=NAME, token=TOKEN):
    command, agent_port = CLIENTS[name]
    return Program(*command, mode, f"{at.host}:{agent_port}", token, *port)


def register_and_discover():
    seed, a, b, c = map(Agent, range(1, 5))
    to_a, to_b = Forwarder("127.0.1.1", a), Forwarder("127.0.1.2", b)
    subscriber = client("watch", to_b)
    first, ending, doomed = client("register", to_a, 9001), client("register", c, 9002), client("register", c, 9003)
    subscriber.sees(9001, 9002, 9003)
    first.tell("change")
    yield f"a change is seen at another agent after {subscriber.sees(9011, 9002, 9003)}"
    ending.tell("end")
    yield f"a clean end after {subscriber.sees(9011, 9003)}"
    doomed.end()
    yield f"kill -9 after {subscriber.sees(9011)}"
    first.send_signal(signal.SIGSTOP)
    second = client("register", c, 9005)
    paused = subscriber.sees(9005)
    # This client does not register again while its connection lasts, even if the agent has withdrawn its instance.
    require("the instance is withdrawn", lambda: NAME != "nacos-grpc" or not a.own_ports())
    first.send_signal(signal.SIGCONT)
    subscriber.sees(9011, 9005)
    second.tell("end")
    subscriber.sees(9011)
    yield f"a paused client is out after {paused}, and comes back"

    for agent in [a, b]:
        agent.program.end()
        agent.start()
    late = client("register", c, 9004)
    subscriber.sees(9011, 9004)
    # Longer than the lease that a restarted agent gives by itself.
    seen = len(subscriber.lines)
    time.sleep(48 if NAME == "nacos-grpc" else 18)
    assert NAME != "nacos-grpc" or all("9011" in line for line in subscriber.lines[seen:] if line.startswith("sees"))
    subscriber.sees(9011, 9004)
    yield "both agents restart; the instance stays, and the subscriber sees a new one"

    to_a.agent, to_b.agent = c, seed
    a.program.end()
    b.program.end()
    late.tell("end")
    require("the instance has moved", lambda: 9011 in c.own_ports())
    # Curator now deletes its node, and creates it again.
    time.sleep(7)
    assert 9011 in c.own_ports()
    subscriber.sees(9011)
    yield "both agents are killed; the clients move, and miss no deletion"

    to_a.agent = seed
    c.program.end(signal.SIGTERM)
    require("the instance has moved again", lambda: 9011 in seed.own_ports())
    subscriber.sees(9011)
    yield "its next agent leaves; the instance moves again"
    first.tell("end")
    yield f"the end of the last instance is seen after {subscriber.sees()}"


def refusals():
    agent = Agent(1)
    for name in ["kazoo", "curator", "go", "nacos-grpc"]:
        program = client("refused", agent, name=name)
        program.says("done")
        assert not any("WINNER" in line for line in program.lines), program.lines
        yield f"{name}: " + ", ".join(line.strip() for line in program.lines if line.startswith("refused"))
    assert sum("locks and elections need consensus" in line for line in agent.program.lines) == 1, agent.program.lines
    for name, error in [("kazoo", "AuthFailed"), ("nacos-grpc", "get access token failed|403"), ("nacos-node", "403")]:
        client("register", agent, 9001, name=name, token="wrong").says(error)
    assert not agent.own_ports() and not any(TOKEN in line for line in agent.program.lines)
    yield "the log says why, once; a wrong token registers nothing"


with tempfile.TemporaryDirectory() as directory:
    WORK = Path(directory)
    (WORK / "tokens").touch(0o600)
    # Dubbo for Python sends no credentials.
    (WORK / "tokens").write_text(f"{TOKEN} write\n" + ("anonymous write\n" if NAME == "dubbo" else ""))
    try:
        for result in refusals() if NAME == "refusals" else register_and_discover():
            print(f"{NAME}: {result}", flush=True)
    finally:
        while running:
            running.pop().end()
