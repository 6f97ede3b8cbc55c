"""What the driver must know of an application. Each file rows_*.py has a list ROWS.

An application is one program with two roles:

    PROGRAM provider REGISTRY PORT     answers each call with its port
    PROGRAM consumer REGISTRY          makes about 20 calls a second, through its framework's discovery and balancer

REGISTRY is HOST:PORT. The consumer prints `call UNIX_MS ok PORT` or `call UNIX_MS failed TEXT` for each call, with the
time of the call's start.
"""

import importlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from registries import Registry
from tools import HERE

LOST_WITH_THE_DATA = dict.fromkeys(("bare-a", "new-consumer"), "the provider registers only at its start")


@dataclass(frozen=True)
class Row:
    name: str
    # A key of registries.PORTS.
    api: str
    # Installs and builds the program below tools.BUILT. It is called in every run, so it should keep what it has built.
    build: Callable[[], None]
    # PROGRAM. It is asked for after the build, in a network without a way out.
    command: Callable[[], Sequence[str | Path]]
    # The control, if a package has it.
    original: type[Registry] | None = None
    env: Mapping[str, str] = field(default_factory=dict)
    is_jvm: bool = False
    reads_weights: bool = False
    # How long the consumer may take to learn of an event.
    limit_s: float = 45
    # How long calls are counted after a restart. A client that has lost its registration must have noticed by then.
    hold_s: float = 15
    # How long the applications run before the first event.
    start_s: float = 10
    # The sum of the periods at which the client polls and its caches expire. Chance moves its figures by that much.
    poll_s: float = 0
    # Whether calls fail if the consumer's cache expires while its agent restarts.
    needs_its_agent: bool = False
    # The events that the client does not get over by its own design, each with the reason. See results.EVENTS.
    misses: Mapping[str, str] = field(default_factory=dict)
    # The most calls that an event may lose, without an allowance for chance.
    lost_max: Mapping[str, int] = field(default_factory=dict)
    # Whether each application is started with `tidings run`.
    is_under_run: bool = False


def all_rows() -> dict[str, Row]:
    modules = [importlib.import_module(file.stem) for file in sorted(HERE.glob("rows_*.py"))]
    return {row.name: row for module in modules for row in module.ROWS}
