"""Makes the shipped alerts fire in a real Prometheus, each by its real cause.

The rules keep their expressions and thresholds. Only the times are shorter: each `for` is 2 s, and each range 30 s.
prometheus.sh starts this in an empty directory, with a network, mounts and processes of its own.

Usage: alerts.py [CASE ...]; TIDINGS is the command under test.
"""

import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
import traceback
import urllib.parse
import urllib.request
from collections.abc import Callable
from pathlib import Path

TIDINGS = os.environ["TIDINGS"]
RULES = (Path(__file__).resolve().parents[3] / "contrib/prometheus/alerts.yml").read_text()
PATIENCE_S = 60
# It needs a bug in tidings. alerts_test.yml tests its rule, and `idle_agent` looks for its series.
WITHOUT_CAUSE = {"TidingsBug"}
# These need tens of thousands of entries. The same holds for their rules and series.
WITHOUT_CAUSE |= {"TidingsEntriesNotTaken", "TidingsManyOperatorChanges", "TidingsManyLastingEntries"}

fired: set[str] = set()


def sh(command: str) -> None:
    subprocess.run(command, shell=True, check=True, capture_output=True, timeout=PATIENCE_S)


def start(*command: str) -> subprocess.Popen[bytes]:
    with open("log", "ab") as log:
        return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=log)


def holds(query: str) -> bool:
    url = "http://127.0.0.1:9090/api/v1/query?" + urllib.parse.urlencode({"query": query})
    with contextlib.suppress(OSError), urllib.request.urlopen(url, timeout=5) as answer:
        return bool(json.load(answer)["data"]["result"])
    return False


def until(query: str, meanwhile: Callable[[], object] = lambda: None) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not holds(query):
        assert time.monotonic() < deadline, f"no result for {query}\n{Path('log').read_text()[-1500:]}"
        meanwhile()
        time.sleep(0.25)


class Cluster:
    """The members of one case. They have a network 127.0.N.0 and a job, so that no case sees the alerts of another."""

    def __init__(self, number: int, job: str) -> None:
        self.net, self.job = f"127.0.{number}", job
        self.members: dict[int, subprocess.Popen[bytes]] = {}

    def member(self, n: int, command: str, *options: str, seed: int = 1) -> None:
        common = f"--name m{n} --cluster {self.job} --bind {self.net}.{n}:7900"
        join = "" if n == seed else f"--join {self.net}.{seed}:7900 --join-policy background"
        self.members[n] = start(TIDINGS, command, *common.split(), *join.split(), *options)

    def agent(self, n: int, *options: str, seed: int = 1) -> None:
        """Starts a member, and waits until Prometheus has scraped it."""
        address = f"{self.net}.{n}:8500"
        self.member(n, "node", "--http", address, *options, seed=seed)
        labels = {"job": self.job, "__scheme__": "https" if "--http-cert" in options else "http"}
        Path("target").write_text(json.dumps([{"targets": [address], "labels": labels}]))
        Path("target").rename(f"targets/{self.job}-{n}.json")
        until(f'up{{instance="{address}"}} == 1')

    def grow(self, size: int, *options: str) -> None:
        for n in range(2, size + 1):
            self.member(n, "node", *options)
        until(f'tidings_members{{job="{self.job}", state="reachable"}} == {size}')

    def register(self, n: int, body: dict[str, object]) -> None:
        """Some cases expect a refusal, so the answer does not matter."""
        url = f"http://{self.net}.{n}:8500/v1/agent/service/register"
        request = urllib.request.Request(url, json.dumps(body).encode(), method="PUT")
        with contextlib.suppress(OSError):
            urllib.request.urlopen(request, timeout=10).close()

    def drop(self, packets: str = "meta l4proto udp") -> None:
        """Drops these packets on their way to the first member."""
        sh(f"nft add rule ip faults in ip daddr {self.net}.1 '{packets}' drop")

    def pause(self) -> None:
        """Stops the process of the first member for longer than a heartbeat and `process_pause` together."""
        for step, seconds in [(signal.SIGSTOP, 1.8), (signal.SIGCONT, 1.1)]:
            self.members[1].send_signal(step)
            time.sleep(seconds)

    def is_quiet(self, *alerts: str, labels: str = "") -> bool:
        return not holds(f'ALERTS{{job="{self.job}", alertname=~"{"|".join(alerts)}", alertstate="firing", {labels}}}')

    def fires(self, *alerts: str, labels: str = "", meanwhile: Callable[[], object] = lambda: None) -> None:
        for alert in alerts:
            until(f'ALERTS{{job="{self.job}", alertname="{alert}", alertstate="firing", {labels}}}', meanwhile)
            fired.add(alert)
            print(f"{self.job}: {alert} fires {labels}", flush=True)

    def close(self) -> None:
        for process in self.members.values():
            process.kill()
            process.communicate()
        for target in Path("targets").iterdir():
            target.unlink()


def lost_service(cluster: Cluster) -> None:
    cluster.agent(1, "--expect-service", "mail")
    for n, name in [(2, "pay"), (3, "old")]:
        cluster.member(n, "run", f"{name}:80", "--no-check", "--drain-delay", "5s", "--", "sh", "-c", "read x; kill $$")
        until(f'service_instances{{service_name="{name}", status="passing"}} == 1')
    cluster.members[3].terminate()
    cluster.members[3].wait(PATIENCE_S)
    assert cluster.is_quiet("ServiceWithoutInstances", labels='service_name!="mail"')
    assert cluster.members[2].stdin
    os.write(cluster.members[2].stdin.fileno(), b"crash\n")
    for name in ["pay", "mail"]:
        cluster.fires("ServiceWithoutInstances", labels=f'service_name="{name}"')
    assert cluster.is_quiet("ServiceWithoutInstances", labels='service_name="old"')


NEW_CERTIFICATE = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"


def certificates(cluster: Cluster) -> None:
    sh(
        f"{NEW_CERTIFICATE} -days 13 -subj /CN=m1 -CA ca.crt -CAkey ca.key -keyout m1.key -out m1.crt "
        f"-addext basicConstraints=CA:FALSE -addext subjectAltName=IP:{cluster.net}.1,DNS:member.tidings.internal"
    )
    https, streams = "--http-cert m1.crt --http-key m1.key", "--tls-cert m1.crt --tls-key m1.key --tls-ca ca.crt"
    cluster.agent(1, "--key-file", "new.key", *https.split(), *streams.split())
    for flag in ["--http-cert", "--tls-cert"]:
        cluster.fires("TidingsCertificateExpires", labels=f'flag="{flag}"')
    assert cluster.is_quiet("TidingsCertificateRefused")
    sh("cp ca.key m1.key")
    cluster.members[1].send_signal(signal.SIGHUP)
    cluster.fires("TidingsCertificateRefused")


def new_authority(cluster: Cluster) -> None:
    """The first agent has rules of the old authority, which the second one has never trusted."""
    for authority in ["old", "new"]:
        sh(f'"$TIDINGS" ca init --cluster {cluster.job} --dir {authority}')
    sh('"$TIDINGS" ca issue operator/ann --dir old --out ann && "$TIDINGS" ca issue agent/one --dir old --out one')
    cluster.agent(1, "--identity", "one")
    sh(f'"$TIDINGS" policy sign --identity ann --api {cluster.net}.1:8500')
    assert cluster.is_quiet("TidingsRulesNeedSigning")
    sh('"$TIDINGS" ca issue agent/two --dir new --out two')
    sh('cat old/ca.crt >>new/ca.crt && "$TIDINGS" ca issue agent/one --dir new --out one')
    cluster.fires("TidingsRulesNeedSigning")
    cluster.agent(2, "--identity", "two", "--allow-default-policy")
    cluster.fires("TidingsRulesRefused")


def revoked_holder(cluster: Cluster) -> None:
    sh(f'"$TIDINGS" ca init --cluster {cluster.job} --dir holders')
    for identity in ["operator/bob", "agent/first", "agent/holder"]:
        sh(f'"$TIDINGS" ca issue {identity} --dir holders --out {identity.split("/")[1]}')
    cluster.agent(1, "--identity", "first")
    cluster.agent(2, "--identity", "holder")
    entry = {"Node": "rds", "Address": f"{cluster.net}.9", "Service": {"Service": "db", "Port": 5432}}
    url = f"http://{cluster.net}.2:8500/v1/catalog/register"
    urllib.request.urlopen(urllib.request.Request(url, json.dumps(entry).encode(), method="PUT"), timeout=10).close()
    until(f'tidings_agent_lasting_entries{{instance="{cluster.net}.1:8500"}} == 1')
    assert cluster.is_quiet("TidingsEntriesWithheld")
    sh(f'"$TIDINGS" revoke agent/holder --identity bob --api {cluster.net}.1:8500')
    cluster.fires("TidingsEntriesWithheld")


def large_records(cluster: Cluster) -> None:
    cluster.agent(1)
    for number in range(600):
        cluster.register(1, {"Name": "web", "ID": str(number), "Port": 80, "Meta": {"text": "x" * 30_000}})
    cluster.fires("TidingsLargeRecords", labels='owner="m1"')


def full_disk(cluster: Cluster) -> None:
    sh("mkdir disk && mount -t tmpfs -o size=256k,mode=700 none disk")
    cluster.agent(1, "--data-dir", "disk")
    sh("! head -c 1000000 /dev/zero >disk/filler")
    cluster.register(1, {"Name": "web", "Port": 80})
    cluster.fires("TidingsServicesNotSaved")


def lost_gateway(cluster: Cluster) -> None:
    cluster.agent(2, "--datacenter", "us", "--export", "*", seed=2)
    cluster.agent(1, "--peer", f"us=http://{cluster.net}.2:8500")
    until("tidings_source_live_importers == 1")
    cluster.members[2].kill()
    cluster.fires("TidingsSourceNotReached", "TidingsMemberNotScraped")


def forgotten_join(cluster: Cluster) -> None:
    cluster.agent(1)
    cluster.grow(2)
    cluster.agent(3, seed=3)
    cluster.fires("TidingsViewsDiffer")


def old_key(cluster: Cluster) -> None:
    cluster.agent(1, "--key-file", "new.key")
    for n in range(2, 7):
        cluster.member(n, "node", "--key-file", "old.key")
    cluster.fires("TidingsForgedDatagrams")


def pauses(cluster: Cluster) -> None:
    cluster.agent(1)
    cluster.grow(3)
    cluster.fires("TidingsStalls", "TidingsSuspectedWrongly", meanwhile=cluster.pause)


def partition(cluster: Cluster) -> None:
    alerts = ["TidingsPartitionSuspected", "TidingsMembersUnreachable", "ServiceMassDrop"]
    cluster.agent(1)
    for n in range(2, 8):
        cluster.member(n, "node", "--service", f"name={'web' if n > 3 else 'db'},addr={cluster.net}.{n}:80")
    until(f'sum(service_instances{{job="{cluster.job}", status="passing"}}) == 6')
    assert cluster.is_quiet(*alerts)
    near, far = f"{cluster.net}.0/30", f"{cluster.net}.4/30"
    for source, target in [(near, far), (far, near)]:
        sh(f"nft add rule ip faults in ip saddr {source} ip daddr {target} drop")
    cluster.fires(*alerts)


def blocked_udp(cluster: Cluster) -> None:
    cluster.agent(1)
    cluster.grow(4)
    assert cluster.is_quiet("TidingsIsolated")
    cluster.drop()
    cluster.fires("TidingsIsolated")
    # Each answer in time lowers the health score, so pauses alone do not keep it up.
    for _ in range(6):
        cluster.pause()
    cluster.fires("TidingsUnwell")


def small_mtu(cluster: Cluster) -> None:
    cluster.agent(1)
    cluster.member(2, "node", "--http", f"{cluster.net}.2:8500")
    until(f'tidings_cluster_size{{job="{cluster.job}"}} == 2')
    cluster.drop("udp length > 600")
    cluster.register(2, {"Name": "web", "Port": 80, "Meta": {f"key{n}": os.urandom(200).hex() for n in range(20)}})
    cluster.fires("TidingsFingerprintsDiffer")


def many_dns_connections(cluster: Cluster) -> None:
    cluster.agent(1, "--dns", f"{cluster.net}.1:8600")
    # The limit for one network does not apply to loopback addresses.
    sh("ip addr add 10.99.0.1/32 dev lo")
    with contextlib.ExitStack() as connections:
        for _ in range(150):
            connections.enter_context(socket.create_connection((f"{cluster.net}.1", 8600), 10, ("10.99.0.1", 0)))
        cluster.fires("TidingsLimitHit")


def steady_changes(cluster: Cluster) -> None:
    """Above 500 changes a second, a member sends batches, and these need few rumors."""
    cluster.agent(1)
    cluster.grow(2)
    assert cluster.is_quiet("TidingsQueueFills")

    def change() -> None:
        began = time.monotonic()
        for number in range(2000):
            cluster.register(1, {"Name": f"web-{number % 100}", "ID": os.urandom(8).hex(), "Port": 80})
            time.sleep(max(0, began + number / 450 - time.monotonic()))

    cluster.fires("TidingsQueueFills", labels='queue="rumors"', meanwhile=change)


def idle_agent(cluster: Cluster) -> None:
    cluster.agent(1)
    until("tidings_bugs_total == 0 and on (instance) tidings_seal_not_sealed_total == 0")
    for gauge in ["withheld", "not_taken", "operator_changes", "lasting_entries"]:
        until(f"tidings_agent_{gauge} == 0")


CASES = [
    lost_service, certificates, full_disk, lost_gateway, forgotten_join, old_key, pauses, partition,
    blocked_udp, small_mtu, many_dns_connections, steady_changes, new_authority, revoked_holder, large_records,
    idle_agent,
]


def start_prometheus() -> None:
    rules = re.sub(r"\[\d+[mh]\]", "[30s]", re.sub(r"for: \d+[sm]", "for: 2s", RULES))
    Path("rules.yml").write_text(rules.replace('job="tidings"', 'job!=""'))
    job = {"job_name": "all", "file_sd_configs": [{"files": ["targets/*.json"]}], "tls_config": {"ca_file": "ca.crt"}}
    times = {"scrape_interval": "1s", "evaluation_interval": "1s"}
    Path("config.yml").write_text(json.dumps({"global": times, "rule_files": ["rules.yml"], "scrape_configs": [job]}))
    start("prometheus", "--config.file=config.yml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:9090")


def main() -> None:
    assert os.getpid() == 1, "this changes the firewall and the mounts, so let prometheus.sh start it"
    sh("ip link set lo up && nft 'add table ip faults; add chain ip faults in { type filter hook input priority 0; }'")
    sh(f"mkdir targets && {NEW_CERTIFICATE} -days 30 -subj /CN=authority -keyout ca.key -out ca.crt")
    sh('"$TIDINGS" keygen --output old.key && "$TIDINGS" keygen --output new.key')
    start_prometheus()
    failed = []
    for number, case in enumerate(CASES, 1):
        if sys.argv[1:] and case.__name__ not in sys.argv:
            continue
        with contextlib.closing(Cluster(number, case.__name__)) as cluster:
            try:
                case(cluster)
            except AssertionError:
                traceback.print_exc()
                failed.append(case.__name__)
    assert not failed, f"failed: {failed}"
    unseen = set(re.findall(r"- alert: (\w+)", RULES)) - fired - WITHOUT_CAUSE
    assert sys.argv[1:] or not unseen, f"no case makes these fire: {unseen}"
    print(f"{len(fired)} alerts have fired")


if __name__ == "__main__":
    main()
