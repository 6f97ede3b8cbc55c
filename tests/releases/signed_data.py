"""Fills the data directories of two members with identities: rules, statements and a withheld instance."""

import ctypes
import json
import sys
import time
from pathlib import Path

from harness import etcd
from harness.endpoint import Endpoint
from harness.grpc import encode
from members import Member, run, until

# The folder of each identity in `identities`.
IDENTITIES = {"gamma": "agent/gamma", "delta": "agent/delta", "ann": "operator/ann", "stolen": "service/stolen"}
CLUSTER = "frozen"
CLAIMS = [
    *("removed", "prefix_removed", "superseded", "session_closed", "in_session", "holder_away"),
    *("weight", "maintenance", "override"),
]
TTL_S = 3600
GAMMA, DELTA = Endpoint("gamma", port_offset=2), Endpoint("delta", port_offset=3)


def store_signed_data(tidings: Path, options: dict[str, str]) -> None:
    """`options` are the members of the plan. Runs in a network namespace."""

    def start(agent: Endpoint, more: str = "") -> Member:
        planned = options[agent.name]
        return Member(tidings, agent.port_offset, agent.name, f"{planned} --data-dir {agent} {more}").ready()

    run(tidings, "ca", "init", "--cluster", CLUSTER, "--dir", "identities/ca")
    for folder, identity in IDENTITIES.items():
        run(tidings, "ca", "issue", identity, "--dir", "identities/ca", "--out", f"identities/{folder}")
    gamma = start(GAMMA)
    etcd.put(GAMMA, "/services/withheld/1", "127.0.0.1:7010")
    gamma.stop()
    save_dropped_removal(Path(DELTA.name))
    delta = start(DELTA)
    gamma = start(GAMMA, f"--join {delta.gossip}")
    until("gamma withholds its instance", Path("gamma/withheld.jsonl").exists)

    operator = ["--identity", "identities/ann", "--api", gamma.http]
    run(tidings, "policy", "apply", "policy.toml", *operator)
    run(tidings, "revoke", IDENTITIES["stolen"], *operator)
    until("delta has saved the revocation", lambda: "stolen" in text_of("delta/rules.jsonl"))

    lease = register_at_delta()
    delta.stop()
    change_at_gamma(lease)
    until("gamma has saved all claims", lambda: all(f'"{it}"' in text_of("gamma/statements.jsonl") for it in CLAIMS))
    gamma.kill()
    if "/services/deleted/1" not in text_of("delta/services.jsonl"):
        sys.exit("FAILED: delta has no copy that only a statement of gamma removes")
    for member in (gamma, delta):
        member.log.unlink()


def save_dropped_removal(folder: Path) -> None:
    """Writes what an agent has saved that has just dropped a removal. A real one does so only after seven days."""
    now_us = time.time_ns() // 1000
    clock = {"time_us": now_us, "horizons_us": [now_us, now_us], "informed_until_us": 0}
    folder.mkdir()
    entries = [{"format": 1, "entries": 1}, {"key": "clock", "clock": clock}]
    (folder / "statements.jsonl").write_text("".join(map(line_of_state_file, entries)))


def line_of_state_file(entry: object) -> str:
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    xxh3.restype, xxh3.argtypes = ctypes.c_uint64, [ctypes.c_char_p, ctypes.c_size_t]
    text = json.dumps(entry, separators=(",", ":"))
    return f'{{"checksum":{xxh3(text.encode(), len(text))},"entry":{text}}}\n'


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
