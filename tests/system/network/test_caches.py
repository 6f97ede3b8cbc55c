"""A fleet of caches without a TTL, written as the guide says, beside a member that crashes again and again."""

import contextlib
import json
import random
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection

import pytest
from harness.agents import HTTP_PORT, NO_ANSWER, ask
from harness.hosts import firewall

pytestmark = pytest.mark.step("caches")

HOSTS = [f"127.0.1.{number}" for number in range(1, 6)]
KEYS = [f"key-{number}" for number in range(50)]
TOPIC = "cache/invalidate"
LASTS_S, STALE_MAX_S = 600, 6


class Cache:
    """Its entries are versions. `database` has, for each key, the times at which its versions were replaced."""

    def __init__(self, host, database, is_done):
        self.host, self.database, self.is_done = host, database, is_done
        self.entries, self.lock = {}, threading.Lock()
        self.is_connected, self.is_bypassed = False, False
        self.notices, self.hits, self.stale_s = [], [], 0

    def follow(self):
        headers = {}
        while not self.is_done.wait(0.1):
            connection = HTTPConnection(self.host, HTTP_PORT, timeout=20)
            with contextlib.suppress(*NO_ANSWER), contextlib.closing(connection):
                connection.request("GET", f"/v2/messages/{TOPIC}", headers=headers)
                response = connection.getresponse()
                self.is_connected = response.status == 200
                if self.is_connected:
                    headers["Last-Event-ID"] = response.headers["x-tidings-event-id"]
                for line in response:
                    field, _, value = line.decode().strip().partition(": ")
                    if field == "data":
                        self.take(json.loads(value))
                    elif field == "id":
                        headers["Last-Event-ID"] = value
                    if self.is_done.is_set():
                        break
            self.is_connected = False

    def take(self, event):
        with self.lock:
            if event["event"] == "missed":
                self.notices.append((time.monotonic(), event))
                self.entries.clear()
                self.is_bypassed = True
            else:
                self.entries.pop(event["data"], None)

    def serve(self):
        """Reads every key ten times a second, and changes one about twice a second."""
        unsent = [KEYS[0]]
        while not self.is_done.wait(0.1):
            with contextlib.suppress(*NO_ANSWER), self.lock:
                if self.is_bypassed:
                    self.is_bypassed = self.ask(f"/v2/topics/{TOPIC}").body.get("may_miss_messages", True)
                if self.is_connected and not self.is_bypassed:
                    self.read_all()
            if self.is_connected and not unsent and random.random() < 0.2:
                unsent.append(random.choice(KEYS))
                self.database[unsent[0]].append(time.monotonic())
            with contextlib.suppress(*NO_ANSWER):
                if unsent and self.ask(f"/v2/messages/{TOPIC}", "POST", {"data": unsent[0]}).status == 200:
                    unsent.clear()

    def read_all(self):
        self.hits += [time.monotonic()] * bool(self.entries)
        for key, replaced_at in self.database.items():
            version = self.entries.setdefault(key, len(replaced_at))
            if version < len(replaced_at):
                self.stale_s = max(self.stale_s, time.monotonic() - replaced_at[version])

    def ask(self, *request):
        return ask(HTTP_PORT, *request, host=self.host)


def start(machine, name, host, *options):
    seeds = ",".join(f"{other}:7900" for other in HOSTS if other != host)
    return machine.launch(name, "--cluster", "caches", "--join", seeds, *options, host=host)


def crash_loop(machine, is_done):
    crashes = 0
    while not is_done.wait(1):
        job = start(machine, "job", "127.0.2.1")
        is_done.wait(random.uniform(0.5, 4))
        job.stop(signal.SIGKILL)
        crashes += 1
    return crashes


class Fleet:
    def __init__(self, machine):
        self.machine = machine
        self.agents = {host: self.start(f"v1-{host[-1]}", host) for host in HOSTS}

    def start(self, name, host):
        return start(self.machine, name, host, "--data-dir", str(self.machine.folder / name))

    def replace(self, host, how, name=None):
        self.agents[host].stop(how)
        self.agents[host] = self.start(name or self.agents[host].name, host)
        self.agents[host].wait_until_ready()
        time.sleep(12)

    def deploy(self):
        for host in HOSTS:
            self.replace(host, signal.SIGTERM, f"v2-{host[-1]}")

    def restart(self):
        for how in (signal.SIGUSR2, signal.SIGKILL, signal.SIGUSR2, signal.SIGKILL):
            self.replace(HOSTS[2], how)


def partition(hosts):
    side = "{ " + ", ".join(hosts) + " }"
    rest = "{ " + ", ".join({*HOSTS, "127.0.2.1"} - set(hosts)) + " }"
    with firewall(f"ip saddr {side} ip daddr {rest} drop", f"ip saddr {rest} ip daddr {side} drop"):
        time.sleep(60)
    time.sleep(30)


def test_no_cache_serves_a_stale_entry_and_the_crash_loop_empties_none(machine):
    fleet, is_done, database = Fleet(machine), threading.Event(), {key: [] for key in KEYS}
    for agent in fleet.agents.values():
        agent.wait_until_ready()
    caches = [Cache(host, database, is_done) for host in HOSTS]
    ends = time.monotonic() + LASTS_S
    phases = {
        "only the crash loop": lambda: time.sleep(90),
        "rolling deployment": fleet.deploy,
        "one is cut off": lambda: partition(HOSTS[:1]),
        "restarts of an agent": fleet.restart,
        "two are cut off": lambda: partition(HOSTS[3:]),
        "only the crash loop again": lambda: time.sleep(max(60, ends - time.monotonic())),
    }
    with ThreadPoolExecutor(2 * len(caches) + 1) as pool, contextlib.ExitStack() as stack:
        stack.callback(is_done.set)
        tasks = [pool.submit(work) for cache in caches for work in (cache.follow, cache.serve)]
        crashes = pool.submit(crash_loop, machine, is_done)
        for name, phase in phases.items():
            check_phase(name, phase, caches)
    for task in tasks:
        task.result()
    print(f"{crashes.result()} crashes, {sum(map(len, database.values()))} invalidations")


def check_phase(name, phase, caches):
    began = time.monotonic()
    phase()
    notices = [event for cache in caches for at, event in cache.notices if at >= began]
    stale_s = max(cache.stale_s for cache in caches)
    print(f"{name}: {len(notices)} notices; the oldest stale entry so far was served after {stale_s:.1f} s")
    assert stale_s <= STALE_MAX_S
    assert not [one for one in notices if name.startswith("only") or one.get("member") == "job"]
    assert name != "rolling deployment" or all(one.get("restarted") for one in notices), notices
    assert all(time.monotonic() - cache.hits[-1] < 2 for cache in caches), "a cache is still bypassed"
