"""Tests what Prometheus finds and scrapes at three agents, and that the targets of a killed agent disappear.

It finds them with http_sd, dns_sd through unbound, eureka_sd and, if that is built in, consul_sd.
"""

import json
import re
import shutil
import time
import urllib.parse
from pathlib import Path

import dns.exception
import pytest
from dns import resolver
from harness.agents import NO_ANSWER, ask
from harness.hosts import shell, use_name_server
from harness.packages import ROOT
from harness.waiting import until
from prometheus_client import parser as plain
from prometheus_client.openmetrics import parser as openmetrics

pytestmark = pytest.mark.step("prometheus")

HERE = Path(__file__).parent
# As in prometheus.yml. consul_sd has no such interval: it waits for changes with blocking queries.
REFRESH_S = 10
KILLS = 3
PATIENCE_S = 60
OPEN = "application/openmetrics-text;version=1.0.0"

# Prometheus applies changes of its targets every five seconds at most (`updatert` in its discovery/manager.go).
THROTTLE_S = 5
# What the measurement may add: it looks twenty times a second, over four interfaces, on a machine that may be busy.
LOOK_S = 0.5

HOSTS = ["10.99.0.1", "10.99.0.2", "10.99.0.3"]
AGENT, PROMETHEUS = f"{HOSTS[0]}:8500", "127.0.0.1:9090"
ALL = {f"{host}:8500" for host in HOSTS}
BUT_ONE = {f"{host}:8500" for host in HOSTS[:2]}
# Metrics without any series so far: an agent does not select instances itself.
UNCOUNTED = {"load_balancer_selections_total"}


def test_prometheus_follows_the_agents(machine):
    # dns_sd uses only the resolver in /etc/resolv.conf.
    use_name_server("127.0.0.1", machine.folder)
    for host in HOSTS:
        shell(f"ip addr add {host}/32 dev lo")
    agents = [start_agent(machine, n) for n in range(3)]
    machine.start("unbound", "unbound", "-d", "-p", "-c", HERE / "dns/unbound.conf")
    jobs = configure(machine)
    each("all are known", jobs, lambda job: ANSWERS[job]() == ALL)
    prometheus = machine.start("prometheus", "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data")
    check_scrapes(jobs)
    check_kills(machine, agents, jobs)
    check_dashboard()
    check_other_parsers()
    assert not [line for line in re.findall(".*level=(?:warn|error).*", prometheus.log()) if "notifier" not in line]


def start_agent(machine, n):
    options = f"--cluster prometheus --insecure --join {HOSTS[0]}:7900 --join-policy background --eureka"
    options += f" --dns {HOSTS[n] if n else '127.0.0.1'}:8600"
    service = f"name=web,addr={HOSTS[n]}:8500,tag=metrics,check=tcp:{HOSTS[n]}:8500 interval=1s"
    agent = machine.launch(f"node-{n}", *options.split(), "--service", service, host=HOSTS[n])
    agent.wait_until_ready()
    return agent


def configure(machine):
    """Returns the jobs that find targets."""
    shutil.copy(ROOT / "contrib/prometheus/alerts.yml", ".")
    settings = (HERE / "prometheus.yml").read_text()
    consul = {"job_name": "consul", "consul_sd_configs": [{"server": AGENT, "services": ["web"]}]}
    Path("prometheus.yml").write_text(f"{settings}  - {json.dumps(consul)}\n")
    if machine.start("promtool", "promtool", "check", "config", "prometheus.yml").wait(PATIENCE_S) == 0:
        return list(ANSWERS)
    print("consul_sd is not built into this Prometheus; tests/agent/http.rs replays its requests")
    Path("prometheus.yml").write_text(settings)
    return [job for job in ANSWERS if job != "consul"]


def get(server, path, accept="*/*"):
    host, port = server.split(":")
    answer = ask(int(port), path, headers={"Accept": accept}, host=host)
    if answer.status != 200:
        raise ConnectionError(f"{path}: {answer.status} {answer.text}")
    return answer.headers["content-type"], answer.text


def by_http():
    groups = json.loads(get(AGENT, "/v1/sd/prometheus?service=web&tag=metrics")[1])
    return {target for group in groups for target in group["targets"]}


def by_dns():
    found = resolver.resolve("_web._tcp.service.tidings", "SRV")
    return {f"{resolver.resolve(record.target, 'A')[0]}:{record.port}" for record in found}


def by_dns_a():
    return {f"{record}:8500" for record in resolver.resolve("web.service.tidings", "A")}


def by_eureka():
    apps = json.loads(get(AGENT, "/eureka/apps", "application/json")[1])["applications"]["application"]
    return {f"{one['ipAddr']}:{one['port']['$']}" for app in apps for one in app["instance"]}


def by_consul():
    listed = json.loads(get(AGENT, "/v1/health/service/web")[1])
    return {f"{one['Service']['Address'] or one['Node']['Address']}:{one['Service']['Port']}" for one in listed}


ANSWERS = {"http": by_http, "dns": by_dns, "dns_a": by_dns_a, "eureka": by_eureka, "consul": by_consul}


def targets():
    """The targets by job and address, with health and error. Host names of agents are turned into addresses."""
    found = {}
    for target in json.loads(get(PROMETHEUS, "/api/v1/targets?state=active")[1])["data"]["activeTargets"]:
        place = urllib.parse.urlsplit(target["scrapeUrl"]).netloc
        named = re.fullmatch(r"node-(\d)\.node\.dc1\.tidings\.?:(\d+)", place)
        place = f"{HOSTS[int(named[1])]}:{named[2]}" if named else place
        found.setdefault(target["labels"]["job"], {})[place] = (target["health"], target["lastError"])
    return found


def wait_for(what, is_so):
    until(what, is_so, PATIENCE_S, despite=(*NO_ANSWER, KeyError, dns.exception.DNSException))


def each(what, jobs, is_so):
    """Waits until is_so(job) holds for every job; returns the seconds by job."""
    began, took = time.monotonic(), {}

    def all_are():
        for job in jobs:
            if job not in took and is_so(job):
                took[job] = time.monotonic() - began
        return len(took) == len(jobs)

    wait_for(what, all_are)
    return took


def value(query):
    answer = json.loads(get(PROMETHEUS, "/api/v1/query?" + urllib.parse.urlencode({"query": query}))[1])
    assert answer["status"] == "success", answer
    return {json.dumps(one["metric"], sort_keys=True): float(one["value"][1]) for one in answer["data"]["result"]}


def check_scrapes(jobs):
    wait_for("the targets appear", lambda: all(set(targets()[job]) == ALL for job in jobs))
    wait_for("all are up", lambda: all(health == "up" for job in targets().values() for health, _ in job.values()))
    print("three targets by each, all up")
    assert all(error == "" for job in targets().values() for _, error in job.values())
    labelled = value('up{job="http", member="node-2"}')
    assert list(labelled.values()) == [1.0], labelled
    labelled = value('up{job="dns", target="node-2.node.dc1.tidings."}')
    assert list(labelled.values()) == [1.0], labelled

    for metric in ["service_instances", "tidings_cluster_size"]:
        wait_for(f"{metric} is scraped", lambda name=metric: set(value(f'{name}{{job="tidings"}}').values()) >= {3.0})
    wait_for("histograms are scraped", lambda: value('tidings_rtt_seconds_bucket{job="tidings", le="+Inf"}'))
    described = json.loads(get(PROMETHEUS, "/api/v1/metadata?metric=tidings_probes_sent")[1])["data"]
    assert described["tidings_probes_sent"][0]["type"] == "counter", f"it was not scraped as OpenMetrics: {described}"


def check_kills(machine, agents, jobs):
    for kill in range(KILLS):
        # Each kill is at another moment between two refreshes.
        time.sleep(kill * REFRESH_S / KILLS)
        agents[2].kill()
        began = time.monotonic()
        known = each("the answers lack a killed agent", jobs, lambda job: ANSWERS[job]() == BUT_ONE)
        # From now on, no response to Prometheus contains the killed agent.
        already = time.monotonic() - began
        gone = each("the target of a killed agent vanishes", jobs, lambda job: set(targets()[job]) == BUT_ONE)
        for job in jobs:
            after = already + gone[job] - known[job]
            print(
                f"  kill {kill + 1}, {job}_sd: the answer lacks it {known[job]:.2f} s after the kill, Prometheus "
                f"{after:.2f} s after that ({after / REFRESH_S:.2f} refreshes)",
                flush=True,
            )
            # At most one refresh, and the delay of Prometheus itself.
            assert after < REFRESH_S + THROTTLE_S + LOOK_S, f"{job}: it took more than a refresh and {THROTTLE_S} s"
        assert value('up{job="tidings"} == 0') == {}
        if kill + 1 < KILLS:
            agents[2].wait()
            agents[2] = start_agent(machine, 2)
            took = each("the target is back", jobs, lambda job: set(targets()[job]) == ALL)
            print(f"  started again: all have it after {max(took.values()):.2f} s", flush=True)


def check_dashboard():
    names = set(json.loads(get(PROMETHEUS, "/api/v1/label/__name__/values")[1])["data"])
    rows = json.loads((ROOT / "contrib/grafana/tidings.json").read_text())["panels"]
    panels = [panel for row in rows for panel in [row, *row.get("panels", [])]]
    queries = [(panel["title"], target["expr"]) for panel in panels for target in panel.get("targets", [])]
    empty = []
    for title, expr in queries:
        asked = expr.replace("$job", "tidings").replace("$service", ".+").replace("$__rate_interval", "30s")
        assert "$" not in asked, f"{title}: a variable that Grafana does not have: {expr}"
        bare = re.sub(r"\b(?:by|on) \([^)]*\)", "", asked)
        used = set(
            re.findall(r"\b(?:tidings|service|health|load|process)_[a-z_]+(?=[{\[ )]|$)", re.sub(r"{[^}]*}", "{", bare))
        )
        assert used or "up{" in asked, f"{title}: it uses no metric of tidings: {expr}"
        lacking = used - names - UNCOUNTED
        assert not lacking, f"{title}: no agent has {lacking}"
        if not value(asked):
            empty.append(title)
    print(
        f"{len(queries)} queries of {len(panels)} panels, each valid; without a result, because there was nothing to "
        f"count: {', '.join(empty) or 'none'}"
    )
    assert len(empty) <= len(queries) // 4, empty


def check_other_parsers():
    for accept, read in [
        (OPEN, openmetrics.text_string_to_metric_families),
        ("text/plain", plain.text_string_to_metric_families),
    ]:
        kind, page = get(AGENT, "/metrics", accept)
        families = {family.name: family for family in read(page)}
        assert "tidings_rtt_seconds" in families and len(families) > 100, len(families)
        unknown = [name for name, family in families.items() if family.type in ("unknown", "untyped")]
        assert not unknown, unknown
        print(f"{kind}: {len(families)} families, {sum(len(family.samples) for family in families.values())} series")
    Path("metrics.txt").write_text(page)
    shell("promtool check metrics <metrics.txt")
