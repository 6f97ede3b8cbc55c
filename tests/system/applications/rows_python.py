"""The application for Python, which its guide quotes."""

import sys

from originals import Consul
from row import LOST_WITH_THE_DATA, Row
from tools import BUILT, HERE, build, turn

PACKAGE = "py-consul==1.8.0"
LIBRARIES = BUILT / "python" / PACKAGE


def install() -> None:
    with turn("pip"):
        if not LIBRARIES.exists():
            build(sys.executable, "-m", "pip", "install", "--quiet", "--target", LIBRARIES, PACKAGE)


ROWS = [
    Row(
        "python-consul",
        "consul",
        install,
        lambda: [sys.executable, "-B", HERE / "python/hello.py"],
        original=Consul,
        env={"PYTHONPATH": str(LIBRARIES)},
        misses=LOST_WITH_THE_DATA,
    )
]
