"""Runs the same trials on every system, and writes each sample to results.json. Arguments: DIRECTORY [TRIALS].

With the further arguments PHASES PROGRAM..., it compares builds of the tidings member instead, and prints the figures.

Each cluster has one thread, and the thread has its own network namespace, which its processes inherit.
"""

import contextlib
import json
import os
import random
import re
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from processes import GROUP_BASE, MEMBERS, PORT, SEED, ProcessGroup, enter_new_network, holds_within, start_member

BUILDS = sys.argv[4:]
# A system that is another one with further variables.
VARIANTS = {"tidings-5s": ("tidings", {"PROBE_INTERVAL_S": "5"})}
SYSTEMS = BUILDS or ["tidings", *VARIANTS, "serf", "memberlist", "chitchat", "foca", "etcd", "ZooKeeper"]
WORK = Path(sys.argv[1])
TRIALS = int(sys.argv[2]) if len(sys.argv) > 2 else 10
ALL_PHASES = ["idle", "lookup", "change", "kill", "silence", "leave", "freezes", "loss10", "loss30"]
PHASES = sys.argv[3].split(",") if len(sys.argv) > 3 else ALL_PHASES
TIMEOUT_S = 40  # Longer than the 30 s after which serf, memberlist and foca repair a view.
WARM_S = 15 if BUILDS else 60  # chitchat detects crashes slowly until it has seen enough heartbeats.
CRASH_PERIOD_S = 5 if BUILDS else 13  # Lets the fast systems replace members at about the pace of the slow ones.
FRESH_S = 5
WINDOW_S = 10
SERVERS = {
    "etcd": f"etcd --listen-client-urls http://{SEED} --advertise-client-urls http://{SEED}",
    "ZooKeeper": "java -Dzookeeper.admin.enableServer=false -cp /usr/share/java/zookeeper.jar "
    f"org.apache.zookeeper.server.ZooKeeperServerMain {PORT} zookeeper 2000",
}

turn = threading.Lock()  # Only one system at a time does work that is measured in milliseconds.
barrier = threading.Barrier(len(SYSTEMS), timeout=4 * TIMEOUT_S * (TRIALS + 1))
aborted = threading.Event()


class Cluster:
    """The processes of one system, and what each member believes."""

    def __init__(self, system, samples):
        self.system = system
        self.directory = Path(tempfile.mkdtemp(dir=WORK))
        self.output = self.directory / "reports"
        self.log = self.output.open("w+")
        self.unread = ""
        self.processes = []
        self.server = None
        self.members = {}  # By name, oldest first.
        self.started = {}
        self.reports = defaultdict(lambda: ("-", 0))  # (observer, subject): (value, time)
        self.dropped = {}  # (observer, subject): time of the first drop
        self.samples = samples

    def close(self):
        for process in reversed(self.processes):
            process.kill()
        self.log.close()
        shutil.rmtree(self.directory)

    def add(self):
        name = str(len(self.started) + 1)
        self.started[name] = time.time()
        system, variables = VARIANTS.get(self.system, (self.system, {}))
        program = Path(system) if BUILDS else Path("target/release", system.lower())
        self.members[name] = start_member(program, name, self.output, **variables)
        self.processes.append(self.members[name])
        return name

    def tell(self, name, command):
        self.members[name].tell(command)

    def others(self, name):
        return [other for other in self.members if other != name]

    def pick(self, trial):
        """A different member for each trial, and never the seed."""
        return self.others("1")[trial % (len(self.members) - 1)]

    def read(self):
        *lines, self.unread = (self.unread + self.log.read()).split("\n")
        for nanoseconds, observer, subject, value in map(str.split, lines):
            self.reports[observer, subject] = (value, int(nanoseconds) / 1e9)
            if value == "-":
                self.dropped.setdefault((observer, subject), int(nanoseconds) / 1e9)

    def pairs(self):
        return {(name, other) for name in self.members for other in self.others(name)}

    def missing(self):
        self.read()
        return {pair for pair in self.pairs() if self.reports[pair][0] == "-"}

    def settle(self):
        """Waits until every member sees every other. The gaps that remain are recorded."""
        wait(lambda: not self.missing(), TIMEOUT_S)
        self.samples["gaps"].append(len(self.missing()))
        ended = {name: process.log() for name, process in self.members.items() if process.has_ended()}
        assert not ended, f"{self.system}: members {ended} ended by themselves"

    def timed(self, row, action, pairs, pattern):
        """Records the time from the action until the values of all pairs match, or None after the timeout."""
        def is_done():
            self.read()
            return all(re.fullmatch(pattern, self.reports[pair][0]) for pair in pairs)

        pause(random.uniform(0.2, 2.2))  # A random phase against all timers. ZooKeeper's tick is 2 s.
        with turn:
            start = time.time()
            action()
            wait(is_done, 0.4)
        is_in_time = wait(is_done, start + TIMEOUT_S - time.time())
        self.samples[row].append(max(self.reports[pair][1] for pair in pairs) - start if is_in_time else None)

    def usage(self):
        """Packets, bytes, wake-ups and CPU seconds so far, and resident bytes. Of serf, only the agents count."""
        pids = [int(self.reports.get((name, "pid"), [process.pid])[0]) for name, process in self.members.items()]
        pids += [self.server.pid] if self.server else []
        packets, size = re.search(r"packets (\d+) bytes (\d+)", run("nft", "list chain peers in")).groups()
        cpu = sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # The clock id of clock_getcpuclockid(3).
        pages = sum(int(Path(f"/proc/{pid}/statm").read_text().split()[1]) for pid in pids)
        memory = pages * os.sysconf("SC_PAGE_SIZE")
        heap = 1024 * sum(status(Path(f"/proc/{pid}"), "RssAnon") for pid in pids)
        threads = [thread for pid in pids for thread in Path(f"/proc/{pid}/task").iterdir()]
        wakes = {thread: status(thread, "voluntary_ctxt_switches") for thread in threads}
        counts = {"packets": int(packets), "bytes": int(size), "wakes": wakes}
        return {"time": time.time(), **counts, "cpu": cpu, "memory": memory, "heap": heap}


def status(task: Path, field: str) -> int:
    try:
        return int(re.search(rf"\n{field}:\s+(\d+)", (task / "status").read_text())[1])
    except OSError:  # The thread has ended.
        return 0


def start(cluster, warm_s=WARM_S):
    enter_new_network()
    if command := SERVERS.get(cluster.system):
        cluster.server = ProcessGroup(command.split(), cluster.directory / "server.log")
        cluster.processes.append(cluster.server)
        assert wait(is_listening, TIMEOUT_S), f"no server after: {command}"
        pause(5)
    for _ in range(MEMBERS):
        cluster.add()
        pause(random.uniform(0.5, 1))
    pause(warm_s)


def idle(cluster):
    for _ in range(TRIALS):
        before = cluster.usage()
        pause(WINDOW_S)
        after = cluster.usage()
        wakes = sum(max(0, count - before["wakes"].get(thread, 0)) for thread, count in after["wakes"].items())
        cluster.samples["wakes"].append(wakes / (after["time"] - before["time"]) / MEMBERS)
        for row in ["packets", "bytes", "cpu"]:
            cluster.samples[row].append((after[row] - before[row]) / (after["time"] - before["time"]) / MEMBERS)
        for row in ["memory", "heap"]:
            cluster.samples[row].append(after[row] / MEMBERS)


def lookup(cluster):
    for trial in range(2 * TRIALS):
        name = cluster.pick(trial)
        with turn:
            cluster.tell(name, "lookup")
            assert wait(lambda: cluster.read() or (name, "lookup") in cluster.reports, TIMEOUT_S)
        seconds, _ = cluster.reports.pop((name, "lookup"))
        if trial >= TRIALS:  # The first half warms up, which matters for Java.
            cluster.samples["lookup"].append(float(seconds))


def change(cluster):
    for trial in range(TRIALS):
        name, value = cluster.pick(trial), str(trial + 1)
        pairs = [(other, name) for other in cluster.others(name)]
        cluster.timed("change", lambda: cluster.tell(name, f"set {value}"), pairs, value)


def replace(cluster, row, end, period_s):
    """Ends the oldest member but the seed, and starts a new one, at most once per period."""
    for _ in range(TRIALS):
        began, name = time.time(), cluster.pick(0)
        pairs = {(other, name) for other in cluster.others(name) if began - cluster.started[other] > WARM_S}
        cluster.timed(row, lambda: end(name), pairs - cluster.missing(), "-")
        cluster.members.pop(name).kill()
        new = str(len(cluster.started) + 1)
        pairs = [pair for other in cluster.members for pair in [(other, new), (new, other)]]
        cluster.timed("join", cluster.add, pairs, r"\d+")
        pause(began + period_s - time.time())


def kill(cluster):
    replace(cluster, "kill", lambda name: os.killpg(cluster.members[name].pid, signal.SIGKILL), CRASH_PERIOD_S)


def silence(cluster):
    def end(name):
        os.killpg(cluster.members[name].pid, signal.SIGSTOP)
        rules = [f"faults ip daddr 127.0.1.{name}", f"out meta skgid {GROUP_BASE + int(name)}"]
        run("nft", "; ".join(f"add rule peers {rule} drop" for rule in rules))

    replace(cluster, "silence", end, CRASH_PERIOD_S)


def leave(cluster):
    if cluster.system != "chitchat":
        replace(cluster, "leave", lambda name: cluster.tell(name, "leave"), 5)


def freezes(cluster):
    for trial, seconds in enumerate([0.3] * 2 * TRIALS + [3] * TRIALS):
        name = cluster.pick(trial)
        pause(random.random())
        cluster.read()
        cluster.dropped.clear()
        began = time.time()
        os.killpg(cluster.members[name].pid, signal.SIGSTOP)
        pause(seconds)
        os.killpg(cluster.members[name].pid, signal.SIGCONT)
        pause(6)
        cluster.read()
        subjects = [subject for _, subject in cluster.dropped.keys() & cluster.pairs()]
        cluster.samples[f"freeze {seconds}"].append(subjects.count(name))
        cluster.samples["freeze others"].append(len(subjects) - subjects.count(name))
        if seconds == 3:
            times = [cluster.dropped.get((other, name)) for other in cluster.others(name)]
            cluster.samples["freeze reported"].append(None if None in times else max(times) - began)


def loss(cluster, percent):
    """One trial on a new cluster, which has not adapted to any loss or freeze."""
    start(cluster, FRESH_S)
    cluster.settle()
    barrier.wait()
    seen = cluster.pairs() - cluster.missing()
    cluster.dropped.clear()
    run("nft", f"add rule peers faults numgen random mod 100 < {percent} drop")
    pause(WINDOW_S)
    cluster.read()
    cluster.samples[f"loss {percent}"].append(len(cluster.dropped.keys() & seen))
    barrier.wait()


def measure(system):
    samples = defaultdict(list)
    if phases := [phase for phase in [idle, lookup, change, kill, silence, leave, freezes] if phase.__name__ in PHASES]:
        with contextlib.closing(Cluster(system, samples)) as cluster:
            for phase in [start, *phases]:
                phase(cluster)
                cluster.settle()
                print(f"{time.strftime('%X')} {system}: {phase.__name__} done\n", end="", flush=True)
                if phase in [start, idle, phases[-1]]:
                    barrier.wait()
    for percent in [percent for percent in [10, 30] if f"loss{percent}" in PHASES]:
        for _ in range(TRIALS):
            with contextlib.closing(Cluster(system, samples)) as cluster:
                loss(cluster, percent)
        print(f"{time.strftime('%X')} {system}: loss{percent} done\n", end="", flush=True)
    return samples


def pause(seconds):
    """Sleeps. Ends the thread if the run has failed or was interrupted."""
    if aborted.wait(max(0, seconds)):
        raise InterruptedError


def wait(condition, seconds):
    return holds_within(lambda: pause(0) or condition(), seconds)


def is_listening():
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.1.1", PORT)) == 0


def run(*command):
    return subprocess.check_output(command, text=True, timeout=TIMEOUT_S).strip()


def circumstances():
    versions = dict(re.findall(r'name = "(.*)"\nversion = "(.*)"', Path("Cargo.lock").read_text()))
    for system, package in [("serf", "serf"), ("etcd", "etcd-server"), ("ZooKeeper", "zookeeper")]:
        versions[system] = re.match(r"[\d.]+", run("dpkg-query", "-Wf", "${Version}", package))[0]
    versions["tidings"] = re.search(r'(?m)^version = "(.*)"', Path("../../Cargo.toml").read_text())[1]
    model = re.findall(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text()) or [os.uname().machine]
    return {
        "date": time.strftime("%Y-%m-%d"),
        "machine": f"{os.cpu_count()} cores of {model[0]}, Linux {os.uname().release}",
        "versions": {system: versions[system] for system in SYSTEMS if system not in VARIANTS},
        "rustc": run("rustc", "-V").split()[1],
        "trials": TRIALS,
    }


def save(this_run, samples):
    results = {"members": MEMBERS, "timeout_s": TIMEOUT_S, "run": this_run, "samples": samples}
    rounded = json.loads(json.dumps(results), parse_float=lambda text: float(f"{float(text):.4g}"))
    # One line for each list of samples.
    Path("results.json").write_text(re.sub(r"\n {4}(?!\")|\n {3}(?=])", " ", json.dumps(rounded, indent=1)) + "\n")


def compare(samples):
    for row in samples[BUILDS[0]]:
        for build in BUILDS:
            values = sorted(float("inf") if value is None else value for value in samples[build][row])
            listed = " ".join(f"{value:.3g}" for value in values)
            print(f"{row:14} {build}: median {statistics.median(values):.3g} of {listed}")


def main():
    assert 1 <= TRIALS <= 75, f"trials must be 1 to 75, not {TRIALS}"  # Each new member takes one of 254 addresses.
    assert set(PHASES) <= set(ALL_PHASES), f"phases must be some of {','.join(ALL_PHASES)}, not {','.join(PHASES)}"
    assert len(sys.argv) != 4, "name at least one program after the phases"
    assert len(set(BUILDS)) == len(BUILDS), "a program is named twice: make a copy of it"
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    this_run, began = {} if BUILDS else circumstances(), time.time()
    samples = dict.fromkeys(SYSTEMS)
    with ThreadPoolExecutor(len(SYSTEMS)) as pool:
        futures = {pool.submit(measure, system): system for system in SYSTEMS}
        try:
            for future in as_completed(futures):
                samples[futures[future]] = future.result()
        finally:
            aborted.set()
            barrier.abort()
    if BUILDS:
        compare(samples)
    else:
        save(this_run | {"duration_s": round(time.time() - began)}, samples)


main()
