"""A private cluster for tests. With pytest, it is the fixture `tidings_cluster`."""

import contextlib
import os
import secrets
from collections.abc import Iterator, Mapping

from tidings._member import Member
from tidings._process import leave_all, process

__all__ = ["private_cluster"]

# The beginnings of the settings that could lead a member into another cluster.
_OF_CLUSTER = ("cluster", "join", "bind", "advertise", "data_dir", "key", "identity", "tls", "accept", "allow")


@contextlib.contextmanager
def private_cluster() -> Iterator[Member]:
    """Gives the first member of a new cluster on loopback.

    Meanwhile the `TIDINGS_` variables are replaced, so that each member of this process and its children joins that
    cluster. In this process, settings in the code that name a cluster or its keys are left out too. At the end, the
    members that this process has started meanwhile leave.
    """
    earlier = set(process().members)
    saved = _replace_variables({"TIDINGS_CLUSTER": f"test-{secrets.token_hex(8)}", "TIDINGS_BIND": "127.0.0.1:0"})
    overruled = process().overruled
    try:
        process().overruled = _OF_CLUSTER
        first = Member().start()
        os.environ["TIDINGS_JOIN"] = first.address
        yield first
    finally:
        process().overruled = overruled
        _replace_variables(saved)
        leave_all(process().members - earlier)


def _replace_variables(variables: Mapping[str, str]) -> dict[str, str]:
    before = {name: os.environ.pop(name) for name in list(os.environ) if name.startswith("TIDINGS_")}
    os.environ.update(variables)
    return before
