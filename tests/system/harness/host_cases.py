"""Runs the cases of a script, each in a network of hosts of its own."""

import subprocess
import sys
from collections.abc import Callable, Sequence

from harness.agents import NO_ANSWER
from harness.hosts import Network, isolate

# A case returns what it has seen, or raises an AssertionError.
Case = Callable[[Network], str]


def expect(is_so: object, otherwise: str) -> None:
    if not is_so:
        raise AssertionError(otherwise)


def passes(binary: str, case: Case) -> bool:
    try:
        with Network(binary) as network:
            print(f"ok      {case.__name__}: {case(network)}")
    except (AssertionError, *NO_ANSWER, subprocess.SubprocessError) as error:
        print(f"FAILED  {case.__name__}: {error}")
        return False
    return True


def run_cases(all_cases: Sequence[Case], usage: str) -> int:
    """Runs the cases that the command line names after the agent, or all. Returns the exit code."""
    cases = {case.__name__: case for case in all_cases}
    if len(sys.argv) < 2 or not cases.keys() >= set(sys.argv[2:]):
        sys.exit(f"{usage}\nCases: {', '.join(cases)}")
    isolate()
    verdicts = [passes(sys.argv[1], cases[name]) for name in sys.argv[2:] or cases]
    print(f"{verdicts.count(True)} passed, {verdicts.count(False)} failed")
    return 0 if all(verdicts) else 1
