"""Runs the table of faults against one caller. Each row has its own service, whose instances stay passing.

A caller prints `ready`. For each line `SERVICE NUMBER` on its input, it begins a POST or a gRPC call with a timeout of
2 s, and at its end prints `done SERVICE NUMBER ok` or `done SERVICE NUMBER failed`. The first word of a
service's name may be a preference: `zone`, `key`, and in Rust also `subset`, `session`, `group` and `region`.
"""

import collections
import dataclasses
import itertools
import re
import time
from pathlib import Path

from harness.hosts import shell
from harness.waiting import until

HERE = Path(__file__).parent
RATE = 30
# The calls before the fault open connections, and give the balancer its latencies.
HEALTHY_S = 2
RECOVERS_WITHIN_S = 5
# A row begins this long after the one before, so that the caller has about three at a time.
STAGGER_S = 9
FIRST_PORT = 9000
US_PORT = 8600
US_ADDRESS = "10.9.0.1"
# What the first two instances of a row have, and the others lack.
PREFERRED = {"zone": {"zone": "near"}, "group": {"group": "vip"}}


@dataclasses.dataclass(frozen=True)
class Fault:
    name: str
    # As servers.mjs names it.
    behaviour: str
    seconds: int
    hits_all: bool = False
    # Whether the other instances are deregistered when it ends.
    leaves_it_alone: bool = False
    # The rule by which the caller prefers the instances that it hits.
    preference: str = ""

    @property
    def calls_for_s(self):
        return HEALTHY_S + self.seconds + (2 * RECOVERS_WITHIN_S if self.hits_all or self.leaves_it_alone else 0)


# A minute includes the end of the first ejection.
BROKEN = Fault("broken", "fails", 60)
HUNG = Fault("hung", "hangs", 60)
REJECTING = Fault("rejecting", "rejects", 15)
OVERLOADED = Fault("overloaded", "queues", 20, hits_all=True)
ALL_BROKEN = Fault("all-broken", "fails", 20, hits_all=True)
ALL_HUNG = Fault("all-hung", "hangs", 20, hits_all=True)
LEFT_ALONE = Fault("left-alone", "fails", 6, leaves_it_alone=True)
TABLE = [
    *itertools.product([BROKEN, HUNG], [3, 2]),
    *itertools.product([OVERLOADED, ALL_BROKEN], [3, 2, 1]),
    (ALL_HUNG, 1),
    (LEFT_ALONE, 2),
    *itertools.product([REJECTING], [3, 2, 1]),
]


def preference_table(preferences):
    return [
        (dataclasses.replace(fault, name=f"{name}-{fault.name}", preference=name), 4)
        for name, fault in itertools.product(preferences, [BROKEN, HUNG])
    ]


@dataclasses.dataclass
class Row:
    fault: Fault
    ports: list[int]
    began_at: float = 0
    # Whether each call has succeeded, by its number. Call 0 is the first of the fault.
    results: dict[int, bool] = dataclasses.field(default_factory=dict)
    # The port of each request, and its seconds since the fault began.
    requests: list[tuple[int, float]] = dataclasses.field(default_factory=list)

    @property
    def service(self):
        return f"{self.fault.name}-{len(self.ports)}"

    @property
    def numbers(self):
        return range(-HEALTHY_S * RATE, (self.fault.calls_for_s - HEALTHY_S) * RATE)

    def failed_share(self, from_s=0):
        results = [is_ok for number, is_ok in self.results.items() if number >= from_s * RATE]
        return results.count(False) / len(results)

    def loads(self, from_s=0):
        """The requests of each instance during the fault, in even shares."""
        counts = collections.Counter(port for port, at_s in self.requests if from_s <= at_s < self.fault.seconds)
        return [counts[port] * len(self.ports) / max(counts.total(), 1) for port in self.ports]


class Trial:
    def __init__(self, machine, protocol, table=TABLE):
        abroad = start_region_us(machine) if any(fault.preference == "region" for fault, _ in table) else None
        self.agent = machine.start_agent(0, "--xds", *(["--peer", f"us=http://127.0.0.1:{US_PORT}"] if abroad else []))
        self.servers = machine.start("servers", "node", HERE / "servers.mjs", protocol, takes_input=True)
        self.hit_ports = {}
        ports = itertools.count(FIRST_PORT)
        self.rows = [Row(fault, list(itertools.islice(ports, size))) for fault, size in table]
        for row in self.rows:
            for port in row.ports:
                self.servers.tell(f"{port} works")
                fields = PREFERRED.get(row.fault.preference, {}) if port in row.ports[:2] else {}
                if row.fault.preference == "region" and port not in row.ports[:2]:
                    abroad.register(row.service, str(port), US_ADDRESS, port)
                else:
                    self.agent.register(row.service, str(port), port=port, **fields)
        instances = sum(len(row.ports) for row in self.rows)
        until("all instances listen", lambda: self.servers.log().count("listens") == instances)

    def run(self, caller):
        caller.wait_for_line("(?m)^ready$", 180)
        for row in self.rows:
            warm_up(caller, row.service)
        skipped = len(self.servers.log())
        calls = [
            (index * STAGGER_S + HEALTHY_S + number / RATE, index, number)
            for index, row in enumerate(self.rows)
            for number in row.numbers
        ]
        start = time.monotonic()
        for at_s, index, number in sorted(calls):
            time.sleep(max(0, start + at_s - time.monotonic()))
            self._change_instances(self.rows[index], number)
            caller.tell(f"{self.rows[index].service} {number}")
        result = re.compile(r"done (\S+) (-?\d+) (ok|failed)")
        until("all calls have ended", lambda: len(result.findall(caller.log())) == len(calls), every=1)
        results = result.findall(caller.log())
        requests = [(int(port), float(at)) for port, at in re.findall(r"got (\d+) (\S+)", self.servers.log()[skipped:])]
        for row in self.rows:
            row.results = {int(number): word == "ok" for service, number, word in results if service == row.service}
            row.requests = [(port, at - row.began_at) for port, at in requests if port in row.ports]
        return self.rows

    def _ports_to_hit(self, row):
        """With a preference, all that have had calls so far."""
        if row.fault.preference in ("", "key"):
            return row.ports if row.fault.hits_all else row.ports[: 2 if row.fault.preference else 1]
        return {int(port) for port in re.findall(r"got (\d+)", self.servers.log())} & set(row.ports)

    def _change_instances(self, row, number):
        if number == 0:
            row.began_at = time.time()
            # Overloaded instances can do half of their calls.
            milliseconds = 2 * 1000 * len(row.ports) // RATE
            self.hit_ports[row.service] = self._ports_to_hit(row)
            for port in self.hit_ports[row.service]:
                self.servers.tell(f"{port} {row.fault.behaviour} {milliseconds}")
        elif number == row.fault.seconds * RATE:
            for port in row.ports:
                self.servers.tell(f"{port} works")
            for port in row.ports[1:] if row.fault.leaves_it_alone else []:
                self.agent.call(f"/v2/registrations/{port}", "DELETE")


def start_region_us(machine):
    """An instance on loopback is not exported, so the machine gets another address."""
    shell(f"ip address add {US_ADDRESS}/32 dev lo")
    words = ["--cluster", "us", "--datacenter", "us", "--export", "*", "--data-dir", "us"]
    agent = machine.launch("us", *words, env={"TIDINGS_BIND": "127.0.0.1:7000"}, port=US_PORT)
    agent.wait_until_ready()
    return agent


def warm_up(caller, service):
    """The first call of a JVM may take longer than its timeout."""
    for attempt in range(10):
        caller.tell(f"{service} first-{attempt}")
        if caller.wait_for_line(f"done {service} first-{attempt} ", 60).endswith("ok"):
            return
    raise ConnectionError(f"no call to {service} has succeeded")
