#!/usr/bin/env python3
"""npm's eureka-js-client registers, renews, finds instances of any interface, and cancels.

    tests/system/clients/eureka_for_node.py TIDINGS
"""

import json
import shutil
import signal
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import HTTP_PORT, Process
from harness.machine import Machine, agent_at
from harness.packages import from_debian, from_npm

VERSION = "4.5.0"
CLIENT = str(Path(__file__).resolve().parent / "node/eureka.cjs")


def expect(client: Process, after: str, *ports: int) -> None:
    """Waits until the client finds these ports, by the application's name and by its virtual address."""
    start = len(client.log())
    line = "sees " + json.dumps([ports, ports], separators=(",", ":"))
    client.wait_until(f"the client has {ports} after {after}", lambda: line in client.log()[start:])
    print(f"after {after}, the client has the ports {ports}")


def main() -> None:
    from_debian("npm", "npm")
    node_env = from_npm("eureka-js-client", VERSION)
    with Machine(sys.argv[1]) as machine:
        machine.start_agent(0, "--eureka")
        far_agent = machine.start_agent(1, "--eureka")
        near, far = (
            machine.start(f"web-{n}", "node", CLIENT, str(HTTP_PORT + n), f"web-{n}", str(9000 + n), env=node_env)
            for n in (0, 1)
        )
        expect(near, "two registrations", 9000, 9001)
        far.wait_until("a heartbeat is accepted", lambda: "heartbeat\n" in far.log())
        agent_at(0).call("PUT", "/v1/agent/service/register", {"Name": "web", "Address": "127.0.0.1", "Port": 9002})
        expect(near, "a registration through Consul's API", 9000, 9001, 9002)
        agent_at(1).set_maintenance("web/web-1")
        expect(near, "maintenance", 9000, 9002)
        agent_at(1).set_maintenance("web/web-1", is_on=False)
        expect(near, "its end", 9000, 9001, 9002)

        far_agent.stop(signal.SIGTERM)
        expect(near, "the end of the other agent", 9000, 9002)
        shutil.rmtree(machine.folder / "agent-1")
        machine.start_agent(1, "--eureka")
        expect(near, "its start without data", 9000, 9001, 9002)
        far.stop(signal.SIGTERM)
        assert far.returncode == 0
        expect(near, "a cancellation", 9000, 9002)


if __name__ == "__main__":
    main()
