"""Runs kazoo's own tests of its client, its watchers and its groups at a real ZooKeeper and at an agent.

Their harness would start servers of its own, so this file is also a plugin of pytest that gives it an address. Most of
the tests store data without an address, or delete folders and expect them to be gone. So an agent passes only a part
of them, and `--failed` names the others.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace

import kazoo
from harness.hosts import only_loopback
from kazoo.client import KazooClient
from kazoo.testing import harness
from original import AGENT, ORIGINAL, start_both
from rig import ROOT, Servers

PASSED_AT_AN_AGENT_MIN = 53
FILES = ["test_client.py", "test_watchers.py", "test_party.py"]


class OneServer(list):
    def start(self):
        pass


def pytest_configure():
    address = os.environ["KAZOO_SERVER"]
    server = SimpleNamespace(address=address, secure_address=address, running=True)
    harness.get_global_cluster = lambda: OneServer([server])
    # The harness appends this to the root of each test. An agent serves only the roots that it is given.
    harness.uuid = SimpleNamespace(uuid4=lambda: SimpleNamespace(hex=""))


def pytest_runtest_setup():
    client = KazooClient(os.environ["KAZOO_SERVER"], auth_data=[("digest", "super:test")])
    client.start()
    client.ensure_path("/kazootests")
    for child in client.get_children("/kazootests"):
        client.delete(f"/kazootests/{child}", recursive=True)
    client.stop()


def run(address):
    files = [Path(kazoo.__file__).parent / "tests" / name for name in FILES]
    command = [sys.executable, "-B", "-m", "pytest", "-p", "kazoo_suite", "-p", "no:cacheprovider", "-q", "-rpf"]
    command += ["--tb=no", *files]
    environment = os.environ | {"KAZOO_SERVER": address, "ZOOKEEPER_VERSION": "3.8.0", "COLUMNS": "200"}
    output = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=900, check=False).stdout
    failed = dict(re.findall(r"^FAILED \S+?::(\S+)(.*)", output, re.MULTILINE))
    return set(re.findall(r"^PASSED \S+?::(\S+)", output, re.MULTILINE)), failed


if __name__ == "__main__":
    only_loopback()
    program = Path(os.environ.pop("TIDINGS", ROOT / "target/debug/tidings")).resolve()
    with tempfile.TemporaryDirectory() as work, Servers(program, Path(work)) as servers:
        start_both(servers)
        (original, _), (ours, failed) = run(ORIGINAL), run(AGENT)
    if "--failed" in sys.argv:
        print(*(name + failed.get(name, "") for name in sorted(original - ours)), sep="\n")
    print(f"kazoo's tests: {len(original)} pass at ZooKeeper, and {len(original & ours)} of these at an agent")
    sys.exit(len(original & ours) < PASSED_AT_AN_AGENT_MIN)
