"""Fills the data directories of two members that outlive the holder of their entries, and appends to a saved view."""

import re
import sys
from pathlib import Path

from harness import etcd
from harness.endpoint import Endpoint
from harness.waiting import until
from members import Member, run
from signed_data import IDENTITIES, text_of

# Zeta holds the entries, and has no data directory. Eta takes them on. Theta is killed before that.
ZETA = Endpoint("zeta", port_offset=4)
ETA = Endpoint("eta", port_offset=5)
THETA = Endpoint("theta", port_offset=6)
# Iota stops during its maintenance, and so its entry stays in that maintenance.
IOTA = Endpoint("iota", port_offset=8)
IN_MAINTENANCE = "/services/maintained/2"
ENTRIES = ["/services/handed/1", "outside/ext-2", IN_MAINTENANCE]
VIEW = "theta/view.jsonl"
# Together they exceed the 16 KiB above which a saved view is appended to.
LARGE_INSTANCES = 18


def store_handover(tidings: Path, options: dict[str, str]) -> None:
    """`options` are the members of the plan. Runs in a network namespace, after `store_signed_data`."""

    def start(agent: Endpoint, more: str) -> Member:
        run(tidings, "ca", "issue", f"agent/{agent}", "--dir", "identities/ca", "--out", f"identities/{agent}")
        return Member(tidings, agent.port_offset, agent.name, f"{options[agent.name]} {more}").ready()

    zeta = start(ZETA, "")
    eta = start(ETA, f"--data-dir eta --join {zeta.gossip}")
    theta = start(THETA, f"--data-dir theta --join {zeta.gossip}")
    iota = start(IOTA, f"--join {zeta.gossip}")
    register_entries(zeta)
    etcd.put(IOTA, IN_MAINTENANCE, "127.0.0.1:7022")
    iota.must("PUT", "/v2/maintenance", {"reason": "retired"})
    append_to_view(zeta)
    # After a later revocation, the saved view shows only members whose certificate is in view-identities.jsonl.
    run(tidings, "revoke", IDENTITIES["stolen"], "--identity", "identities/ann", "--api", zeta.http)
    until("theta has saved the revocation", lambda: "stolen" in text_of("theta/rules.jsonl"))
    until("theta has saved the entries", lambda: all(it in text_of("theta/statements.jsonl") for it in ENTRIES))
    until("theta has saved the maintenance", lambda: "holder_maintenance" in text_of("theta/statements.jsonl"))
    theta.kill()
    zeta.stop()
    iota.stop()
    until("eta has taken the entries on", lambda: all(it in text_of("eta/services.jsonl") for it in ENTRIES))
    until("eta has saved the maintenance", lambda: "inherited_maintenance" in text_of("eta/services.jsonl"))
    eta.kill()
    if not has_appended_changes():
        sys.exit(f"FAILED: {VIEW} has no appended changes; was it compacted?")
    for member in (zeta, eta, theta, iota):
        member.log.unlink()


def register_entries(zeta: Member) -> None:
    etcd.put(ZETA, "/services/handed/1", '{"Addr": "127.0.0.1:7020", "Metadata": {"team": "shop"}}')
    ZETA.set_weight("/services/handed/1", 6)
    etcd.put(ZETA, "/services/handed/deleted", "127.0.0.1:7021")
    until("theta has saved the key", lambda: "handed/deleted" in text_of("theta/statements.jsonl"))
    etcd.delete(ZETA, "/services/handed/deleted")
    service = {"ID": "ext-2", "Service": "legacy", "Port": 3304, "Tags": ["old"]}
    check = {"CheckID": "stated", "Name": "stated", "ServiceID": "ext-2", "Status": "warning"}
    entry = {"Node": "outside", "Address": "127.0.0.9", "Service": service, "Check": check}
    zeta.must("PUT", "/v1/catalog/register", entry)


def append_to_view(zeta: Member) -> None:
    """Theta appends a removal, a change and a new instance."""

    def register(name: str, port: int, text: str) -> None:
        address = {"host": "127.0.0.1", "port": port}
        zeta.must("POST", "/v2/registrations", {"service": "web", "id": name, "address": address, "meta": {"k": text}})

    register("removed", 7030, "before")
    register("changed", 7031, "before")
    for number in range(LARGE_INSTANCES):
        register(f"large-{number}", 7100 + number, "x" * 900)
    until("theta has saved the view", lambda: text_of(VIEW).count('"large-') >= LARGE_INSTANCES)
    zeta.must("DELETE", "/v2/registrations/removed")
    register("changed", 7032, "after")
    register("added", 7033, "after")
    until("theta has appended the changes", has_appended_changes)


def has_appended_changes() -> bool:
    patterns = ['"format":3', r'\["web","removed"\].*"saved":', '"port":7032.*"saved":', '"added".*"saved":']
    return all(re.search(pattern, text_of(VIEW), re.DOTALL) for pattern in patterns)
