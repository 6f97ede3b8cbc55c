"""A Spring caller with the YAML of docs/interfaces/eureka.md finds a service at its agent, and does not register."""

import os
import re
import sys
import tempfile
import textwrap
from pathlib import Path

from harness.agents import HTTP_PORT, Agent, Process, ask
from harness.hosts import HAS_ONLY_LOOPBACK, only_loopback
from rows_java import build_java, spring
from tools import ROOT

CALLER = spring(5, "eureka")
PORT = 8080
# These take five seconds. A client that registers does so at its start.
CALLS = 100


def start_server(work: Path) -> Process:
    (work / "index.html").write_text("hello")
    command = [sys.executable, "-m", "http.server", str(PORT), "--bind", "127.0.0.1"]
    return Process(command, work / "server.log", cwd=work)


def start_caller(work: Path) -> Process:
    [block] = re.findall(r"(?s)```yaml\n(.*?) *```", (ROOT / "docs/interfaces/eureka.md").read_text())
    (work / "guide.yaml").write_text(textwrap.dedent(block))
    # The file replaces application.properties, which alone reads the address in the arguments.
    options = ["-Dspring.config.location=file:guide.yaml", "-Dspring.application.name=shop", "-Dserver.port=8081"]
    command = [*CALLER.command(*options, f"-Djava.io.tmpdir={work}"), "consumer", "unused:0"]
    return Process(command, work / "caller.log", cwd=work)


def check(work: Path) -> None:
    options = ["--cluster", "demo", "--eureka", "--service", f"name=hello,addr=:{PORT}"]
    with start_server(work), Agent(os.environ["TIDINGS"], "a", *options, log=work / "agent.log") as agent:
        agent.wait_until_ready()
        with start_caller(work) as caller:
            caller.wait_until("its calls are answered", lambda: caller.log().count(" ok hello\n") >= CALLS, 300, 0.5)
            registered = [one["name"] for one in ask(HTTP_PORT, "/eureka/apps").body["applications"]["application"]]
            assert registered == ["HELLO"], registered


def main() -> None:
    if HAS_ONLY_LOOPBACK not in os.environ:
        build_java(CALLER)
    only_loopback()
    with tempfile.TemporaryDirectory() as work:
        check(Path(work))
    print(f"from-eureka: {CALLS} calls were answered, and the caller has not registered")


if __name__ == "__main__":
    main()
