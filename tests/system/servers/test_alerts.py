"""Makes the shipped alerts fire in a real Prometheus, each by its real cause.

The rules keep their expressions and thresholds. Only the times are shorter: each `for` is 2 s, and each range 30 s.
"""

import contextlib
import json
import os
import re
import signal
import socket
import time
import urllib.parse
from collections.abc import Callable
from pathlib import Path

import pytest
from harness.agents import NO_ANSWER, ask
from harness.commands import run
from harness.hosts import firewall, shell
from harness.packages import ROOT
from harness.waiting import until

pytestmark = pytest.mark.step("prometheus")

RULES = (ROOT / "contrib/prometheus/alerts.yml").read_text()
NET = "127.0.1"
JOB = "tidings"
PATIENCE_S = 60
# It needs a bug in tidings. alerts_test.yml tests its rule, and `test_idle_agent` looks for its series.
WITHOUT_CAUSE = {"TidingsBug"}
# These need tens of thousands of entries. The same holds for their rules and series.
WITHOUT_CAUSE |= {"TidingsEntriesNotTaken", "TidingsManyOperatorChanges", "TidingsManyLastingEntries"}


def test_promtool_accepts_the_rules_and_their_tests():
    run("promtool", "check", "rules", "alerts.yml", cwd=ROOT / "contrib/prometheus")
    run("promtool", "test", "rules", "alerts_test.yml", cwd=ROOT / "contrib/prometheus")


def test_each_alert_has_a_test_that_makes_it_fire():
    calls = re.findall(r"\n +cluster\.fires\(.*", Path(__file__).read_text())
    fired = set(re.findall(r'"([A-Z]\w+)"', "".join(calls)))
    assert set(re.findall(r"- alert: (\w+)", RULES)) - WITHOUT_CAUSE == fired


@pytest.fixture
def cluster(machine, monkeypatch):
    monkeypatch.setenv("TIDINGS", machine.tidings)
    shell(f"mkdir targets && {NEW_CERTIFICATE} -days 30 -subj /CN=authority -keyout ca.key -out ca.crt")
    shell('"$TIDINGS" keygen --output old.key && "$TIDINGS" keygen --output new.key')
    rules = re.sub(r"\[\d+[mh]\]", "[30s]", re.sub(r"for: \d+[sm]", "for: 2s", RULES))
    Path("rules.yml").write_text(rules)
    job = {"job_name": "all", "file_sd_configs": [{"files": ["targets/*.json"]}], "tls_config": {"ca_file": "ca.crt"}}
    times = {"scrape_interval": "1s", "evaluation_interval": "1s"}
    Path("config.yml").write_text(json.dumps({"global": times, "rule_files": ["rules.yml"], "scrape_configs": [job]}))
    machine.start("prometheus", "prometheus", "--config.file=config.yml", "--storage.tsdb.path=data")
    with firewall():
        yield Cluster(machine)


def holds(query: str) -> bool:
    answer = ask(9090, "/api/v1/query?" + urllib.parse.urlencode({"query": query}))
    if answer.status != 200:
        raise ConnectionError(answer.text)
    return bool(answer.body["data"]["result"])


def wait_for(query: str, meanwhile: Callable[[], None] = lambda: None) -> None:
    until(f"a result for {query}", lambda: holds(query) or meanwhile(), PATIENCE_S, 0.25, despite=NO_ANSWER)


class Cluster:
    """The members of one test, by their numbers, and what Prometheus says about them."""

    def __init__(self, machine) -> None:
        self.machine = machine
        self.members = {}

    def place(self, n: int, seed: int = 1) -> list[str]:
        join = "" if n == seed else f"--join {NET}.{seed}:7900 --join-policy background"
        return f"--cluster {JOB} --bind {NET}.{n}:7900 {join}".split()

    def member(self, n: int, *options: str, seed: int = 1) -> None:
        self.members[n] = self.machine.launch(f"m{n}", *self.place(n, seed), *options, port=None)

    def run(self, n: int, *options: str) -> None:
        command = [self.machine.tidings, "run", "--name", f"m{n}", *self.place(n), *options]
        self.members[n] = self.machine.start(f"m{n}", *command, takes_input=True)

    def agent(self, n: int, *options: str, seed: int = 1) -> None:
        """Starts a member, and waits until Prometheus has scraped it."""
        address = f"{NET}.{n}:8500"
        self.member(n, "--http", address, *options, seed=seed)
        labels = {"job": JOB, "__scheme__": "https" if "--http-cert" in options else "http"}
        Path("target").write_text(json.dumps([{"targets": [address], "labels": labels}]))
        Path("target").rename(f"targets/{JOB}-{n}.json")
        wait_for(f'up{{instance="{address}"}} == 1')

    def grow(self, size: int, *options: str) -> None:
        for n in range(2, size + 1):
            self.member(n, *options)
        wait_for(f'tidings_members{{job="{JOB}", state="reachable"}} == {size}')

    def register(self, n: int, body: dict[str, object]) -> None:
        """Some cases expect a refusal, so the answer does not matter."""
        with contextlib.suppress(*NO_ANSWER):
            ask(8500, "/v1/agent/service/register", "PUT", body, host=f"{NET}.{n}")

    def drop(self, packets: str = "meta l4proto udp") -> None:
        """Drops these packets on their way to the first member."""
        shell(f"nft add rule inet test input ip daddr {NET}.1 '{packets}' drop")

    def pause(self) -> None:
        """Stops the process of the first member for longer than a heartbeat and `process_pause` together."""
        for step, seconds in [(signal.SIGSTOP, 1.8), (signal.SIGCONT, 1.1)]:
            self.members[1].send_signal(step)
            time.sleep(seconds)

    def is_quiet(self, *alerts: str, labels: str = "") -> bool:
        return not holds(f'ALERTS{{job="{JOB}", alertname=~"{"|".join(alerts)}", alertstate="firing", {labels}}}')

    def fires(self, *alerts: str, labels: str = "", meanwhile: Callable[[], None] = lambda: None) -> None:
        for alert in alerts:
            wait_for(f'ALERTS{{job="{JOB}", alertname="{alert}", alertstate="firing", {labels}}}', meanwhile)


def test_lost_service(cluster: Cluster) -> None:
    cluster.agent(1, "--expect-service", "mail")
    for n, name in [(2, "pay"), (3, "old")]:
        cluster.run(n, f"{name}:80", "--no-check", "--drain-delay", "5s", "--", "sh", "-c", "read x; kill $$")
        wait_for(f'service_instances{{service_name="{name}", status="passing"}} == 1')
    cluster.members[3].terminate()
    cluster.members[3].wait(PATIENCE_S)
    assert cluster.is_quiet("ServiceWithoutInstances", labels='service_name!="mail"')
    cluster.members[2].tell("crash")
    for name in ["pay", "mail"]:
        cluster.fires("ServiceWithoutInstances", labels=f'service_name="{name}"')
    assert cluster.is_quiet("ServiceWithoutInstances", labels='service_name="old"')


def test_a_killed_member_is_down_and_a_stopped_one_is_not(cluster: Cluster) -> None:
    cluster.agent(1, "--tuning", "evict_after=2s")
    cluster.grow(4, "--tuning", "evict_after=2s")
    cluster.members[4].terminate()
    wait_for("max_over_time(tidings_cluster_size[5s]) == 3")
    assert cluster.is_quiet("TidingsMembersDown")
    cluster.members[3].kill()
    cluster.fires("TidingsMembersDown")


NEW_CERTIFICATE = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"


def test_certificates(cluster: Cluster) -> None:
    shell(
        f"{NEW_CERTIFICATE} -days 13 -subj /CN=m1 -CA ca.crt -CAkey ca.key -keyout m1.key -out m1.crt "
        f"-addext basicConstraints=CA:FALSE -addext subjectAltName=IP:{NET}.1,DNS:member.tidings.internal"
    )
    https, streams = "--http-cert m1.crt --http-key m1.key", "--tls-cert m1.crt --tls-key m1.key --tls-ca ca.crt"
    cluster.agent(1, "--key-file", "new.key", *https.split(), *streams.split())
    for flag in ["--http-cert", "--tls-cert"]:
        cluster.fires("TidingsCertificateExpires", labels=f'flag="{flag}"')
    assert cluster.is_quiet("TidingsCertificateRefused")
    shell("cp ca.key m1.key")
    cluster.members[1].send_signal(signal.SIGHUP)
    cluster.fires("TidingsCertificateRefused", "TidingsReloadFailed")


def test_weight_0(cluster: Cluster) -> None:
    services = ["name=pay,addr=:80,weight=0", "name=web,addr=:81,weight=0", "name=web,addr=:82"]
    cluster.agent(1, *[f"--service={service}" for service in services])
    cluster.fires("ServiceWithoutWeight", labels='service_name="pay"')
    assert cluster.is_quiet("ServiceWithoutWeight", labels='service_name="web"')


def test_new_authority(cluster: Cluster) -> None:
    """The first agent has rules of the old authority, which the second one has never trusted."""
    for authority in ["old", "new"]:
        shell(f'"$TIDINGS" ca init --cluster {JOB} --dir {authority}')
    shell('"$TIDINGS" ca issue operator/ann --dir old --out ann && "$TIDINGS" ca issue agent/one --dir old --out one')
    cluster.agent(1, "--identity", "one")
    shell(f'"$TIDINGS" policy sign --identity ann --api {NET}.1:8500')
    assert cluster.is_quiet("TidingsRulesNeedSigning")
    shell('"$TIDINGS" ca issue agent/two --dir new --out two')
    shell('cat old/ca.crt >>new/ca.crt && "$TIDINGS" ca issue agent/one --dir new --out one')
    cluster.fires("TidingsRulesNeedSigning")
    cluster.agent(2, "--identity", "two", "--allow-default-policy")
    cluster.fires("TidingsRulesRefused")


def test_expiring_identity(cluster: Cluster) -> None:
    shell(f'"$TIDINGS" ca init --cluster {JOB} --dir ca')
    shell('"$TIDINGS" ca issue agent/one --dir ca --out one --valid-for 1m')
    cluster.agent(1, "--identity", "one")
    assert cluster.is_quiet("TidingsIdentityExpires")
    wait_for("tidings_identity_certificate_end_seconds - time() < 20")
    cluster.fires("TidingsIdentityExpires")


def test_revoked_holder(cluster: Cluster) -> None:
    shell(f'"$TIDINGS" ca init --cluster {JOB} --dir holders')
    for identity in ["operator/bob", "agent/first", "agent/holder"]:
        shell(f'"$TIDINGS" ca issue {identity} --dir holders --out {identity.split("/")[1]}')
    cluster.agent(1, "--identity", "first")
    cluster.agent(2, "--identity", "holder")
    entry = {"Node": "rds", "Address": f"{NET}.9", "Service": {"Service": "db", "Port": 5432}}
    assert ask(8500, "/v1/catalog/register", "PUT", entry, host=f"{NET}.2").status == 200
    wait_for(f'tidings_agent_lasting_entries{{instance="{NET}.1:8500"}} == 1')
    assert cluster.is_quiet("TidingsEntriesWithheld")
    shell(f'"$TIDINGS" revoke agent/holder --identity bob --api {NET}.1:8500')
    cluster.fires("TidingsEntriesWithheld")


def test_large_records(cluster: Cluster) -> None:
    cluster.agent(1)
    for number in range(600):
        cluster.register(1, {"Name": "web", "ID": str(number), "Port": 80, "Meta": {"text": "x" * 30_000}})
    cluster.fires("TidingsLargeRecords", labels='owner="m1"')


def test_full_disk(cluster: Cluster) -> None:
    shell("mkdir disk && mount -t tmpfs -o size=256k,mode=700 none disk")
    cluster.machine.callback(shell, f"umount --lazy {cluster.machine.folder}/disk")
    cluster.agent(1, "--data-dir", "disk")
    shell("! head -c 1000000 /dev/zero >disk/filler")
    cluster.register(1, {"Name": "web", "Port": 80})
    cluster.fires("TidingsServicesNotSaved")


def test_lost_gateway(cluster: Cluster) -> None:
    cluster.agent(2, "--datacenter", "us", "--export", "*", seed=2)
    cluster.agent(1, "--peer", f"us=http://{NET}.2:8500")
    wait_for("tidings_source_live_importers == 1")
    cluster.members[2].kill()
    cluster.fires("TidingsSourceNotReached", "TidingsMemberNotScraped")


def test_forgotten_join(cluster: Cluster) -> None:
    cluster.agent(1)
    cluster.grow(2)
    cluster.agent(3, seed=3)
    cluster.fires("TidingsViewsDiffer")


def test_old_key(cluster: Cluster) -> None:
    cluster.agent(1, "--key-file", "new.key")
    for n in range(2, 7):
        cluster.member(n, "--key-file", "old.key")
    cluster.fires("TidingsForgedDatagrams")


def test_pauses(cluster: Cluster) -> None:
    cluster.agent(1)
    cluster.grow(3)
    cluster.fires("TidingsStalls", "TidingsSuspectedWrongly", meanwhile=cluster.pause)


def test_partition(cluster: Cluster) -> None:
    cluster.agent(1)
    for n in range(2, 8):
        cluster.member(n, "--service", f"name={'web' if n > 3 else 'db'},addr={NET}.{n}:80")
    wait_for(f'sum(service_instances{{job="{JOB}", status="passing"}}) == 6')
    assert cluster.is_quiet("TidingsPartitionSuspected", "TidingsMembersUnreachable", "ServiceMassDrop")
    near, far = f"{NET}.0/30", f"{NET}.4/30"
    for source, target in [(near, far), (far, near)]:
        shell(f"nft add rule inet test input ip saddr {source} ip daddr {target} drop")
    cluster.fires("TidingsPartitionSuspected", "TidingsMembersUnreachable", "ServiceMassDrop")


def test_blocked_udp(cluster: Cluster) -> None:
    cluster.agent(1)
    cluster.grow(4)
    assert cluster.is_quiet("TidingsIsolated")
    cluster.drop()
    cluster.fires("TidingsIsolated")
    # Each answer in time lowers the health score, so pauses alone do not keep it up.
    for _ in range(6):
        cluster.pause()
    cluster.fires("TidingsUnwell")


def test_small_mtu(cluster: Cluster) -> None:
    cluster.agent(1)
    cluster.member(2, "--http", f"{NET}.2:8500")
    wait_for(f'tidings_cluster_size{{job="{JOB}"}} == 2')
    cluster.drop("udp length > 600")
    cluster.register(2, {"Name": "web", "Port": 80, "Meta": {f"key{n}": os.urandom(200).hex() for n in range(20)}})
    cluster.fires("TidingsFingerprintsDiffer")


def test_many_dns_connections(cluster: Cluster) -> None:
    cluster.agent(1, "--dns", f"{NET}.1:8600")
    # The limit for one network does not apply to loopback addresses.
    shell("ip addr add 10.99.0.1/32 dev lo")
    with contextlib.ExitStack() as connections:
        for _ in range(150):
            connections.enter_context(socket.create_connection((f"{NET}.1", 8600), 10, ("10.99.0.1", 0)))
        cluster.fires("TidingsLimitHit")


# On a slow machine, 450 changes a second need an optimised agent and both cores.
@pytest.mark.step("prometheus", runs_alone=True)
def test_steady_changes(optimised_tidings: str, cluster: Cluster) -> None:
    """Above 500 changes a second, a member sends batches, and these need few rumors."""
    cluster.machine.tidings = optimised_tidings
    # Otherwise each registration waits for the disk.
    cluster.agent(1, "--no-data-dir")
    cluster.grow(2)
    assert cluster.is_quiet("TidingsQueueFills")

    def change() -> None:
        began = time.monotonic()
        for number in range(2000):
            cluster.register(1, {"Name": f"web-{number % 100}", "ID": os.urandom(8).hex(), "Port": 80})
            time.sleep(max(0, began + number / 450 - time.monotonic()))
        print(f"{2000 / (time.monotonic() - began):.0f} changes a second")

    cluster.fires("TidingsQueueFills", labels='queue="rumors"', meanwhile=change)


def test_idle_agent(cluster: Cluster) -> None:
    cluster.agent(1)
    wait_for("tidings_bugs_total == 0 and on (instance) tidings_seal_not_sealed_total == 0")
    for gauge in ["withheld", "not_taken", "operator_changes", "lasting_entries"]:
        wait_for(f"tidings_agent_{gauge} == 0")
