"""Plays one row with one registry, in a network of its own, and saves the result: `play.py ROW SIDE`."""

import subprocess
import sys
import traceback

from events import Play
from harness.endpoint import Failed
from harness.hosts import isolate
from registries import Tidings
from results import Result, folder
from row import all_rows
from stage import Stage


def main(name: str, side: str) -> None:
    isolate()
    row, result = all_rows()[name], Result()
    registry = row.original if side == "original" and row.original else Tidings
    try:
        with Stage(folder(name, side)) as stage:
            Play(stage, row, registry(stage, row.api), result).run()
    except (OSError, subprocess.SubprocessError, Failed) as error:
        traceback.print_exc()
        result.abort = str(error) or repr(error)
    result.save(name, side)


if __name__ == "__main__":
    main(*sys.argv[1:])
