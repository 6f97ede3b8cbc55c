#!/usr/bin/env python3
"""Registers and removes 100,000 leased instances with new ids at three agents, and measures their memory and files.

    benches/churn.py TIDINGS [--count 100000] [--clients 12] [--ttl 90] [--at-one] [--rest SECONDS]

Each client uses Eureka's API over one connection, and removes an instance before it registers the next. The benchmark
fails if a request is refused, if an instance stays in a view, or if a fresh registration does not reach all agents.

Needs Linux, ip (iproute2), and the right to make a network namespace, in which everything runs.
"""

import argparse
import contextlib
import json
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from http.client import HTTPConnection
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from harness.agents import GOSSIP_PORT, HTTP_PORT, NO_ANSWER, Agent, Answer
from harness.endpoint import Endpoint, Failed, eureka_registration
from harness.hosts import only_loopback
from harness.waiting import until

AGENTS = 3
SERVICES = 20
ADDRESS = "127.0.0.1:80"
SAMPLE_EVERY_S = 0.5
WAIT_S = 30
# A client gives up after this many requests without a response.
UNANSWERED_MAX = 10
MIB = 1 << 20
FIGURES = {"RSS, MiB": ".1f", "data directory, MiB": ".2f", "agent_statements": ",.0f"}


class MeasuredAgent(Agent):
    def __init__(self, program: str, number: int, folder: Path) -> None:
        self.api, self.data = Endpoint(f"a{number}", port_offset=number), folder / str(number)
        self.samples: dict[str, list[float]] = {figure: [] for figure in FIGURES}
        options = (
            f"--cluster churn --eureka --bind 127.0.0.1:{GOSSIP_PORT + number} --http 127.0.0.1:{HTTP_PORT + number}"
        )
        options += f" --join 127.0.0.1:{GOSSIP_PORT}" if number else ""
        log = folder / f"{self.api}.log"
        super().__init__(program, self.api.name, *options.split(), "--data-dir", str(self.data), log=log)

    def has_joined(self) -> bool:
        return self.api.ask("GET", "/readyz").status == 200 and len(self.api.get("/v2/members")["members"]) == AGENTS

    def sample(self) -> None:
        if self.has_ended():
            raise ChildProcessError(f"{self.api} has ended with code {self.returncode}")
        status = dict(line.split(":", 1) for line in Path(f"/proc/{self.pid}/status").read_text().splitlines())
        # The kernel's peak also covers the time between samples.
        self.samples["RSS, MiB"] += [int(status[name].split()[0]) / 1024 for name in ("VmHWM", "VmRSS")]
        self.samples["data directory, MiB"].append(sum(map(size_of, self.data.iterdir())) / MIB)
        with contextlib.suppress(KeyError, Failed):
            self.samples["agent_statements"].append(self.api.get("/v2/stats")["stats"]["agent_statements"])


def size_of(file: Path) -> int:
    try:
        return file.stat().st_size
    except FileNotFoundError:
        # A compaction has just renamed it.
        return 0


def run_client(agent: Endpoint, numbers: range, ttl_s: int) -> Counter[str]:
    """Counts the refused requests by their method and status, and prints the first of each kind."""
    refused: Counter[str] = Counter()
    with contextlib.closing(HTTPConnection(agent.ip, HTTP_PORT + agent.port_offset, timeout=WAIT_S)) as connection:
        for number in numbers:
            app, name = f"s{number % SERVICES}", f"i{number}"
            registration = json.dumps(eureka_registration(app, name, ADDRESS, ttl_s)).encode()
            for method, path, body in [("POST", app, registration), ("DELETE", f"{app}/{name}", None)]:
                answer = send(connection, method, f"/eureka/apps/{path}", body)
                if not 200 <= answer.status < 300:
                    kind = f"{method} {answer.status}" if answer.status else "no response"
                    if not refused[kind]:
                        print(f"{name} at {agent}: {kind}: {answer.text.strip()}")
                    refused[kind] += 1
            if refused["no response"] >= UNANSWERED_MAX:
                raise ConnectionError(f"{agent} has left {UNANSWERED_MAX} requests without a response")
    return refused


def send(connection: HTTPConnection, method: str, path: str, body: bytes | None) -> Answer:
    """The status is 0 if there is no response."""
    try:
        connection.request(method, path, body, {"Content-Type": "application/json"})
        return Answer.read(connection.getresponse())
    except NO_ANSWER as error:
        connection.close()
        return Answer(0, {}, repr(error))


def churn(agents: list[MeasuredAgent], options: argparse.Namespace) -> bool:
    """True if all requests were accepted."""
    targets = [agents[0 if options.at_one else n % AGENTS].api for n in range(options.clients)]
    start = time.monotonic()
    with ThreadPoolExecutor(options.clients) as pool:
        shares = [range(n, options.count, options.clients) for n in range(options.clients)]
        clients = [pool.submit(run_client, at, share, options.ttl) for at, share in zip(targets, shares, strict=True)]
        while wait(clients, SAMPLE_EVERY_S).not_done:
            for agent in agents:
                agent.sample()
    seconds = time.monotonic() - start
    refused = sum((client.result() for client in clients), Counter[str]())
    print(
        f"{options.count:,} registrations and removals in {seconds:.1f} s, {options.count / seconds:,.0f} of each a second"
    )
    print(
        f"refused requests: {refused.total():,}", *(f"{kind}: {count:,}" for kind, count in refused.items()), sep="; "
    )
    return not refused


def comes_true(what: str, is_so: Callable[[], bool], since: float) -> bool:
    try:
        until(what, is_so, WAIT_S, every=0.002, despite=(Failed,))
    except TimeoutError as error:
        print(f"FAILED: {error}")
        return False
    print(f"{what} after {(time.monotonic() - since) * 1000:.0f} ms")
    return True


def fresh_registration_spreads(at: Endpoint, agents: list[Endpoint]) -> bool:
    start, service = time.monotonic(), f"fresh-{at}"
    try:
        at.eureka_register(service, "1", ADDRESS, 2 * WAIT_S)
    except Failed as error:
        print(f"FAILED: a fresh registration at {at} is refused: {error}")
        return False
    what = f"a fresh registration at {at} is in all views"
    return comes_true(what, lambda: all(agent.called(service) for agent in agents), start)


def print_figures(agents: list[MeasuredAgent]) -> None:
    print("\n| at the start / peak / at the end |", *(f"{agent.api} |" for agent in agents))
    print("|---" * (1 + AGENTS) + "|")
    for figure, form in FIGURES.items():
        series = [agent.samples[figure] for agent in agents]
        if all(series):
            print(f"| {figure} |", *(f"{one[0]:{form}} / {max(one):{form}} / {one[-1]:{form}} |" for one in series))


def measure(agents: list[MeasuredAgent], options: argparse.Namespace) -> bool:
    until("the agents know each other", lambda: all(agent.has_joined() for agent in agents), despite=(Failed,))
    apis = [agent.api for agent in agents]
    for agent in agents:
        agent.sample()
    results = [churn(agents, options)]
    results += [comes_true("all views are empty", lambda: not any(api.instances() for api in apis), time.monotonic())]
    results += [fresh_registration_spreads(at, apis) for at in apis]
    time.sleep(options.rest)
    for agent in agents:
        agent.sample()
    print_figures(agents)
    return all(results)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tidings")
    parser.add_argument("--count", type=int, default=100_000, help="the number of instances")
    parser.add_argument("--clients", type=int, default=12, help="the number of connections, each with a thread")
    parser.add_argument("--ttl", type=int, default=90, help="the seconds of each lease; the default is Eureka's")
    parser.add_argument("--at-one", action="store_true", help="send all requests to the first agent")
    parser.add_argument("--rest", type=float, default=0, help="the seconds without requests before the last sample")
    options = parser.parse_args()
    only_loopback()
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        agents = [MeasuredAgent(options.tidings, 0, Path(folder))]
        stack.enter_context(agents[0]).wait_until_ready()
        agents += [stack.enter_context(MeasuredAgent(options.tidings, n, Path(folder))) for n in range(1, AGENTS)]
        has_passed = measure(agents, options)
    sys.exit(not has_passed)


if __name__ == "__main__":
    main()
