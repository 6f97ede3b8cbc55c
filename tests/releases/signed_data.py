"""Fills the data directories of two members with identities: rules, statements and a withheld instance."""

import shutil
import sys
from pathlib import Path

from harness import etcd
from harness.endpoint import Endpoint
from harness.grpc import encode
from harness.waiting import until
from members import Member, run

# The folder of each identity in `identities`.
IDENTITIES = {"gamma": "agent/gamma", "delta": "agent/delta", "ann": "operator/ann", "stolen": "service/stolen"}
CLUSTER = "frozen"
CLAIMS = [
    *("removed", "prefix_removed", "superseded", "session_closed", "in_session", "holder_away"),
    *("weight", "maintenance", "override"),
]
TTL_S = 3600
GAMMA, DELTA = Endpoint("gamma", port_offset=2), Endpoint("delta", port_offset=3)
STOLEN = Endpoint("stolen", port_offset=7)


def store_signed_data(tidings: Path, options: dict[str, str]) -> None:
    """`options` are the members of the plan. Runs in a network namespace."""

    def start(agent: Endpoint, more: str = "") -> Member:
        planned = options[agent.name]
        return Member(tidings, agent.port_offset, agent.name, f"{planned} --data-dir {agent} {more}").ready()

    run(tidings, "ca", "init", "--cluster", CLUSTER, "--dir", "identities/ca")
    for folder, identity in IDENTITIES.items():
        run(tidings, "ca", "issue", identity, "--dir", "identities/ca", "--out", f"identities/{folder}")
    gamma = start(GAMMA)
    operator = ["--identity", "identities/ann", "--api", gamma.http]
    run(tidings, "policy", "apply", "policy.toml", *operator)

    # The entries of a revoked holder are withheld.
    stolen = start(STOLEN, f"--join {gamma.gossip}")
    etcd.put(STOLEN, "/services/stolen/1", "127.0.0.1:7010")
    until("gamma has saved the entry", lambda: "/services/stolen/1" in text_of("gamma/statements.jsonl"))
    run(tidings, "revoke", IDENTITIES["stolen"], *operator)
    until("gamma withholds the entry", lambda: "/services/stolen/1" in text_of("gamma/withheld.jsonl"))
    stolen.kill()
    shutil.rmtree(STOLEN.name)

    delta = start(DELTA, f"--join {gamma.gossip}")
    until("delta has saved the revocation", lambda: "stolen" in text_of("delta/rules.jsonl"))

    lease = register_at_delta()
    delta.stop()
    change_at_gamma(lease)
    until("gamma has saved all claims", lambda: all(f'"{it}"' in text_of("gamma/statements.jsonl") for it in CLAIMS))
    gamma.kill()
    if "/services/deleted/1" not in text_of("delta/services.jsonl"):
        sys.exit("FAILED: delta has no copy that only a statement of gamma removes")
    for member in (gamma, delta, stolen):
        member.log.unlink()


def register_at_delta() -> int:
    """Returns the lease of the key `/services/revoked/1`."""
    for service in ["plain", "deleted", "prefixed", "weighted", "maintained"]:
        etcd.put(DELTA, f"/services/{service}/1", "127.0.0.1:7011")
    revoked, kept = etcd.grant(DELTA, TTL_S), etcd.grant(DELTA, TTL_S)
    etcd.put(DELTA, "/services/revoked/1", "127.0.0.1:7012", revoked)
    etcd.put(DELTA, "/services/leased/1", "127.0.0.1:7013", kept)
    DELTA.set_weight("/services/leased/1", 3)
    DELTA.eureka_register("overridden", "1", "127.0.0.1:7014", TTL_S)
    DELTA.eureka_override("overridden/1")
    until("gamma has these instances", lambda: len({at.get("/v2/view")["fingerprint"] for at in (GAMMA, DELTA)}) == 1)
    return revoked


def change_at_gamma(lease: int) -> None:
    """Their holder is stopped, so these changes are only in gamma's file of statements."""
    etcd.delete(GAMMA, "/services/deleted/1")
    etcd.call(GAMMA, "KV/DeleteRange", encode({1: "/services/prefixed/", 2: etcd.end_of("/services/prefixed/")}))
    etcd.revoke(GAMMA, lease)
    GAMMA.set_weight("/services/weighted/1", 7)
    GAMMA.operate("PUT", "/services/maintained/1", "/maintenance", {"reason": "disk swap"})


def text_of(file: str) -> str:
    return Path(file).read_text() if Path(file).exists() else ""
