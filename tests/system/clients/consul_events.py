#!/usr/bin/env python3
"""`consul event` fires events at one agent, and `consul watch -type=event` at another one handles each of them once.

tests/system/clients/consul_events.py TIDINGS
"""

import base64
import json
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import HTTP_PORT
from harness.machine import Machine
from harness.packages import from_conda_forge

VERSION = "1.7.3"


def main() -> None:
    consul = from_conda_forge("consul", VERSION)
    with Machine(sys.argv[1]) as machine:
        machine.start_agent(0)
        machine.start_agent(1)
        near, far = ({"CONSUL_HTTP_ADDR": f"127.0.0.1:{HTTP_PORT + n}", "CHECKPOINT_DISABLE": "1"} for n in (0, 1))
        handled = machine.folder / "handled"
        watch = machine.start("watch", consul, "watch", "-type=event", "-name=deploy", "cat >>handled", env=far)
        watch.wait_until("the watch has begun", handled.exists)

        def payloads() -> list[bytes]:
            events = (event for line in handled.read_text().splitlines() for event in json.loads(line) or [])
            return [base64.b64decode(event["Payload"]) for event in events]

        for options in (["-name=deploy", "v1"], ["-name=other", "x"], ["-name=deploy", "-node=agent-0", "y"]):
            assert "Event ID" in machine.run(consul, "event", *options, env=near)
        machine.run(consul, "event", "-name=deploy", "-node=agent-1", "v2", env=near)
        watch.wait_until("the watch has the last event", lambda: b"v2" in payloads())
        assert payloads() == [b"v1", b"v2"], payloads()
        print("consul watch has handled its two events, each once")


if __name__ == "__main__":
    main()
