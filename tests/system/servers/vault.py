#!/usr/bin/env python3
"""Vault registers itself with `service_registration "consul"`, and only an unsealed Vault gets calls.

    tests/system/servers/vault.py TIDINGS
"""

import json
import signal
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))

from harness.agents import DNS_PORT, ask
from harness.machine import Machine, agent_at
from harness.packages import from_conda_forge, from_debian
from harness.relay import RELAY_PORT, Relay
from harness.waiting import until

VERSION = "2.0.1"
VAULT_PORT = 8200
# Vault is `active` only with a storage that can elect a leader. It asks for no updates, and sends no telemetry.
CONFIG = f"""
disable_mlock = true
api_addr = "http://127.0.0.1:{VAULT_PORT}"
cluster_addr = "https://127.0.0.1:{VAULT_PORT + 1}"
storage "raft" {{ path = "." }}
listener "tcp" {{
  address = "127.0.0.1:{VAULT_PORT}"
  tls_disable = true
}}
service_registration "consul" {{ address = "127.0.0.1:{RELAY_PORT}" }}
"""
NEAR, FAR = agent_at(0), agent_at(1)


def operate(path: str, body: object = None, token: str = "") -> dict:
    answer = ask(VAULT_PORT, f"/v1/sys/{path}", "PUT", body, {"X-Vault-Token": token}, seconds=60)
    assert answer.status < 300, answer
    return answer.body


def seal_status() -> list[str]:
    """Only Vault's own agent knows the name of the check."""
    return [check["Status"] for check in NEAR.get("/v1/health/checks/vault") if check["Name"] == "Vault Sealed Status"]


def active(machine: Machine) -> list[str]:
    return machine.run("dig", "+short", "@127.0.0.1", "-p", str(DNS_PORT), "active.vault.service.consul").split()


def expect_sealed(machine: Machine) -> None:
    until("Vault's check is critical", lambda: seal_status() == ["critical"])
    until("another agent knows that", lambda: FAR.get("/v1/health/service/vault") and not FAR.called("vault"))
    assert not active(machine)
    print("sealed: Vault is registered, its check is critical, and it gets no calls")


def main() -> None:
    vault = from_conda_forge("vault", VERSION)
    from_debian("dig", "bind9-dnsutils")
    with Machine(sys.argv[1]) as machine:
        machine.start_agent(0)
        machine.start_agent(1, "--dns", f"127.0.0.1:{DNS_PORT}")
        relay = Relay()
        (machine.folder / "vault.hcl").write_text(CONFIG)
        server = machine.start("vault", vault, "server", "-config=vault.hcl")
        server.wait_until("Vault answers", lambda: ask(VAULT_PORT, "/v1/sys/seal-status").status == 200, 60)
        expect_sealed(machine)

        secrets = operate("init", {"secret_shares": 1, "secret_threshold": 1})
        operate("unseal", {"key": secrets["keys"][0]})
        until("Vault is active", lambda: active(machine) == ["127.0.0.1"], 60, every=0.5)
        assert FAR.called("vault") == [f"127.0.0.1:{VAULT_PORT}"] and seal_status() == ["passing"]
        print("unsealed: active.vault.service.consul has its address")

        operate("seal", token=secrets["root_token"])
        expect_sealed(machine)
        server.stop(signal.SIGTERM)
        until("Vault is deregistered", lambda: not FAR.get("/v1/health/service/vault"))
        print("stopped: Vault is deregistered")
        print(f"{len(relay.answered)} requests; refused: {json.dumps(relay.refusals())}")
        assert relay.count("PUT /v1/agent/service/register") and not relay.refusals()


if __name__ == "__main__":
    main()
