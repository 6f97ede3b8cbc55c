"""Tests nginx, Caddy, HAProxy and resolvers with the files that `tidings template` makes from contrib/templates."""

import re
import shlex
import shutil
import sys
import threading
import time
from collections import Counter
from pathlib import Path
from signal import SIGKILL

import pytest
from harness.agents import NO_ANSWER, ask
from harness.commands import dig, output_of
from harness.hosts import shell
from harness.packages import ROOT
from harness.waiting import until

pytestmark = pytest.mark.step("template")

TEMPLATES = ROOT / "contrib/templates"
TEMPLATE_OF = {"nginx": "nginx.conf.j2", "caddy": "Caddyfile.j2", "haproxy": "haproxy.cfg.j2"}
# These files are in the machine's folder. The command of the template appends a line to the second one.
MADE = Path("made")
RELOADS = Path("reloads")
SITE = 8080
BACKENDS = [9000, 9001, 9002]
CADDY = {"CADDY_ADMIN": "localhost:2019", "CADDY_SITE": f"http://127.0.0.1:{SITE}"}

NGINX = f"""pid nginx.pid; error_log stderr; daemon off; worker_processes 1;
events {{ worker_connections 256; }}
http {{
    access_log off;
    include {MADE};
    server {{ listen 127.0.0.1:{SITE}; location / {{ proxy_pass http://web; proxy_connect_timeout 1s; }} }}
}}
"""
# At a reload the old process passes its listening sockets to the new one, so the port is never closed.
HAPROXY = f"""global
    stats socket unix@haproxy.sock mode 600 level admin expose-fd listeners
defaults
    mode http
    timeout connect 1s
    timeout client 10s
    timeout server 10s
frontend site
    bind 127.0.0.1:{SITE}
    use_backend web
"""
START = {
    "nginx": "nginx -p . -c nginx.conf",
    "caddy": f"caddy run --config {MADE} --adapter caddyfile",
    "haproxy": f"haproxy -W -f haproxy.cfg -f {MADE} -p haproxy.pid",
}
RELOAD = {
    "nginx": "nginx -p . -c nginx.conf -s reload",
    "caddy": f"caddy reload --config {MADE} --adapter caddyfile --address localhost:2019",
    "haproxy": f"haproxy -c -q -f haproxy.cfg -f {MADE} && kill -USR2 $(cat haproxy.pid)",
}
NGINX_CHECK = (
    'echo "pid check.pid; events {} http { include $0; }" >check.conf && nginx -t -e stderr -p . -c check.conf'
)
CHECK = {
    "nginx": shlex.join(["sh", "-c", NGINX_CHECK, "{}"]),
    "caddy": "caddy validate --adapter caddyfile --config {}",
    "haproxy": "haproxy -c -f haproxy.cfg -f {}",
}
NAMES = ["Web", "WEB", "user-api", "a b", "a_b", "api.v1", "8080", "-", "unix", "x" * 128, "ü" * 64, "a;}{#\"'\\$x"]
HOSTS = ["127.0.0.256", "nowhere.invalid", "localhost", "unix", "::1", "1", "a..b", ".", ".a", "_", "x" * 253]
HOSTS += ["x.invalid.", "0.0.0.0", "::ffff:127.0.0.1"]


@pytest.fixture(autouse=True)
def files(machine):
    Path("nginx.conf").write_text(NGINX)
    Path("haproxy.cfg").write_text(HAPROXY)
    RELOADS.touch()


def reloads():
    return RELOADS.read_text().count("\n")


def wait_for(what, is_so):
    return until(what, is_so, 20, 0.02, despite=NO_ANSWER)


class Load:
    """Calls through the proxy, one after another, until the test ends. Counts the calls by backend."""

    def __init__(self, machine):
        self.answered = Counter()
        self.failed = []
        self.ended = threading.Event()
        machine.callback(self.ended.set)
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        while not self.ended.wait(0.002):
            try:
                answer = ask(SITE, "/", seconds=5)
            except NO_ANSWER as error:
                self.failed.append(repr(error))
                continue
            if answer.status == 200:
                self.answered[answer.text] += 1
            else:
                self.failed.append(answer.status)

    def wait_for_more_calls(self):
        before = self.answered.total()
        wait_for("calls go on", lambda: self.answered.total() > before + 200)


def tcp_check(port, **more):
    return {"kind": "tcp", "target": f"127.0.0.1:{port}", "interval_ms": 200, "timeout_ms": 200, **more}


def start_agents(machine, proxy):
    """The first agent has two backends, and the other one the third."""
    # Ids are unique within a member only.
    twin = "--service name=twin,id=t,addr=127.0.0.1:9003"
    nowhere = "--service name=nowhere,id=n,addr=nowhere.invalid:80" if proxy == "haproxy" else ""
    third = f"--service name=web,id=w2,addr=127.0.0.1:{BACKENDS[2]}"
    agent, other = machine.start_cluster(f"--drain-delay 3s {twin} {nowhere}", f"{twin} {third}")
    for n, port in enumerate(BACKENDS[:2]):
        agent.register("web", f"w{n}", port=port, checks=[tcp_check(port)])
    wait_for("three backends are healthy", lambda: len(agent.call("/v2/services/web?healthy=true")["instances"]) == 3)
    wait_for("both twins are healthy", lambda: len(agent.call("/v2/services/twin?healthy=true")["instances"]) == 2)
    return agent, other


@pytest.mark.parametrize("proxy", TEMPLATE_OF)
def test_a_proxy_is_reloaded_once_for_each_change(machine, proxy):
    server = [sys.executable, Path(__file__).with_name("backend.py")]
    backends = [machine.start(f"b{port}", *server, f"b{port}", str(port)) for port in BACKENDS]
    wait_for("the backends listen", lambda: all(ask(port, "/") for port in BACKENDS))
    agent, other = start_agents(machine, proxy)
    template = f"{TEMPLATES / TEMPLATE_OF[proxy]}:{MADE}"
    machine.run(machine.tidings, "template", template, "--once", env=CADDY)
    machine.start(proxy, *START[proxy].split(), env=CADDY).wait_until("it serves", lambda: ask(SITE, "/").status == 200)
    command = f"sh -c 'echo >>{RELOADS} && {RELOAD[proxy]}'"
    machine.start("template", machine.tidings, "template", f"{template}:{command}", env=CADDY)
    load = Load(machine)
    wait_for("all three backends get calls", lambda: len(load.answered) == 3)

    # These changes do not show in the file.
    before = MADE.read_text()
    if proxy == "caddy":
        agent.register("db", "d1", port=5432)
    record = agent.call("/v2/registrations/w0")["registration"]["record"]
    changed = {key: record[key] for key in ("service", "id", "address", "weight")}
    changed |= {"meta": {"commit": "1"}, "checks": [tcp_check(BACKENDS[0], status="passing")]}
    agent.call("/v2/registrations/w0", "PUT", changed)
    time.sleep(1.5)
    assert MADE.read_text() == before
    assert reloads() == 0

    load.failed.clear()
    agent.call("/v2/registrations/w0/drain", "POST", {"timeout_ms": 4000})
    backends[0].stop(SIGKILL)
    wait_for("the drained backend is out", lambda: f":{BACKENDS[0]}" not in MADE.read_text() and reloads() == 1)
    load.wait_for_more_calls()
    assert load.failed == []
    assert reloads() == 1

    other.kill()
    backends[2].kill()
    wait_for("the killed backend is out", lambda: f":{BACKENDS[2]}" not in MADE.read_text() and reloads() == 2)
    load.wait_for_more_calls()


@pytest.mark.parametrize("proxy", TEMPLATE_OF)
def test_no_registration_makes_a_proxy_refuse_its_file(machine, proxy):
    agent, _ = machine.start_cluster("", "--service name=web,id=w0,addr=127.0.0.1:81")
    wait_for("the instance of the other member is known", lambda: agent.call("/v2/view")["instances"])
    for number, name in enumerate(NAMES):
        agent.register(name, f"s{number}")
        agent.register("web", name)
    for number, host in enumerate(HOSTS):
        agent.register("web", f"h{number}", host=host)
    for weight in (0, 257, 65535):
        agent.register("web", f"w{weight}", weight=weight)
    agent.register("web", "<" * 263, port=0)
    agent.register("web", "y" * 263)
    for service in ("cron", "web"):
        agent.call("/v1/agent/service/register", "PUT", {"Name": service, "ID": f"{service}-job"})
    make = [machine.tidings, "template", "--once", "--check", f"{MADE}:{CHECK[proxy]}"]
    machine.run(*make, f"{TEMPLATES / TEMPLATE_OF[proxy]}:{MADE}")
    good = MADE.read_text()
    assert '# Left out: "web-job" has no port' in good

    wrong = "{% for i in instances('cron') %}\nupstream cron {\nserver {{ i.address }};\n}\n{% endfor %}\n"
    Path("wrong.j2").write_text(wrong)
    refused = machine.start("wrong", *make, f"wrong.j2:{MADE}")
    assert refused.wait(60) == 1
    assert "fails its check" in refused.log()
    assert MADE.read_text() == good


@pytest.mark.parametrize("source", [*TEMPLATE_OF, "manual", "help"])
def test_each_template_is_valid_without_instances_and_with_weight_0(machine, source):
    agent, _ = machine.start_cluster("", "")
    if source in TEMPLATE_OF:
        # HAProxy's template asks for the services that a frontend names.
        text = (TEMPLATES / TEMPLATE_OF[source]).read_text()
        Path("tried.j2").write_text(text.replace("always = []", "always = ['web']") if source == "haproxy" else text)
    else:
        manual = (ROOT / "docs/interfaces/template.md").read_text()
        text = manual if source == "manual" else output_of(f"{machine.tidings} template --help")
        Path("tried.j2").write_text(re.search(r"upstream web \{.*?endfor %}\s*}", text, re.DOTALL)[0])
    check = CHECK.get(source, CHECK["nginx"])
    for weight in (None, 0, 1):
        if weight is not None:
            agent.register("web", f"w{weight}", port=9000 + weight, weight=weight, tags=["v2"])
        machine.run(machine.tidings, "template", "--once", "--check", f"{MADE}:{check}", f"tried.j2:{MADE}")
    assert ":9001" in MADE.read_text()
    assert ":9000" not in MADE.read_text().replace(":9000 weight 0", "")


def getent(name):
    """The address that any program of this machine gets for a name."""
    return output_of(f"getent --no-addrconfig ahostsv4 {name}").split()[:1]


def test_resolvers_follow_the_hosts_file(machine):
    agent, leaving, killed = machine.start_cluster("", "--bind 127.0.1.7:7901", "--bind 127.0.2.7:7902")
    # The template first includes the file hosts.head.j2 beside it.
    shutil.copy(TEMPLATES / "hosts.j2", ".")
    Path("hosts.head.j2").write_text("127.0.0.1 localhost\n")
    # As in a container, /etc/hosts is a bind mount: it can be written, but not replaced by another file.
    shell("cp /etc/hosts bound; mount --bind bound /etc/hosts")
    hosts = Path("/etc/hosts")
    pid = machine.folder / "dnsmasq.pid"
    command = f"cat {MADE} >/etc/hosts; echo >>{RELOADS}; test ! -e {pid} || kill -HUP $(cat {pid})"
    machine.start("template", machine.tidings, "template", f"hosts.j2:{MADE}:sh -c '{command}'")
    wait_for("the file is made", lambda: "agent-2" in hosts.read_text())
    assert MADE.read_text().startswith("127.0.0.1 localhost\n")
    options = f"-k --no-resolv --no-hosts --conf-file=/dev/null --user=root --pid-file={pid} --port=5300"
    machine.start("dnsmasq", "dnsmasq", *options.split(), f"--addn-hosts={MADE.resolve()}")
    assert (getent("agent-1"), getent("agent-1.node.tidings")) == ([], ["127.0.1.7"])
    assert getent("localhost") == ["127.0.0.1"]
    wait_for("dnsmasq has the names", lambda: dig(5300, "agent-1.node.tidings") == ["127.0.1.7"])

    before = reloads()
    leaving.terminate()
    wait_for("dnsmasq has forgotten the member that left", lambda: dig(5300, "agent-1.node.tidings") == [])
    assert "agent-1" not in hosts.read_text()
    assert getent("agent-1.node.tidings") == []
    assert getent("agent-2.node.tidings") == dig(5300, "agent-2.node.tidings") == ["127.0.2.7"]
    assert reloads() == before + 1

    killed.kill()
    wait_for("the crash is known", lambda: agent.call("/v2/members?state=unreachable")["members"])
    assert "agent-2" in MADE.read_text(), "an unreachable member keeps its name"
