#!/usr/bin/env python3
"""Real servers go through a rolling deployment below `tidings run`, while slow requests are open.

    tests/system/servers/stopping.py TIDINGS [PROGRAM ...]

Each runs as a process of the host, and as the first process of a PID namespace. No request may be lost, no process may
be left or killed or get a second signal, and afterwards callers must get the new version.
"""

import collections
import contextlib
import os
import pty
import random
import re
import shutil
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import HTTP_PORT, NO_ANSWER, Process, ask
from harness.machine import Machine
from harness.packages import from_debian, from_pypi
from harness.waiting import until

PORTS = (9001, 9002)
SLOW_MS, CALL_EVERY_S, CALLS_MAX = 2500, 0.2, 2000
DRAIN_DELAY_S = 0.5
CONTAINER = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"]
# nginx is slow because it sends a file of this size at a limited rate.
PADDING = 40_000
NGINX = """daemon off; user root; worker_processes 2; pid nginx.pid; error_log stderr; events {{}}
http {{ access_log off; client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t;
        scgi_temp_path t; server {{ listen 127.0.0.1:{port}; root .; limit_rate 15000; }} }}"""
NGINX_COMMAND = ("nginx", "-e", "stderr", "-p", ".", "-c", "nginx.conf")
# Records each signal that any process sends. The traced command keeps its process id.
STRACE = ["strace", "-DD", "-f", "--seccomp-bpf", "-z", "--decode-pids=pidns", "-e", "trace=kill", "-o", "signals"]
GUNICORN = "python3 -m gunicorn --bind 127.0.0.1:$PORT --workers 2 --threads 16 app"


class Program(NamedTuple):
    command: tuple[str, ...]
    # The content of start.sh.
    script: str = ""
    stop_signal: str | None = None
    last_line: str = ""


PROGRAMS = {
    "nginx": Program(NGINX_COMMAND, stop_signal="QUIT"),
    "nginx in a script": Program(("./start.sh",), "nginx -e stderr -p . -c nginx.conf\necho ended", "QUIT"),
    "gunicorn": Program(("sh", "-c", f"cd . && {GUNICORN}; exit $?")),
    "gunicorn --reuse-port": Program(("./start.sh",), f"{GUNICORN} --reuse-port\necho ended"),
    "npm start": Program(("npm", "start")),
    # bash replaces itself by the server, so here npm does pass the signal on.
    "npm start with bash": Program(("npm", "start", "--script-shell=bash")),
    "script with a pipe": Program(
        ("./start.sh",),
        "trap 'echo stopping' TERM\ntail -f /dev/null &\npython3 server.py 2>&1 | tee server.log\nwait",
        last_line="all requests are answered",
    ),
    "java": Program(("./start.sh",), "JAVA_OPTS='-Xmx64m -XX:TieredStopAtLevel=1'\njava $JAVA_OPTS Server.java\necho ended"),
    "tini": Program(("tini", "-s", "--", *NGINX_COMMAND), stop_signal="QUIT"),
    "dumb-init": Program(("dumb-init", "node", "server.js")),
    "program that forwards": Program(("python3", "forward.py", "node", "server.js")),
    "script that forwards": Program(("./start.sh",), "node server.js &\ntrap 'kill $!' TERM\nwait"),
}


def passing():
    return [one["Service"]["Port"] for one in ask(HTTP_PORT, "/v1/health/service/web?passing").body]


class Call(NamedTuple):
    port: int
    began: float
    ended: float
    answer: str


def call():
    port, began = random.choice(passing()), time.monotonic()
    try:
        answer = ask(port, f"/{SLOW_MS}").text.strip()
    except NO_ANSWER as error:
        answer = repr(error)
    return Call(port, began, time.monotonic(), answer)


@contextlib.contextmanager
def calling(calls):
    """Calls the instances that the agent offers. When the context is left, `calls` has the results."""
    is_done, started = threading.Event(), []

    def repeat():
        while len(started) < CALLS_MAX and not is_done.wait(CALL_EVERY_S):
            started.append(pool.submit(call))

    with ThreadPoolExecutor(64) as pool:
        repeating = pool.submit(repeat)
        try:
            yield
        finally:
            is_done.set()
            repeating.result()
    calls.extend(one.result() for one in started)


class Deployment(NamedTuple):
    machine: Machine
    name: str
    is_container: bool
    python_path: str

    def folder(self, port, version):
        return self.machine.folder / f"{self.name}-{self.is_container}-{port}-{version}".replace(" ", "-")

    def start(self, port, version):
        program, folder = PROGRAMS[self.name], self.folder(port, version)
        shutil.copytree(Path(__file__).with_suffix(""), folder)
        (folder / "nginx.conf").write_text(NGINX.format(port=port))
        (folder / str(SLOW_MS)).write_text(version + " " * PADDING)
        (folder / "start.sh").write_text(f"#!/bin/sh\n{program.script}\n")
        (folder / "start.sh").chmod(0o755)
        options = ["--drain-delay", f"{DRAIN_DELAY_S * 1000:.0f}ms"]
        options += ["--stop-signal", program.stop_signal] if program.stop_signal else []
        command = [*STRACE, *CONTAINER * self.is_container, self.machine.tidings, "run", f"web:{port}", *options]
        env = {"PORT": str(port), "VERSION": version, "HOME": str(folder), "PYTHONPATH": self.python_path}
        env |= {"npm_config_update_notifier": "false", "npm_config_offline": "true"}
        run = self.machine.enter_context(Process([*command, "--", *program.command], folder / "log", env, folder))
        run.wait_until(f"{self.name} {version} gets calls", lambda: port in passing(), 90)
        return run

    def stop(self, run, port, version):
        """Returns the number of processes that are left or were killed."""
        first = Path(f"/proc/{run.pid}/task/{run.pid}/children").read_text() if self.is_container else run.pid
        # Docker sends the stop signal of the image, and a host's supervisor SIGTERM.
        name = (self.is_container and PROGRAMS[self.name].stop_signal) or "TERM"
        os.kill(int(first), signal.Signals[f"SIG{name}"])
        assert run.wait(60) != 8 and PROGRAMS[self.name].last_line in run.log(), run.log()
        return len(working_in(self.folder(port, version))) + run.log().count("killed")

    def roll(self):
        """Prints a row of the table, and returns whether it is good."""
        runs, calls, signalled, left = {port: self.start(port, "v1") for port in PORTS}, [], {}, 0
        with calling(calls):
            for port in PORTS:
                time.sleep(SLOW_MS / 1000)
                signalled[port] = time.monotonic() + DRAIN_DELAY_S
                left += self.stop(runs[port], port, "v1")
                runs[port] = self.start(port, "v2")
        versions = {ask(port, f"/{SLOW_MS}").text.strip() for port in passing()}
        left += sum(self.stop(runs[port], port, "v2") for port in PORTS)
        until("all instances are gone", lambda: not passing())
        lost = [one.answer for one in calls if one.answer not in ("v1", "v2")]
        was_open = sum(one.began < signalled[one.port] < one.ended for one in calls)
        repeated = sum(second_signals(self.folder(port, version)) for port in PORTS for version in ("v1", "v2"))
        row = [self.name, "container" if self.is_container else "host", len(calls), was_open, len(lost), left, repeated]
        print("|", " | ".join(map(str, row)), "|", *lost[:1], flush=True)
        return was_open > 0 and not lost and not left and not repeated and versions == {"v2"}


def second_signals(folder):
    """Counts the stop signals beyond the first that a process got from others. npm ends by signalling itself."""
    sent = re.findall(r"(\d+) +kill\(-?(\d+)(?: /\* (\d+) .*?\*/)?, SIG(?:TERM|INT|QUIT)", (folder / "signals").read_text())
    got = collections.Counter(target for sender, target, on_host in sent if sender != (on_host or target))
    assert got, f"no signal is recorded in {folder}"
    return got.total() - len(got)


def check_terminal(machine):
    """One Ctrl-C is one signal for the program, and a SIGINT from another process still reaches it."""
    counter = "import signal, time; signal.signal(2, lambda *_: print('got it')); print('waiting'); time.sleep(5)"
    command = [machine.tidings, "run", "web:9001", "--no-check", "--drain-delay", "1s", "--", "python3", "-c", counter]
    for is_typed in (True, False):
        pid, terminal = pty.fork()
        if pid == 0:
            os.execv(command[0], command)
        lines = []
        with contextlib.suppress(OSError), open(terminal) as output:
            for line in output:
                lines.append(line)
                if "waiting" in line:
                    os.write(terminal, b"\x03") if is_typed else os.kill(pid, signal.SIGINT)
        assert os.waitpid(pid, 0)[1] == 0 and "".join(lines).count("got it") == 1, lines


def working_in(folder):
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            is_tracer = (process / "comm").read_text() == "strace\n"
            found += [process.name] * ((process / "cwd").readlink() == folder and not is_tracer)
    return found


def main():
    for program, package in [("nginx", "nginx"), ("npm", "npm"), ("javac", "default-jdk-headless")]:
        from_debian(program, package)
    for program in ("tini", "dumb-init", "strace"):
        from_debian(program, program)
    python_path = f"{from_pypi('gunicorn', '23.0.0')}:{from_pypi('packaging', '24.2')}"
    with Machine(sys.argv[1]) as machine:
        machine.start_agent(0)
        check_terminal(machine)
        print("| program | runs on | requests | open at the signal | lost | processes left or killed | second signals |")
        print("|---|---|---|---|---|---|---|")
        rows = [(name, is_container) for name in sys.argv[2:] or PROGRAMS for is_container in (False, True)]
        failed = [row for row in rows if not Deployment(machine, *row, python_path).roll()]
        assert not failed, failed


if __name__ == "__main__":
    main()
