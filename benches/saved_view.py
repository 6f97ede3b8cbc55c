"""The part `saved` of catalogue.py: what a data directory adds to the CPU time and the memory of an agent."""

import argparse
import contextlib
import random
import time

from agents import (
    REQUEST_WAIT_S,
    Agent,
    Figures,
    data_dir,
    host,
    known_instances,
    medians,
    memory_bytes,
    running,
    start_owners,
    tidings,
    wait_for_quiet,
    wait_until,
    without_data_dir,
)
from readers import processor_s

# An agent saves its view once in this time.
SAVE_EVERY_S = 10


def measure_saved(owners: list[Agent], programs: list[str], total: int) -> list[Figures]:
    """Two readers of each program run at the same time, one with a data directory and one without."""
    numbers = range(len(owners), len(owners) + 2 * len(programs))
    commands = [
        command
        for program, number in zip(programs, numbers[::2])
        for command in (without_data_dir(program, number), tidings(program, number + 1))
    ]
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(running([*command, "--join", f"{host(0)}:7900"])) for command in commands]
        wait_until("the readers know all", lambda: all(known_instances(number) == total for number in numbers), 0.5)
        wait_until("they have saved", lambda: all((data_dir(n) / "view.jsonl").exists() for n in numbers[1::2]))
        wait_for_quiet()
        before, seconds = [processor_s(reader.pid) for reader in readers], 2 * SAVE_EVERY_S
        for _ in range(seconds):
            number = random.randrange(total)
            owners[number % len(owners)].tell(f"update i{number} weight={random.randrange(2, 60_000)}\n")
            time.sleep(1)
        shares = [(processor_s(reader.pid) - spent) / seconds for reader, spent in zip(readers, before)]
        peaks = [memory_bytes(reader.pid, "VmHWM") / 2**20 for reader in readers]
        for reader in readers:
            reader.terminate()
        for reader in readers:
            reader.wait(REQUEST_WAIT_S)
    return [
        {
            "share of a core without a data directory": f"{shares[at] * 100:.2f} %",
            "share of a core with one": f"{shares[at + 1] * 100:.2f} %",
            "peak of memory without a data directory": f"{peaks[at]:.0f} MiB",
            "peak of memory with one": f"{peaks[at + 1]:.0f} MiB",
            "peak of memory after a restart with it": f"{restarted_peak(commands[at + 1], numbers[at + 1], total)} MiB",
        }
        for at in range(0, len(readers), 2)
    ]


def restarted_peak(command: list[str], number: int, total: int) -> int:
    with running([*command, "--join", f"{host(0)}:7900"]) as reader:
        wait_until("the reader knows all again", lambda: known_instances(number) == total, 0.5)
        peak = memory_bytes(reader.pid, "VmHWM") >> 20
        reader.terminate()
        reader.wait(REQUEST_WAIT_S)
    return peak


def compare_saved(arguments: argparse.Namespace) -> list[tuple[str, Figures]]:
    with contextlib.ExitStack() as stack:
        owners = start_owners(stack, arguments.programs[0], arguments.instances)
        runs = [measure_saved(owners, arguments.programs, arguments.instances) for _ in range(arguments.runs)]
    return [(program, medians(list(figures))) for program, figures in zip(arguments.programs, zip(*runs))]
