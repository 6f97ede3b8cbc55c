"""gevent, forks without hooks, late checks and handlers, and the fixture for pytest."""

import tempfile
import threading
from pathlib import Path

from support import PATIENCE, WithMembers, eventually, healthy
from web_server import WebServer


class Runtimes(WithMembers):
    def assert_succeeds(self, *arguments, **variables):
        program = self.program(*arguments, **variables)
        output, errors = program.communicate(timeout=2 * PATIENCE)
        self.assertEqual((program.returncode, errors), (0, ""), output)

    def test_under_gevent_no_wait_blocks_another_greenlet(self):
        server = self.enterContext(WebServer())
        self.a.register("web", server.server_port)
        code = """if True:
            import tidings
            member = tidings.Member()
            import gevent.monkey, sys, warnings
            with warnings.catch_warnings(action="ignore"):
                gevent.monkey.patch_all()
            import tidings.requests
            gevent.joinall([gevent.spawn(member.start) for _ in range(2)], raise_error=True)
            member.register("own", 1).set_check(lambda: True)
            member.answer("t", lambda _: "tea")
            assert [one.text for one in member.query("t", members=[member.name])] == ["tea"]
            session = tidings.requests.Session(member)
            gevent.joinall([gevent.spawn(session.get, "http://web/together") for _ in range(8)], raise_error=True)
            ended = gevent.event.Event()
            def hang(_):
                try:
                    gevent.sleep(99)
                finally:
                    ended.set()
            with gevent.Timeout(0.5, False):
                member.service("web").call(hang, idempotent=True)
            assert ended.wait(30)
        """
        self.assert_succeeds("-c", code)
        self.assertEqual(server.requests, 8)

    def test_without_anyio_a_late_attempt_is_cancelled_too(self):
        for port in [1, 2]:
            self.a.register("web", port)
        code = """if True:
            import asyncio, sys, tidings
            service = tidings.Member().start().service("web", attempt_timeout=0.5)
            waits = [0, 99]
            assert asyncio.run(service.call_async(lambda _: asyncio.sleep(waits.pop(), 7), idempotent=True)) == 7
            assert "anyio" not in sys.modules and not waits
        """
        self.assert_succeeds("-c", code)

    def test_a_child_of_a_fork_without_hooks_starts_a_member(self):
        code = """if True:
            import ctypes, os, tidings
            if ctypes.PyDLL(None).fork() == 0:
                tidings.Member().start().leave()
                os._exit(0)
            assert os.wait()[1] == 0
        """
        self.assert_succeeds("-c", code)

    def test_a_worker_and_its_own_worker_name_the_first_parent(self):
        code = "for _ in 'ab': os.environ |= tidings.Member(tags='a=b').start().worker_environment()"
        self.program("-c", f"import os, tidings\n{code}\ninput()", **self.a.worker_environment())
        eventually("all run", lambda: len(self.a.members()) == 3)
        [parent] = [one for one in self.a.members() if one.name == "a"]
        tags = [one.tags for one in self.a.members() if one != parent]
        self.assertEqual(tags, [{"a": "b", "tidings-worker-of": parent.id}] * 2)

    def test_up_to_eight_late_checks_hold_up_no_later_one(self):
        release = threading.Event()
        self.addCleanup(release.set)
        runs = []
        self.a.register("web", 1).set_check(lambda: runs.append(1) or release.wait(), every=0.1, timeout=0.1)
        eventually("nine hang", lambda: len(runs) == 9)
        release.wait(1)
        self.assertEqual((len(runs), healthy(self.a, "web")), (9, ()))
        release.set()
        eventually("it passes", lambda: healthy(self.a, "web"))

    def test_a_late_handler_holds_up_no_later_one(self):
        release = threading.Event()
        self.addCleanup(release.set)
        self.a.answer("t", lambda query: str(query.data and release.wait() or threading.get_ident()))
        self.assertEqual(self.a.query("t", "hang", timeout=0.5).next().result, "timed_out")
        answers = [self.a.query("t").next() for _ in range(2)]
        self.assertEqual((answers[0].result, answers[0].data), ("answered", answers[1].data))

    def test_each_test_of_pytest_has_a_private_cluster(self):
        code = """if True:
            import pytest, tidings
            member = tidings.Member(cluster="shop", key_file="missing")
            @pytest.mark.parametrize("port", [1, 2])
            def test(tidings_cluster, port):
                tidings_cluster.register("web", port)
                assert [one.port for one in member.start().discover("web")] == [port]
                assert len(member.members()) == 2
        """
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), "test_own.py")
        file.write_text(code)
        self.assert_succeeds("-m", "pytest", "--rootdir", file.parent, file, TIDINGS_NAME="production")
