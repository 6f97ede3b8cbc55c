"""Signals, forks, servers with workers, and the end of the interpreter."""

import contextlib
import json
import signal
import sys
import tempfile
import threading
from pathlib import Path

import httpx
import tidings.httpx
from support import PATIENCE, WithMembers, eventually

EXAMPLES = Path(__file__).parent.parent / "examples"

FORKING = """
import glob, os, sys, tidings
member = tidings.Member(name="parent", data_dir=sys.argv[1]).start()
input()
if os.fork() == 0:
    sockets = (open("/proc/net/tcp").read() + open("/proc/net/udp").read()).split()
    kept = [os.readlink(one) for one in glob.glob("/proc/self/fd/*") if os.path.exists(one)]
    print([one for one in kept if one.startswith(sys.argv[1]) or one[8:-1] in sockets])
    try:
        member.members()
    except tidings.ForkedError as error:
        print(error)
    tidings.Member(name="child").start().register("web", 80)
    sys.stdout.flush()
input()
"""

LEAKING = """
import asyncio, concurrent.futures, os, sys, time, tidings
def counts():
    time.sleep(0.5)
    return len(os.listdir("/proc/self/fd")), len(os.listdir("/proc/self/task"))
settings = {"join": "", "bind": "127.0.0.1:0"}
async def in_loop():
    async with tidings.AsyncMember(**settings) as member:
        (await member.register("web", 80)).set_check(lambda: True, timeout=60)
        member.answer("t", lambda _: "")
def once():
    with tidings.Member(**settings) as member:
        member.register("web", 80).set_check(lambda: True, timeout=60)
        member.answer("t", lambda _: "")
    asyncio.run(in_loop())
def many(count):
    with concurrent.futures.ThreadPoolExecutor(25) as threads:
        list(threads.map(lambda _: once(), range(count // 2)))
many(2)
before = counts()
many(int(sys.argv[1]))
# On a busy machine, threads end late.
assert any(all(now <= then for now, then in zip(counts(), before)) for _ in range(40)), (before, counts())
"""

WORKER = """
import contextlib, fastapi, tidings
member = tidings.AsyncMember()
@contextlib.asynccontextmanager
async def lifespan(_):
    async with member:
        yield
app = fastapi.FastAPI(lifespan=lifespan)
app.get("/orders")(lambda: member.name)
"""


class Processes(WithMembers):
    def setUp(self):
        super().setUp()
        self.events, self.left = self.a.events(), set()

    def states(self):
        """A member that has left is no longer listed, and one that has crashed still is."""
        with contextlib.suppress(TimeoutError):
            while event := self.events.next(0):
                self.left |= {event.member.name} if event.kind == "left" else set()
        return dict.fromkeys(self.left, "left") | {member.name: member.state for member in self.a.members()}

    def assert_ends(self, program, code=0):
        _, errors = program.communicate(timeout=4 * PATIENCE)
        self.assertEqual(program.returncode, code, errors)
        return errors

    def assert_loses_no_call(self, server):
        """Calls until the server has drained. Nothing could repeat a call, because there is one instance."""
        self.a.discover("payments", PATIENCE)
        threading.Timer(0.5, server.terminate).start()
        client = self.enterContext(httpx.Client(transport=tidings.httpx.Transport(self.a)))
        with self.assertRaisesRegex(tidings.NoInstanceError, "draining"):
            for _ in range(100_000):
                client.get("http://payments/orders").raise_for_status()
        server.communicate(timeout=PATIENCE)
        eventually("all have left", lambda: [member.name for member in self.a.members()] == ["a"])

    def test_the_examples_call_each_other_and_uvicorn_drains(self):
        server = self.program(EXAMPLES / "payments.py", TIDINGS_NAME="p")
        self.a.discover("payments", PATIENCE)
        self.assertEqual(self.program(EXAMPLES / "shop.py").communicate(timeout=PATIENCE)[0], "{'answered by': 'p'}\n")
        self.assert_loses_no_call(server)

    def test_the_member_leaves_after_the_last_request_of_two_servers(self):
        code = """if True:
            import asyncio, fastapi, signal, tidings.uvicorn, uvicorn
            member, app = tidings.AsyncMember(), fastapi.FastAPI()
            @app.post("/")
            async def work():
                signal.raise_signal(signal.SIGTERM)
                await asyncio.sleep(3)
                return member.is_running
            async def main():
                servers = [tidings.uvicorn.Server(uvicorn.Config(app, port=0), member, one) for one in ["web", "admin"]]
                await asyncio.gather(*(server.serve() for server in servers))
            asyncio.run(main())
        """
        server = self.program("-c", code)
        for service in ["web", "admin"]:
            self.a.discover(service, PATIENCE)
        with httpx.Client(transport=tidings.httpx.Transport(self.a), timeout=PATIENCE) as client:
            response = client.post("http://web/")
        self.assertEqual((response.json(), response.headers["connection"]), (True, "close"))
        server.communicate(timeout=PATIENCE)

    def test_a_server_of_uvicorn_takes_the_check_of_register(self):
        code = """if True:
            import fastapi, tidings, tidings.uvicorn, uvicorn
            member = tidings.AsyncMember()
            config = uvicorn.Config(fastapi.FastAPI(), port=0)
            tidings.uvicorn.Server(config, member, "web", check=lambda: member.values("ready") != []).run()
        """
        self.program("-c", code)

        def why_none():
            with self.assertRaises(tidings.NoInstanceError) as raised:
                self.a.service("web").lookup()
            return str(raised.exception)

        eventually("it is known", lambda: "known instance" in why_none())
        self.a.set_value("ready", "1")
        self.a.discover("web", PATIENCE)

    def test_gunicorn_is_listed_once_and_each_worker_has_a_member(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "worker.py").write_text(WORKER)
        (folder / "conf.py").write_text(
            "from tidings.gunicorn import registering\nwhen_ready = registering('payments')"
        )
        options = f"--chdir {folder} -c {folder}/conf.py -w 2 -b 127.0.0.1:0 -k uvicorn_worker.UvicornWorker".split()
        for preload in [[], ["--preload"]]:
            with self.subTest(preload):
                variables = {"TIDINGS_NAME": "master", "TIDINGS_DATA_DIR": str(folder / "data"), "HOME": str(folder)}
                server = self.program("-m", "gunicorn", *options, *preload, "worker:app", **variables)
                self.addCleanup(server.terminate)
                eventually("all run", lambda: list(self.states().values()).count("reachable") == 4)
                self.assertEqual([one.member for one in self.a.discover("payments", PATIENCE)], ["master"])
                self.assert_loses_no_call(server)
                self.assertEqual(server.returncode, 0)

    def test_the_end_of_the_interpreter_lets_the_member_leave_while_threads_wait(self):
        code = """if True:
            import threading, tidings
            member = tidings.Member(name="p").start()
            member.answer("t", lambda _: "")
            threading.Thread(target=member.subscribe("t").next, daemon=True).start()
            threading.Thread(target=lambda: [member.members() for _ in range(10**7)], daemon=True).start()
        """
        self.assertEqual(self.assert_ends(self.program("-c", code)), "")
        eventually("it has left", lambda: self.states().get("p") == "left")

    def test_the_member_of_a_child_of_multiprocessing_leaves(self):
        code = """if True:
            import multiprocessing, tidings
            with tidings.Member(name="parent"):
                child = multiprocessing.get_context("fork").Process(target=tidings.Member(name="child").start)
                child.start()
                child.join()
        """
        self.assert_ends(self.program("-c", code))
        eventually("it has left", lambda: self.states().get("child") == "left")

    def test_ctrl_c_ends_a_wait(self):
        program = self.program(
            "-c", "import tidings; m = tidings.Member(name='p').start(); print(flush=True); m.discover('x', 99)"
        )
        program.stdout.readline()
        program.send_signal(signal.SIGINT)
        self.assertIn("KeyboardInterrupt", self.assert_ends(program, -signal.SIGINT))

    def test_no_member_suspects_an_interpreter_that_computes(self):
        # `sleep` of the C library, called without releasing the interpreter's lock, is a computation without a pause.
        code = "import ctypes, tidings; tidings.Member(name='p').start(); ctypes.PyDLL(None).sleep(10)"
        events = self.a.events()
        self.assert_ends(self.program("-c", code))
        states = set()
        while (event := events.next(PATIENCE)).kind != "left":
            states.add(event.member.state)
        self.assertEqual(states, {"reachable"})

    if sys.platform == "linux":

        def test_a_member_installs_no_signal_handler(self):
            code = """if True:
                import json, tidings
                caught = lambda: [int(line[7:], 16) % 2**31 for line in open("/proc/self/status") if "SigCgt" in line]
                before = caught()
                tidings.Member().start()
                print(json.dumps([before, caught()]))
            """
            self.assertEqual(*json.loads(self.program("-c", code).communicate(timeout=PATIENCE)[0]))

        def test_a_forked_child_keeps_no_socket_and_starts_its_own_member(self):
            folder = self.enterContext(tempfile.TemporaryDirectory())
            parent = self.program("-c", FORKING, folder)
            eventually("they are neighbours", lambda: "tidings_neighbours_connected 1" in self.a.metrics())
            print(file=parent.stdin, flush=True)
            self.assertEqual(parent.stdout.readline(), "[]\n")
            self.assertIn("belongs to the parent process", parent.stdout.readline())
            self.assertEqual(self.a.discover("web")[0].member, "child")
            parent.kill()
            eventually("the parent is lost", lambda: self.states()["parent"] != "reachable")
            parent.stdin.close()
            eventually("the child has left", lambda: self.states().get("child") == "left")

        def test_a_thousand_starts_leak_no_thread_and_no_descriptor(self):
            self.assertEqual(self.assert_ends(self.program("-c", LEAKING, "1000")), "")

    def test_the_guides_and_the_readme_show_the_examples(self):
        root = EXAMPLES.parents[2]
        for page, files in [("docs/guides/python.md", "python/examples/*"), ("docs/guides/node.md", "node/examples/*")]:
            for example in (root / "bindings").glob(files):
                self.assertIn(example.read_text(), (root / page).read_text())
        self.assertIn((EXAMPLES / "shop.py").read_text(), (root / "README.md").read_text())
