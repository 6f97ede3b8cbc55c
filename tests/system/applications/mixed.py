"""Three languages find and call each other, each through its own API and on its own host.

A Spring application on Eureka calls a Go service on etcd, and the library's example `shop`, which is a member itself.
Both pass each call on to the Spring application, so an answer shows that both directions work.
"""

import os
import re
import shutil

from harness.agents import HTTP_PORT, Process, node_command
from harness.hosts import ISOLATED, Host, isolate
from java.programs import LINE_5, Program
from registries import is_agent_ready
from rows_java import build_java
from stage import Stage, is_listening
from tools import BUILT, HERE, ROOT, build, need, turn

PAYMENTS = Program("payments", "Payments", "spring,web,eureka", LINE_5)
TILL = BUILT / "go/relay"
SHOP = BUILT.parent / "debug/examples/shop"
PORT = 8080
CALLS = 100


def build_all() -> None:
    build_java(PAYMENTS)
    need("go", "golang-go")
    with turn("go"):
        build("env", "CGO_ENABLED=0", "go", "build", "-o", TILL, "./relay", cwd=HERE / "go/etcd")
    build("cargo", "build", "--locked", "--example", "shop", cwd=ROOT)


def start_agent(stage: Stage, host: Host, name: str, *options: str) -> None:
    words = node_command(stage.binary, name, "--cluster", "shop", "--bind", f"{host.ip}:7900")
    words += ["--http", f"127.0.0.1:{HTTP_PORT}", *options]
    stage.start(host, f"agent-{name}", words, is_agent_ready, {"TIDINGS_KEY": stage.key})


def start_all(stage: Stage) -> Process:
    """Returns the Spring application."""
    seed, agent = f"{stage.a.ip}:7900", f"127.0.0.1:{HTTP_PORT}"
    start_agent(stage, stage.a, "a", "--eureka")
    start_agent(stage, stage.b, "b", "--join", seed, "--etcd", "--map-prefix", "services/ format=endpoints")
    stage.start(stage.b, "till", [TILL, agent, f"{stage.b.ip}:{PORT}"], lambda: is_listening(stage.b, PORT))
    settings = {"TIDINGS_CLUSTER": "shop", "TIDINGS_KEY": stage.key, "TIDINGS_JOIN": seed}
    stage.start(stage.c, "shop", [SHOP], lambda: stage.a.passing("shop"), settings)
    options = ["--spring.application.name=payments", f"--eureka.client.service-url.defaultZone=http://{agent}/eureka"]
    command = [*PAYMENTS.command(), *options]
    return stage.start(stage.a, "payments", command, lambda: is_listening(stage.a, PORT), is_jvm=True)


def is_steady(payments: Process) -> bool:
    outcomes = re.findall(r"^call \d+ (.*)\n", payments.log(), re.MULTILINE)
    return outcomes[-CALLS:] == ["ok till=paid shop=paid"] * CALLS


def main() -> None:
    if ISOLATED not in os.environ:
        build_all()
    isolate()
    logs = BUILT / "results/mixed"
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    with Stage(logs) as stage:
        payments = start_all(stage)
        payments.wait_until(f"{CALLS} calls in a row are answered", lambda: is_steady(payments), 180, every=0.5)
    print(f"mixed: {CALLS} calls in a row went from Spring to Go and to Rust, and from each back to Spring")


if __name__ == "__main__":
    main()
