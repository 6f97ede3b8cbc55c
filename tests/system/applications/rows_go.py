"""The applications for Go. Each folder in go/ is a module, so that a framework gets the libraries that it asks for."""

from functools import partial
from typing import Any

from originals import Consul, Etcd
from row import LOST_WITH_THE_DATA, Row
from tools import BUILT, build_go


def go_row(name: str, program: str, api: str, **more: Any) -> Row:
    # Nacos' client keeps its cache beside the program, so each process gets a link in its own folder.
    command = ["sh", "-ec", 'ln -s "$0" program; exec ./program "$@"', str(BUILT / "go" / program)]
    return Row(name, api, partial(build_go, program), lambda: command, **more)


ROWS = [
    go_row("go-consul", "consul", "consul", original=Consul, misses=LOST_WITH_THE_DATA),
    go_row("go-etcd", "etcd", "etcd", original=Etcd, misses=LOST_WITH_THE_DATA),
    go_row("go-nacos", "nacos", "nacos", reads_weights=True),
    # go-zero replaces its endpoints with the registry's list of members once a minute.
    go_row("go-zero", "go-zero", "etcd", original=Etcd, start_s=65),
]
