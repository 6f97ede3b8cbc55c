#!/usr/bin/env python3
"""Compares 1,000 watchers at an agent and at a single etcd or ZooKeeper from Debian, three times in turn. Needs root.

    benches/watchers.py etcd|zookeeper TIDINGS

The changes for tidings are written at another agent. With ZooKeeper, both keep their data in memory.
"""

import resource
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/system"))

from harness.agents import HTTP_PORT, Process
from harness.builds import go_client
from harness.endpoint import ZOOKEEPER_PORT
from harness.machine import Machine
from harness.packages import ETCD_FOR_GO, ZOOKEEPER_FOR_GO, ZOOKEEPER_JAR, need

NEEDED = {"etcd": ["etcd", ETCD_FOR_GO], "zookeeper": [ZOOKEEPER_JAR, ZOOKEEPER_FOR_GO]}
ETCD_PORT = 2379
REST_S = 3


def measure(machine: Machine, watchers: Path, server: Process, written: int, watched: int) -> str:
    time.sleep(REST_S)
    return machine.run(watchers, f"127.0.0.1:{written}", f"127.0.0.1:{watched}", str(server.pid), seconds=600).strip()


def at_agents(machine: Machine, watchers: Path, api: str) -> None:
    port = HTTP_PORT if api == "etcd" else ZOOKEEPER_PORT
    options = ["--etcd" if api == "etcd" else f"--zookeeper 127.0.0.1:{port + number}" for number in (0, 1)]
    _, watched = machine.start_cluster(*options)
    print("tidings:", measure(machine, watchers, watched, port, port + 1))


def at_original(machine: Machine, watchers: Path, api: str) -> None:
    if api == "etcd":
        print("etcd:", measure(machine, watchers, machine.start("etcd", "etcd"), ETCD_PORT, ETCD_PORT))
        return
    settings = f"dataDir={machine.folder}/data\nclientPort={ZOOKEEPER_PORT}\ntickTime=2000\nmaxClientCnxns=0\n"
    (machine.folder / "zoo.cfg").write_text(settings)
    java = ["java", "-cp", ZOOKEEPER_JAR, "-Dzookeeper.admin.enableServer=false"]
    server = machine.start("zookeeper", *java, "org.apache.zookeeper.server.ZooKeeperServerMain", "zoo.cfg")
    print("ZooKeeper:", measure(machine, watchers, server, ZOOKEEPER_PORT, ZOOKEEPER_PORT))


def main(api: str, tidings: str) -> None:
    need("go", "ip", *NEEDED[api])
    watchers = go_client(Path(__file__).with_name(f"{api}_watchers"), f"{api}-watchers")
    resource.setrlimit(resource.RLIMIT_NOFILE, (8192, 8192))
    if api == "zookeeper":
        tempfile.tempdir = "/dev/shm"
    for run in [at_agents, at_original] * 3:
        with Machine(tidings) as machine:
            run(machine, watchers, api)


if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[1] not in NEEDED:
        sys.exit(__doc__)
    main(*sys.argv[1:])
