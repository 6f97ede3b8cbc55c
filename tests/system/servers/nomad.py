#!/usr/bin/env python3
"""Nomad takes an agent for Consul, and runs, deploys and stops a job with a service, a check and a template.

    tests/system/servers/nomad.py TIDINGS
"""

import json
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import ask
from harness.machine import Machine, agent_at
from harness.packages import from_conda_forge
from harness.relay import RELAY_PORT, Relay
from harness.waiting import until

VERSION = "1.11.3"
NOMAD_PORT, COUNT = 4646, 2
# As root, Nomad would change the machine's cgroups.
AS_NOBODY = ["unshare", "--map-user=65534", "--map-group=65534"]
# By default, Nomad asks for updates, asks the metadata addresses of four clouds, and looks for Docker's socket.
CONFIG = """
data_dir = "%(folder)s/nomad"
bind_addr = "127.0.0.1"
advertise {
  http = "127.0.0.1"
  rpc = "127.0.0.1"
  serf = "127.0.0.1"
}
disable_update_check = true
server {
  enabled = true
  bootstrap_expect = 1
}
client {
  enabled = true
  network_interface = "lo"
  cpu_total_compute = 1000
  options = {
    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce"
    "driver.allowlist" = "raw_exec"
  }
}
plugin "raw_exec" {
  config { enabled = true }
}
consul { address = "127.0.0.1:%(relay)d" }
"""
JOB = """
job "web" {
  group "web" {
    count = %(count)d
    network {
      port "http" {}
    }
    update { min_healthy_time = "1s" }
    service {
      name = "web"
      port = "http"
      tags = ["%(release)s"]
      check {
        type = "http"
        path = "/"
        interval = "1s"
        timeout = "1s"
      }
    }
    task "web" {
      driver = "raw_exec"
      config {
        command = "%(python)s"
        args = ["%(backend)s", "%(release)s", "${NOMAD_PORT_http}"]
      }
      resources { memory = 64 }
      template {
        data = "{{ range service \\"db\\" }}{{ .Address }}:{{ .Port }} {{ end }}"
        destination = "local/db"
        change_mode = "noop"
      }
    }
  }
}
"""
NEAR, FAR = agent_at(0), agent_at(1)


def start_nomad(machine: Machine, nomad: str) -> None:
    (machine.folder / "nomad.hcl").write_text(CONFIG % {"folder": machine.folder, "relay": RELAY_PORT})
    program = machine.start("nomad", *AS_NOBODY, nomad, "agent", "-config=nomad.hcl")
    program.wait_until("Nomad's node is ready", lambda: '"Status":"ready"' in ask(NOMAD_PORT, "/v1/nodes").text, 90)
    until("Nomad has registered itself", lambda: FAR.called("nomad") and FAR.called("nomad-client"), 60)
    print("Nomad's server and client are healthy services")


def deploy(machine: Machine, nomad: str, release: str) -> None:
    backend = Path(__file__).resolve().with_name("backend.py")
    values = {"count": COUNT, "release": release, "python": sys.executable, "backend": backend}
    (machine.folder / "web.hcl").write_text(JOB % values)
    plan = machine.start(f"plan-{release}", nomad, "job", "plan", "web.hcl")
    plan.wait(60)
    assert "All tasks successfully allocated" in plan.log(), "Nomad cannot place the job"
    # The command waits for the deployment, and Nomad ends that only when the agent says that the checks pass.
    machine.run(nomad, "job", "run", "web.hcl", seconds=180)
    assert ask(NOMAD_PORT, "/v1/job/web/deployment").body["Status"] == "successful"
    until(f"only {release} is registered", lambda: registered_tags() == [[release]] * COUNT)
    answers = [ask(int(address.split(":")[1]), "/").text.strip() for address in FAR.called("web")]
    assert answers == [release] * COUNT, answers
    print(f"{release} is deployed: another agent finds {COUNT} healthy instances, and they answer")


def registered_tags() -> list[list[str]]:
    return [entry["Service"]["Tags"] for entry in FAR.get("/v1/health/service/web")]


def add_database(port: int) -> None:
    service = {"Name": "db", "ID": f"db-{port}", "Address": "127.0.0.1", "Port": port}
    FAR.call("PUT", "/v1/agent/service/register", service)


def rendered() -> list[list[str]]:
    """The addresses in the file of each running allocation."""
    running = [one["ID"] for one in ask(NOMAD_PORT, "/v1/job/web/allocations").body if one["ClientStatus"] == "running"]
    return [sorted(ask(NOMAD_PORT, f"/v1/client/fs/cat/{one}?path=web/local/db").text.split()) for one in running]


def follow_database() -> None:
    assert rendered() == [["127.0.0.1:5001"]] * COUNT, rendered()
    add_database(5002)
    until("the templates have both", lambda: rendered() == [["127.0.0.1:5001", "127.0.0.1:5002"]] * COUNT, every=0.2)
    FAR.call("PUT", "/v1/agent/service/deregister/db-5001")
    until("the templates have the second", lambda: rendered() == [["127.0.0.1:5002"]] * COUNT, every=0.2)
    print("the templates follow a new and a removed instance")


def main() -> None:
    nomad = from_conda_forge("nomad", VERSION)
    with Machine(sys.argv[1]) as machine:
        machine.start_agent(0)
        machine.start_agent(1)
        relay = Relay()
        add_database(5001)
        start_nomad(machine, nomad)
        deploy(machine, nomad, "v1")
        follow_database()
        deploy(machine, nomad, "v2")
        machine.run(nomad, "job", "stop", "web")
        until("the service is gone", lambda: not registered_tags())
        checks = [check for check in NEAR.get("/v1/agent/checks").values() if check["ServiceName"] == "web"]
        assert not checks, checks
        print("the job is stopped, and its instances and checks are gone")
        print(f"{len(relay.answered)} requests; refused: {json.dumps(relay.refusals())}")
        assert relay.count("PUT /v1/agent/service/register") and not relay.refusals()


if __name__ == "__main__":
    main()
