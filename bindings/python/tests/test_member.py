"""The calls of `Member` and `AsyncMember`."""

import asyncio
import threading

import tidings
from support import PATIENCE, SETTINGS, WithMembers, eventually, healthy


class PlainCalls(WithMembers):
    def test_an_instance_is_registered_changed_drained_and_withdrawn(self):
        b, web = self.member("b"), self.a.service("web")
        changes = web.watch()
        self.assertEqual(changes.next(), [])
        self.assertRaises(TimeoutError, changes.next, 0.01)
        with b.register("web", 80, tags=["x"], meta={"k": "ü"}, ports={"admin": 81}) as instance:
            (found,) = changes.next(PATIENCE)
            self.assertEqual((found.id, found.address, found.member), (instance.id, "127.0.0.1:80", "b"))
            self.assertEqual((found.tags, found.meta, found.ports), (["x"], {"k": "ü"}, {"admin": 81}))
            self.assertIs(web.lookup(), web.lookup())
            self.assertEqual(web.owner("key"), web.pick("key").instance)
            instance.update(weight=7, host="::1")
            self.assertEqual([(one.weight, one.address) for one in changes.next(PATIENCE)], [(7, "[::1]:80")])
            self.assertEqual(web.lookup()[0].weight, 7)
            instance.drain()
            self.assertRaisesRegex(tidings.NoInstanceError, "draining", web.pick)
        self.assertRaisesRegex(tidings.RefusedError, "withdrawn", instance.update, weight=1)

    def test_a_namespace_hides_an_instance(self):
        self.a.register("web", 80, namespace="test")
        self.assertEqual(self.a.discover(self.a.service("web", namespace="test"))[0].port, 80)
        self.assertRaises(LookupError, self.a.discover, "web", 0.01)

    def test_a_refused_connection_ejects_its_instance(self):
        for port in [80, 81]:
            self.a.register("web", port)
        with self.assertRaises(ConnectionRefusedError), self.a.service("web").pick() as refusing:
            raise ConnectionRefusedError
        self.assertNotIn(refusing.address, {self.a.service("web").pick().address for _ in range(20)})

    def test_a_check_makes_its_instance_critical_and_the_log_says_why(self):
        problems = []

        def check():
            if problems:
                raise problems[0]

        self.a.register("web", 80, status="starting").set_check(check, every=0.02)
        self.a.discover("web")
        with self.assertLogs("tidings") as log:
            problems.append(OSError("no database"))
            eventually("it is logged", lambda: "OSError: no database" in str(log.output))
        eventually("it is critical", lambda: not healthy(self.a, "web"))

    def test_a_wrong_argument_is_named(self):
        self.assertRaisesRegex(TypeError, "check must be a function", self.a.register, "web", 80, check="/health")
        self.assertRaisesRegex(TypeError, "version has the type", self.a.register, "web", 80, version=print)

    def test_the_log_says_when_a_check_has_stopped_running(self):
        released = threading.Event()
        self.addCleanup(released.set)
        with self.assertLogs("tidings") as log:
            self.a.register("web", 80, check=released.wait, check_every=0.02, check_timeout=0.02)
            eventually("it is logged", lambda: any("has stopped running" in line for line in log.output))

    def test_members_and_their_events(self):
        events = self.a.events()
        self.member("b").leave()
        kinds = ((event.kind, event.member.name) for event in events if event.kind != "changed")
        self.assertEqual([next(kinds), next(kinds)], [("up", "b"), ("left", "b")])
        self.assertEqual(self.a.members()[0].state, "reachable")
        self.assertIn("tidings_members", self.a.metrics())

    def test_values_messages_and_queries(self):
        b = self.member("b")
        messages = self.a.subscribe("t")
        b.set_value("load/cpu", "0.7")
        b.publish("t", b"\xff\0")
        (value,) = next(values for values in self.a.watch_values("load/") if values)
        self.assertEqual((value.member.name, value.json()), ("b", 0.7))
        self.assertEqual([one.key for one in self.a.values("load/cpu") + self.a.values("load")], ["load/cpu"])
        self.assertEqual(messages.next(PATIENCE).data, b"\xff\0")

        def ask(data):
            return {one.member.name: (one.result, one.text or one.error) for one in self.a.query("t", data)}

        with b.answer("t", lambda query: str(1 / int(query.text))), self.assertLogs("tidings"):
            self.assertEqual((ask("2")["a"][0], ask("2")["b"]), ("no_handler", ("answered", "0.5")))
            self.assertIn("ZeroDivisionError", ask("0")["b"][1])
        eventually("the topic is free", lambda: ask("2")["b"][0] == "no_handler")

    def test_a_stream_ends_when_another_thread_closes_it_or_the_member_leaves(self):
        closed, left = self.a.subscribe("t"), self.a.subscribe("t")
        threading.Timer(0.05, closed.close).start()
        self.assertIsNone(closed.next(PATIENCE))
        self.assertFalse(self.a.may_miss_messages("t"))
        self.a.leave()
        self.assertEqual(list(left), [])
        self.assertTrue(self.a.may_miss_messages("t"))
        self.assertRaises(tidings.StoppedError, self.a.publish, "t", "")
        self.assertTrue(self.a.start().is_running)

    def test_bad_input_is_named(self):
        endless = []
        endless.append(endless)
        for error, text, mistake in [
            (ValueError, "65535, not 70000", lambda: self.a.register("web", 70000)),
            (TypeError, "port must be a number, not text", lambda: self.a.register("web", "80")),
            (TypeError, "tags must be a list", lambda: self.a.register("web", 80, tags="x")),
            (TypeError, '"k" of meta must be text, not 1', lambda: self.a.register("web", 80, meta={"k": 1})),
            (TypeError, 'no field "tag"', lambda: self.a.register("web", 80, tag="x")),
            (TypeError, "nested too deeply", lambda: self.a.publish("t", endless)),
            (ValueError, "the limit is 1024", lambda: self.a.publish("t", bytes(2000))),
            (ValueError, "timeout must be", lambda: self.a.discover("web", float("nan"))),
            (ValueError, "did you mean TIDINGS_CLUSTER", tidings.Member(clustr="x").start),
            (tidings.StartError, self.a.address, tidings.Member(bind=self.a.address).start),
            (tidings.StoppedError, "has not been started", tidings.Member().members),
        ]:
            with self.subTest(text):
                self.assertRaisesRegex(error, text, mistake)


class InEventLoop(WithMembers):
    def run_with_member(self, test):
        async def main():
            async with asyncio.timeout(PATIENCE), tidings.AsyncMember(name="b", join=self.a.address, **SETTINGS) as b:
                await test(b)

        asyncio.run(main())

    def test_a_cancelled_wait_loses_no_message(self):
        async def test(b):
            messages = b.subscribe("t")
            for number in range(50):
                waiting = asyncio.ensure_future(anext(messages))
                await asyncio.sleep(0)
                self.a.publish("t", str(number))
                waiting.cancel()
                self.assertEqual((await anext(messages)).json(), number)

        self.run_with_member(test)

    def test_two_starts_at_once_make_one_member(self):
        async def test(b):
            await b.leave()
            await asyncio.gather(b.start(), b.start())
            self.assertEqual([one.state for one in b.members() if one.name == "b"].count("reachable"), 1)

        self.run_with_member(test)

    def test_handlers_run_at_the_same_time(self):
        async def test(b):
            both = asyncio.Barrier(2)

            async def handler(query):
                await both.wait()
                return query.data

            b.answer("t", handler)
            queries = [await b.query("t", data, members=["b"]) for data in "xy"]
            self.assertEqual([answer.text for query in queries async for answer in query], ["x", "y"])

        self.run_with_member(test)

    def test_a_check_that_hangs_fails(self):
        async def test(b):
            (await b.register("web", 80)).set_check(asyncio.Event().wait, timeout=0.05)
            with self.assertLogs("tidings"):
                async for instances in b.service("web").watch():
                    if not instances:
                        break
                await asyncio.sleep(0.2)

        self.run_with_member(test)

    def test_a_loop_that_stands_still_is_critical_while_it_has_a_substitute(self):
        async def test(b):
            for service in ["web", "only"]:
                await b.register(service, 81)
            eventually("both serve", lambda: len(healthy(self.a, "web")) == 2)
            eventually("b is critical", lambda: len(healthy(self.a, "web")) == 1)
            self.assertEqual(len(healthy(self.a, "only")), 1)
            await asyncio.to_thread(eventually, "b serves again", lambda: len(healthy(self.a, "web")) == 2)

        self.a.register("web", 80)
        with self.assertLogs("tidings", "WARNING"):
            self.run_with_member(test)
