"""What a caller chooses, the retry loop for any protocol, and settings."""

import collections
import threading
import time

import tidings
from support import PATIENCE, SETTINGS, WithMembers


class Choices(WithMembers):
    def ports(self, member, **options):
        return collections.Counter(member.service("web", **options).call(lambda at: int(at[-1])) for _ in range(100))

    def test_lookups_watches_and_calls_have_only_the_chosen_instances(self):
        self.a.register("web", 1, version="1.9.0")
        for options in [{"version": "2"}, {"tags": ["blue"]}, {"meta": {"disk": "ssd"}}]:
            service = self.a.service("web", **options)
            self.assertRaisesRegex(tidings.NoInstanceError, "no instance is selected", service.lookup)
            self.assertRaisesRegex(tidings.NoInstanceError, "no instance is selected", self.a.discover, service, 0.05)
            with self.a.register("web", 2) as second:
                fields = {"version": "2.1", "tags": ["blue"], "meta": {"disk": "ssd"}}
                threading.Timer(0.1, second.update, kwargs=fields).start()
                found = {*self.a.discover(service, PATIENCE), *service.lookup(), *service.watch().next()}
                self.assertEqual(([one.port for one in found], self.ports(self.a, **options)), ([2], {2: 100}))

    def test_the_zone_the_balancer_and_slow_start_decide_the_shares(self):
        member = self.enterContext(tidings.Member(zone="east", **SETTINGS))
        member.register("web", 1)
        self.ports(member, balancer="random", slow_start=3600)
        member.register("web", 2, zone="west")
        self.assertEqual(self.ports(member, balancer="round_robin"), {1: 50, 2: 50})
        self.assertEqual(self.ports(member, prefer_own_zone=True), {1: 100})
        self.assertLess(self.ports(member, balancer="random", slow_start=3600)[2], 30)

    def test_a_call_that_needs_its_owner_stays_there_although_it_fails(self):
        for port in range(1, 4):
            self.a.register("web", port)
        strict, keys = self.a.service("web", only_owner=True), [str(number) for number in range(60)]
        for key in keys * 2:
            pick = strict.pick(key=key)
            pick.finish("refused" if pick.address.endswith(":1") else "succeeded")
            self.assertTrue(pick.address.endswith(f":{strict.owner(key).port}"))
        self.assertEqual(strict.replicas("0"), tidings.Replicas(holders=[strict.owner("0")], receivers=[], away=0))

    def test_a_call_has_its_retries_and_its_deadline(self):
        for port in range(1, 7):
            self.a.register("web", port)
        discarded = []
        self.a.service("web", retries=4).call(str, idempotent=True, outcome=lambda _: 500, discard=discarded.append)
        self.assertEqual(len(set(discarded)), 4)
        self.assertRaisesRegex(TimeoutError, "web", self.a.service("web", deadline=0.05).call, lambda _: time.sleep(5))
        self.assertRaises(tidings.InvalidError, self.a.service("web").call, str, idempotent=True, outcome=str)

    def test_a_wrong_choice_says_what_is_right(self):
        for options, text in [({"retries": 8}, "0 to 7"), ({"balancer": "x"}, "ewma"), ({"version": "x y"}, ">=1.4")]:
            self.assertRaisesRegex(tidings.InvalidError, text, self.a.service, "web", **options)
        self.assertRaisesRegex(TypeError, "no option 'tag'.*tags", self.a.service, "web", tag="blue")

    def test_a_new_key_and_a_time_in_seconds_are_settings(self):
        self.assertNotEqual(tidings.generate_key(), tidings.generate_key())
        member = self.enterContext(tidings.Member(key=tidings.generate_key(), drain_delay=0.3, **SETTINGS))
        began = time.monotonic()
        member.drain()
        self.assertGreaterEqual(time.monotonic() - began, 0.3)
