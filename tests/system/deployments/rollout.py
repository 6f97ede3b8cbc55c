"""A caller that keeps the service `payments` busy, and the ways to deploy that service again.

The body of each POST is its id. A server logs `got ID`, blocks for 20 ms, and answers with the id. If that begins with
`slow`, it also waits for 2.5 s, and calls the service `ledger`. caller.mjs reads these commands:

    begin        sends POSTs on kept connections, and stalls for 800 ms at times
    burst PORT   sends a slow POST, and 30 on new connections, to the instance with this port
    stall PORT   picks that instance, reports `stalled`, and sends its POST 800 ms later
    end          waits for the open calls, and reports `ended`

It also reports `answered ID` or `lost ID WHY` for each POST, and `sees MEMBER ...` at each change of the service.
"""

import collections
import contextlib
import os
import re
import signal
import time
from pathlib import Path

from harness.waiting import until

HERE = Path(__file__).parent
FIRST_PORT = 8000
TIMEOUT_S = 60
LISTENING = "0A"


class Rollout:
    def __init__(self, machine, row, environment):
        self.machine = machine
        self.row = row
        self.environment = environment | {"TIDINGS_JOIN": "127.0.0.1:7900"}
        seed = {"TIDINGS_BIND": "127.0.0.1:7900"}
        self.caller = machine.start("caller", "node", HERE / "caller.mjs", row.protocol, env=seed, takes_input=True)
        self.caller.wait_for_line("sees")
        self.bystanders = processes()
        self.started = 0
        self.backlogs = []

    def reports(self, word):
        return re.findall(rf"^{word} ?(.*)$", self.caller.log(), re.MULTILINE)

    def instances(self):
        """How many each member has."""
        return collections.Counter(self.reports("sees")[-1].split())

    def members(self):
        return set(self.instances())

    @contextlib.contextmanager
    def until_new_instances(self):
        before = self.instances()
        yield
        until("the new instances pass", lambda: (self.instances() - before).total() >= self.row.instances, TIMEOUT_S)

    def start(self, port, **variables):
        self.started += 1
        command = self.row.command.format(port=port, here=HERE, tidings=self.machine.tidings).split()
        variables |= self.environment | {"PORT": str(port)}
        with self.until_new_instances():
            server = self.machine.start(f"server-{self.started}", *command, env=variables)
        if self.started == 1:
            self.caller.tell("begin")
        return server

    def make_busy(self, port):
        """Returns when requests wait for the server. Every other time, the caller has also just begun to stall."""
        self.caller.tell(f"burst {port}")
        end = time.monotonic() + 3
        while (waiting := backlog(port)) < 5 and time.monotonic() < end:
            time.sleep(0.01)
        self.backlogs.append(waiting)
        if len(self.backlogs) % 2:
            before = len(self.reports("stalled"))
            self.caller.tell(f"stall {port}")
            until("the caller stalls", lambda: len(self.reports("stalled")) > before, every=0.01)

    def end_calls(self):
        self.caller.tell("end")
        self.caller.wait_for_line("ended", TIMEOUT_S)

    def received(self):
        logs = "".join(log.read_text() for log in self.machine.folder.glob("*.log"))
        return collections.Counter(re.findall(r"got (\w+-\d+)", logs))


def processes():
    """The test has a PID namespace of its own."""
    return {int(name) for name in os.listdir("/proc") if name.isdigit()}


def backlog(port):
    """The connections in the listen queue. The primary of Node.js and gthread accept them and queue them unread."""
    lines = [line.split() for file in ["tcp", "tcp6"] for line in Path("/proc/net", file).read_text().splitlines()]
    sockets = [(line[3], int(line[4][9:], 16)) for line in lines if line[1].endswith(f":{port:04X}")]
    queued = sum(length for state, length in sockets if state == LISTENING)
    return max(queued, sum(unread > 1 for state, unread in sockets if state != LISTENING))


def stop(server):
    server.stop(signal.SIGTERM, TIMEOUT_S)
    # uvicorn raises the signal again at its end.
    assert server.returncode in (0, -signal.SIGTERM, 128 + signal.SIGTERM)
    assert not re.search("still open|still in the listen queue|cut off|not confirmed|SIGKILL|Traceback", server.log())


def replace(rollout, stops, step=1):
    server = rollout.start(FIRST_PORT)
    for number in range(stops):
        port = FIRST_PORT + number * step
        successor = rollout.start(port + step)
        rollout.make_busy(port)
        stop(server)
        server = successor
    rollout.end_calls()
    stop(server)


def replace_at_agent(rollout, stops):
    options = ["--name=agent", "--bind=127.0.0.1:7901", "--http=127.0.0.1:8500"]
    agent = rollout.machine.start("agent", rollout.machine.tidings, "dev", *options, env=rollout.environment)
    replace(rollout, stops)
    stop(agent)


def replace_at_same_port(rollout, stops):
    Path("/proc/sys/net/ipv4/tcp_migrate_req").write_text("1")
    replace(rollout, stops, step=0)


def reload_gunicorn(rollout, stops):
    master = rollout.start(FIRST_PORT, GUNICORN_CMD_ARGS="--env TIDINGS_NAME=pay --env TIDINGS_BIND=127.0.0.1:7901")
    for _ in range(stops):
        rollout.make_busy(FIRST_PORT)
        workers = processes() - rollout.bystanders - {master.pid}
        master.send_signal(signal.SIGHUP)
        until("the old workers have ended", lambda workers=workers: not workers & processes(), TIMEOUT_S)
    rollout.end_calls()
    stop(master)


def upgrade_gunicorn(rollout, stops):
    exclusive = {"TIDINGS_NAME": "pay", "TIDINGS_BIND": "127.0.0.1:7901", "TIDINGS_DATA_DIR": "data"}
    first = rollout.start(FIRST_PORT, GUNICORN_CMD_ARGS="--pid master", **exclusive)
    master = first.pid
    for _ in range(stops):
        with rollout.until_new_instances():
            os.kill(master, signal.SIGUSR2)
        successor = int(Path("master.2").read_text())
        rollout.make_busy(FIRST_PORT)
        os.kill(master, signal.SIGTERM)
        assert first.wait(TIMEOUT_S) == 0
        until("the old master has ended", lambda master=master: master not in processes(), TIMEOUT_S)
        until("the new master has the name", lambda: "pay" in rollout.members(), TIMEOUT_S)
        master = successor
    rollout.end_calls()
    os.kill(master, signal.SIGTERM)


def reload_pm2(rollout, stops):
    # Without this file, pm2 asks its makers' server for the newest version.
    Path(".pm2").mkdir()
    Path(".pm2/touch").touch()
    assert rollout.start(FIRST_PORT).wait(TIMEOUT_S) == 0
    for _ in range(stops):
        before = rollout.members()
        reloading = rollout.machine.start("reload", "pm2", "reload", "all", env=rollout.environment)
        until("pm2 has begun", lambda before=before: rollout.members() != before, TIMEOUT_S, every=0.01)
        rollout.make_busy(FIRST_PORT)
        assert reloading.wait(TIMEOUT_S) == 0
    rollout.end_calls()
    rollout.machine.run("pm2", "kill", env=rollout.environment)
    assert "SIGKILL" not in Path(".pm2/pm2.log").read_text()
