"""The part `rolling` of catalogue.py: a rolling change of a large service, with clients that wait."""

import argparse
import contextlib
import statistics
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from agents import PATIENCE_S, Figures, ask, consul, host, instance_host, medians, running, tidings, wait_until
from readers import BlockingQuery, Template, processor_s

ROLLED_INSTANCES = 1_000
ROLLED_PER_SECOND = 5
WAITING_QUERIES = 10


def consul_client(program: str, folder: str) -> list[str]:
    options = f"-node=n1 -bind={host(1)} -client={host(1)} -data-dir={folder} -retry-join={host(0)} -retry-interval=1s"
    return [program, "agent", *options.split(), "-hcl=disable_update_check=true"]


class RollingChange:
    """Gives one instance after the other a new port at agent 0, and notes when each client of agent 1 knows it."""

    def __init__(self) -> None:
        # When each change was made.
        self.made_at: list[float] = []

    @staticmethod
    def register(number: int, port: int) -> None:
        body = {"ID": f"i{number}", "Name": "web", "Address": instance_host(number), "Port": port}
        ask(0, "/v1/agent/service/register", body | {"Tags": ["http", "prod"], "Meta": {"pod": f"pod-{number:08x}"}})

    def change(self, count: int) -> None:
        began = time.monotonic()
        for turn in range(count):
            time.sleep(max(0, began + turn / ROLLED_PER_SECOND - time.monotonic()))
            self.made_at.append(time.monotonic())
            self.register((len(self.made_at) - 1) % ROLLED_INSTANCES, 10_000 + len(self.made_at))

    def reader(self, delays_ms: list[float], port_text: str) -> Callable[[bytes], None]:
        """Gives a function for the answers of one client, in which `port_text` shows a port."""

        def on_answer(body: bytes) -> None:
            now = time.monotonic()
            for made_at in self.made_at[len(seen) :]:
                if port_text.format(10_001 + len(seen)).encode() not in body:
                    return
                seen.append(made_at)
                delays_ms.append((now - made_at) * 1e3)

        seen: list[float] = []
        return on_answer


def follow_file(path: Path, on_content: Callable[[bytes], None], is_over: Callable[[], bool]) -> None:
    version = None
    for _ in range(PATIENCE_S * 200):
        if is_over():
            return
        if (present := path.stat().st_mtime_ns) != version:
            version = present
            on_content(path.read_bytes())
        time.sleep(0.005)


def measure_rolling(commands: list[list[str]], template_program: str | None, changes: int) -> Figures:
    """Without a program for the template, a further blocking query stands for it, as in consul-template."""
    rolling, of_queries, of_template = RollingChange(), list[float](), list[float]()
    path = "/v1/health/service/web?passing"
    with contextlib.ExitStack() as stack:
        agents = [stack.enter_context(running(command)) for command in commands]
        wait_until("both agents answer", lambda: len(ask(1, "/v1/catalog/nodes")) == 2)
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(rolling.register, range(ROLLED_INSTANCES), [80] * ROLLED_INSTANCES))
        wait_until("all instances pass", lambda: len(ask(1, path)) == ROLLED_INSTANCES, 0.5)
        queries = WAITING_QUERIES + (template_program is None)
        for _ in range(queries):
            BlockingQuery(stack, host(1), path, rolling.reader(of_queries, '"Port":{},'))
        template = Template(stack, template_program, host(1), "web") if template_program else None
        time.sleep(1)
        before = [sum(processor_s(agent.pid) for agent in agents), template.processor_s() if template else 0]
        with ThreadPoolExecutor(1) as pool:
            if template:
                on_content = rolling.reader(of_template, ":{};")
                pool.submit(follow_file, template.file, on_content, lambda: len(of_template) >= changes)
            rolling.change(changes)
            wait_until("all clients know all changes", lambda: len(of_queries) >= queries * changes, 0.02)
        after = [sum(processor_s(agent.pid) for agent in agents), template.processor_s() if template else 0]
    agents_ms, template_ms = ((late - early) / changes * 1e3 for early, late in zip(before, after))
    return {
        "CPU time of both agents for a change": f"{agents_ms:.1f} ms",
        "a blocking query has it after": f"{statistics.median(of_queries):.0f} ms",
        "the slowest has it after": f"{max(of_queries):.0f} ms",
        "CPU time of the template for a change": f"{template_ms:.0f} ms" if template else "",
        "the template has it after": f"{statistics.median(of_template):.0f} ms" if template else "",
        "the slowest file has it after": f"{max(of_template):.0f} ms" if template else "",
    }


def compare_rolling(arguments: argparse.Namespace) -> list[tuple[str, Figures]]:
    runs: dict[str, list[Figures]] = {}
    for _ in range(arguments.runs):
        for program in arguments.programs:
            commands = [tidings(program, 0), tidings(program, 1, "--join", f"{host(0)}:7900")]
            runs.setdefault(program, []).append(measure_rolling(commands, program, arguments.changes))
        if arguments.consul:
            with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
                commands = [consul(arguments.consul, f"{folder}/0"), consul_client(arguments.consul, f"{folder}/1")]
                runs.setdefault("Consul", []).append(measure_rolling(commands, None, arguments.changes))
    return [(name, medians(figures)) for name, figures in runs.items()]
