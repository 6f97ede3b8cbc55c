"""The applications for Go. Each folder in go/ is a module, so that a framework gets the libraries that it asks for."""

from functools import partial
from typing import Any

from originals import Consul, Etcd
from row import Row
from tools import BUILT, HERE, build, need, turn

REGISTERS_ONCE = "the provider registers only at its start"
LOST_WITH_THE_DATA = {"bare-a": REGISTERS_ONCE, "new-consumer": REGISTERS_ONCE}


def build_go(program: str) -> None:
    need("go", "golang-go")
    with turn("go"):
        build("env", "CGO_ENABLED=0", "go", "build", "-o", BUILT / "go" / program, cwd=HERE / "go" / program)


def go_row(name: str, program: str, api: str, **more: Any) -> Row:
    return Row(name, api, partial(build_go, program), lambda: [BUILT / "go" / program], **more)


ROWS = [
    go_row("go-consul", "consul", "consul", original=Consul, misses=LOST_WITH_THE_DATA),
    go_row("go-etcd", "etcd", "etcd", original=Etcd, misses=LOST_WITH_THE_DATA),
    go_row("go-nacos", "nacos", "nacos", reads_weights=True),
    # go-zero replaces its endpoints with the registry's list of members once a minute.
    go_row("go-zero", "go-zero", "etcd", original=Etcd, start_s=65),
]
