"""Times a pick beside a request of py-consul, and gives the memory that a member adds. picks.sh runs this."""

import importlib
import os
import re
import statistics
import timeit
from collections.abc import Callable
from pathlib import Path


def microseconds(work: Callable[[], object], number: int) -> float:
    return statistics.median(timeit.repeat(work, number=number, repeat=7)) / number * 1e6


def resident_mib() -> float:
    return int(re.findall(r"VmRSS:\s+(\d+)", Path("/proc/self/status").read_text())[0]) / 1024


def main() -> None:
    client = importlib.import_module("consul").Consul(port=int(os.environ["HTTP_PORT"]))
    before = resident_mib()
    with importlib.import_module("tidings").Member() as member:
        member.discover("web")
        web = member.service("web")
        pick = microseconds(lambda: web.pick().finish("succeeded"), 50_000)
        added = resident_mib() - before
        request = microseconds(lambda: client.health.service("web", passing=True), 300)
    print(f"Python: a pick {pick:.2f} µs, a request {request:.0f} µs, 1 to {request / pick:.0f}; {added:.1f} MiB")


main()
