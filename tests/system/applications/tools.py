"""The folders of a run, and what installs programs, runs builds, and makes concurrent runs take turns."""

import contextlib
import fcntl
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

from harness.packages import from_debian
from harness.waiting import until

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
BUILT = Path(os.environ.get("APPLICATIONS") or ROOT / "target/applications")


def need(program: str, package: str) -> None:
    """Installs Debian's package, unless the program is there."""
    with turn("apt"):
        from_debian(program, package)


def build(*command: str | Path, cwd: Path = HERE) -> None:
    """Runs a command with a low priority, because other rows may be counting calls."""
    subprocess.run(["nice", "-n", "10", *command], cwd=cwd, check=True, timeout=3600)


def build_go(program: str) -> None:
    """Builds the module go/PROGRAM."""
    need("go", "golang-go")
    with turn(f"go-{program}"):
        build("env", "CGO_ENABLED=0", "go", "build", "-o", BUILT / "go" / program, cwd=HERE / "go" / program)


@contextlib.contextmanager
def turn(name: str, places: int = 1) -> Iterator[None]:
    """Waits until fewer than `places` others, in any run, are in a context with this name."""
    (BUILT / "locks").mkdir(parents=True, exist_ok=True)
    with contextlib.ExitStack() as stack:
        files = [stack.enter_context((BUILT / "locks" / f"{name}-{n}").open("w")) for n in range(places)]
        until(f"a turn for {name}", lambda: any(try_lock(file.fileno()) for file in files), 3600, every=0.2)
        yield


def try_lock(descriptor: int) -> bool:
    with contextlib.suppress(BlockingIOError):
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return True
    return False
