"""The master of gunicorn through its signals. The system test `rollouts` does the same under load."""

import contextlib
import os
import signal
import socket
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import tidings.gunicorn
import tidings.httpx
from support import PATIENCE, WithMembers, eventually, healthy

CONFIGURATION = """
from tidings.gunicorn import registering
when_ready = registering("web", check="/health", check_every=0.2, check_timeout=2)
bind = "127.0.0.1:%d"
"""
APPLICATION = """
import os, time, tidings
time.sleep(4 if os.path.exists("slow boot") else 0)
member = tidings.Member().start()
def app(environ, start):
    path = environ["PATH_INFO"]
    start("500 Sick" if path == "/health" and os.path.exists("sick") else "200 OK", [])
    while os.path.exists("busy"):
        time.sleep(0.1)
    time.sleep(0.5 if path == "/slow" else 0)
    yield b"begun"
    if path == "/stream":
        member.wait_until_drained()
        yield b", ended"
"""


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


class Gunicorn(WithMembers):
    def setUp(self):
        super().setUp()
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "app.py").write_text(APPLICATION)
        self.client = self.enterContext(httpx.Client(transport=tidings.httpx.Transport(self.a), timeout=PATIENCE))

    def bind(self):
        port = free_port()
        (self.folder / "conf.py").write_text(CONFIGURATION % port)
        return port

    def start(self, *options):
        self.bind()
        # Without -B, Python would take its cached bytecode for a conf.py of the same size and the same second.
        words = f"-B -m gunicorn --chdir {self.folder} -c {self.folder}/conf.py --env TIDINGS_NAME=master".split()
        master = self.program(*words, *options, "app:app", HOME=str(self.folder))
        self.addCleanup(master.wait, PATIENCE)
        self.addCleanup(master.terminate)
        self.a.discover("web", PATIENCE)
        return master

    def test_the_listen_queue_is_answered_although_the_worker_is_replaced_meanwhile(self):
        master = self.start("--max-requests", "4")
        with ThreadPoolExecutor(8) as threads:
            responses = threads.map(self.client.post, ["http://web/slow"] * 8)
            first = next(responses)
            master.terminate()
            self.assertEqual([one.status_code for one in [first, *responses]], [200] * 8)
        self.assertEqual(master.wait(PATIENCE), 0)

    def test_the_check_and_the_instance_follow_a_reload_to_another_port(self):
        master = self.start()
        port = self.bind()
        master.send_signal(signal.SIGHUP)
        eventually("it has moved", lambda: [one.port for one in healthy(self.a, "web")] == [port])
        self.assertEqual(self.client.post("http://web/").status_code, 200)
        (self.folder / "sick").touch()
        eventually("it is critical", lambda: not healthy(self.a, "web"))

    def test_the_instance_stays_healthy_while_the_workers_of_a_reload_boot(self):
        master = self.start()
        before = {one.name for one in self.a.members()}
        (self.folder / "slow boot").touch()
        master.send_signal(signal.SIGHUP)

        def has_booted():
            self.assertTrue(healthy(self.a, "web"))
            return {one.name for one in self.a.members()} - before

        eventually("the new worker runs", has_booted)

    def test_a_check_without_a_response_takes_the_instance_out_only_while_another_passes(self):
        self.start()
        busy = self.folder / "busy"
        self.addCleanup(busy.unlink, missing_ok=True)
        with self.a.register("web", 1):
            busy.touch()
            eventually("it is out", lambda: [one.port for one in healthy(self.a, "web")] == [1])
        eventually("it gets calls", lambda: [one.member for one in healthy(self.a, "web")] == ["master"])
        self.assertIn("tidings-stalled", healthy(self.a, "web")[0].meta)
        # Several requests of the check time out.
        time.sleep(5)
        busy.unlink()
        eventually("it has recovered", lambda: "tidings-stalled" not in healthy(self.a, "web")[0].meta)
        (self.folder / "sick").touch()
        eventually("it is critical", lambda: not healthy(self.a, "web"))

    def test_bad_times_of_the_check_are_refused_in_the_configuration(self):
        for name, value in ("check_every", -1), ("check_timeout", 0), ("check_timeout", "5s"):
            with self.assertRaisesRegex(tidings.InvalidError, f"{name} must be a number of seconds above 0"):
                tidings.gunicorn.registering("web", check="/", **{name: value})

    def test_an_upgrade_takes_the_name_over(self):
        master = self.start("--pid", self.folder / "pid")
        master.send_signal(signal.SIGUSR2)
        eventually("both are listed", lambda: len(healthy(self.a, "web")) == 2)
        self.addCleanup(self.end_successor, int((self.folder / "pid.2").read_text()))
        master.terminate()
        self.assertEqual(master.wait(PATIENCE), 0)
        eventually("it has the name", lambda: [one.member for one in healthy(self.a, "web")] == ["master"])
        self.assertEqual(self.client.post("http://web/").status_code, 200)

    def end_successor(self, pid):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)
        eventually("all have left", lambda: len(self.a.members()) == 1)

    def test_a_worker_with_its_own_listener_learns_when_to_end_its_stream(self):
        master = self.start("--reuse-port", "--threads", "2")
        with self.client.stream("GET", "http://web/stream") as response:
            master.terminate()
            self.assertEqual(response.read(), b"begun, ended")
