"""Plays a day of production against tidings and against Consul, and prints a table of the lost calls in Markdown.

Ends with 0 if tidings reaches its goals, with 1 if it does not, and with 2 if a day could not be played.
"""

import argparse
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

from consul_fleet import ConsulFleet
from events import EVENTS
from fleet import Fleet
from harness.hosts import Network, isolate
from report import CONSUL_WAYS, RIVALS, missed_goals, table
from settings import CALL_TIMEOUT_S, DNS_TIMEOUT_S
from tally import Tally, Timeline
from tidings_fleet import TidingsFleet

SYSTEMS = ["tidings", "consul"]
PAGE = Path(__file__).parents[2] / "docs/reference/performance.md"
WARM_UP_S = 5
# A call counts for the event in which it starts. So an event begins before its first step, and ends after its last.
LEAD_IN_S = 0.2
LEAD_OUT_S = 2


def main() -> int:
    options = parse_arguments()
    isolate()
    try:
        for system in [options.only] if options.only else SYSTEMS:
            play_against(system, options)
        tidings = Tally(options.logs / "tidings", list(RIVALS))
        consul = Tally(options.logs / "consul", CONSUL_WAYS)
    except (OSError, ValueError, subprocess.SubprocessError) as error:
        print(f"FAILED: {error}; the logs are in {options.logs}", file=sys.stderr)
        return 2
    markdown = table(tidings, consul)
    print(markdown)
    if options.write:
        PAGE.write_text(re.sub(r"(?s)(?<=<!-- day -->\n).*(?=\n<!-- end of day -->)", markdown, PAGE.read_text()))
    missed = [f"MISSED: {goal}" for goal in missed_goals(tidings, consul)]
    print("\n".join(missed) or "tidings reaches all its goals", file=sys.stderr)
    return 1 if missed else 0


def parse_arguments() -> argparse.Namespace:
    def absolute(path: str) -> Path:
        return Path(path).absolute()

    parser = argparse.ArgumentParser(prog="benches/day/run.sh", description=__doc__)
    for name in ("tidings", "caller", "consul", "logs"):
        parser.add_argument(name, type=absolute, help=argparse.SUPPRESS)
    parser.add_argument("--only", choices=SYSTEMS, help="play one day; the other is that of the last run")
    parser.add_argument("--write", action="store_true", help="also put the table into docs/reference/performance.md")
    return parser.parse_args()


def play_against(system: str, options: argparse.Namespace) -> None:
    logs = options.logs / system
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    print(f"== {system}", file=sys.stderr)
    if system == "tidings":
        with Network(options.tidings) as network:
            play(TidingsFleet(network, logs, options.caller)).save(logs)
    else:
        with Network(options.consul) as network:
            play(ConsulFleet(network, logs)).save(logs)


def play(fleet: Fleet) -> Timeline:
    fleet.start()
    time.sleep(WARM_UP_S)
    events = {}
    start = time.time()
    for event in EVENTS:
        time.sleep(LEAD_IN_S)
        event.play(fleet)
        time.sleep(LEAD_OUT_S)
        end = time.time()
        print(f"{time.strftime('%T', time.gmtime(start))} {event.name}: {end - start:.0f} s", file=sys.stderr)
        events[event.name] = (start, end)
        start = end
    # The last calls must end too.
    time.sleep(DNS_TIMEOUT_S + CALL_TIMEOUT_S)
    return Timeline(events, fleet.own_restarts)


if __name__ == "__main__":
    sys.exit(main())
