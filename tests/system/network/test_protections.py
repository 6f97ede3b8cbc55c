"""Operators and other users, reloads of tokens, variables of protections, and the places where a secret could show."""

import base64
import http.server
import json
import os
import re
import shutil
import signal
import stat
import subprocess
import threading

import pytest
from harness.agents import HTTP_PORT
from harness.hosts import Host, inside
from harness.waiting import until

pytestmark = pytest.mark.step("protections")

USER = 4242
REFUSED, USAGE = 7, 2
KEPT, REMOVED, LACKING = (f"a-token-that-is-{name}" for name in ("kept", "removed", "lacking"))


def attempt(folder, *command, user=None, env=None):
    """The exit code and the output of a command."""
    variables = {"HOME": str(folder), "PATH": os.environ["PATH"], **(env or {})}
    output = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    done = subprocess.run(command, cwd=folder, env=variables, user=user, timeout=30, check=False, **output)
    return done.returncode, done.stdout


def public_copy(program, folder):
    folder.chmod(0o755)
    return shutil.copy(program, folder / "tidings")


def test_another_user_changes_only_instances_of_its_machine(network):
    a = Host(network, "10.9.0.1").start("a", "--service", "name=web,id=near,addr=:80").wait_until_ready()
    b = Host(network, "10.9.0.2").start("b", "--join", a.ip, "--service", "name=web,id=far,addr=:80")
    b.wait_until_ready()
    until("a has both", lambda: len(a.passing("web") or []) == 2)
    tidings = public_copy(network.binary, network.dir)
    with inside(a.namespace):
        for command in ("weight {} 5", "maint on {}", "maint off {}", "drain {}"):
            assert attempt(network.dir, tidings, *command.format("near").split(), user=USER)[0] == 0
            code, text = attempt(network.dir, tidings, *command.format("far").split(), user=USER)
            assert (code, "sudo" in text, "--http-tokens" in text) == (REFUSED, True, True), text
            assert attempt(network.dir, tidings, *command.format("far").split())[0] == 0
        for command in ("members", "doctor", "register db :5432", "deregister db@a:5432"):
            code, text = attempt(network.dir, tidings, *command.split(), user=USER)
            assert code != REFUSED, text


def test_the_refusal_in_a_rootless_container_names_its_cause(network):
    a = Host(network, "10.9.0.1")
    tidings = public_copy(network.binary, network.dir)
    as_user = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups"]
    agent = ["node", "--name", "a", "--cluster", "c", "--no-data-dir", "--http", f"127.0.0.1:{HTTP_PORT}"]
    a.launch("a", *as_user, "unshare", "--user", "--map-user=1000", "--map-group=1000", tidings, *agent)
    command = [tidings, "maint", "on", "--agent-only", "--api", f"127.0.0.1:{HTTP_PORT}"]
    with inside(a.namespace):
        until("its own user is an operator", lambda: attempt(network.dir, *command, user=USER)[0] == 0)
        code, text = attempt(network.dir, *command)
    assert (code, "rootless" in text, "sudo" in text) == (REFUSED, True, False), text


def test_a_client_on_another_machine_changes_all_but_the_keys(network):
    a = Host(network, "10.9.0.1").start("a", "--insecure", "--http", f"0.0.0.0:{HTTP_PORT}").wait_until_ready()
    api = ["--api", f"{a.ip}:{HTTP_PORT}"]
    with inside(Host(network, "10.9.0.2").namespace):
        assert attempt(network.dir, network.binary, "maint", "on", *api)[0] == 0
        code, text = attempt(network.dir, network.binary, "keys", "use", "1", *api)
        assert (code, "needs a token" in text) == (REFUSED, True), text
    with inside(a.namespace):
        assert attempt(network.dir, public_copy(network.binary, network.dir), "leave", *api, user=USER)[0] == REFUSED


def test_dev_joins_only_its_own_user(machine):
    machine.start("first", machine.tidings, "dev").wait_for_line("is a member")
    tidings = public_copy(machine.tidings, machine.folder)
    code, text = attempt(machine.folder, tidings, "dev", user=USER)
    assert (code, "--bind 127.0.0.1:0" in text) == (REFUSED, True), text
    assert attempt(machine.folder, tidings, "run", "web:80", "--", "true", user=USER)[0] == REFUSED
    machine.start("second", machine.tidings, "dev").wait_for_line("is a member")


def test_a_removed_token_ends_whatever_else_is_invalid(machine):
    machine.write_secret("tokens", f"{KEPT} write\n{REMOVED} write\n{LACKING} write\n")
    (machine.folder / "services").mkdir()
    agent = machine.start_agent(0, "--http-tokens", "tokens", "--service-dir", "services")

    def valid_after_reload():
        errors = agent.log().count("ERROR")
        agent.send_signal(signal.SIGHUP)
        until("the reload has failed", lambda: agent.log().count("ERROR") > errors)
        return [token for token in (KEPT, REMOVED, LACKING) if agent.ask("/v2/members", token=token).status == 200]

    (machine.folder / "services/team.toml").write_text("[[service]]\nname = 'cart'\n")
    machine.write_secret("tokens", f"{KEPT} write\n{LACKING} write\n")
    assert valid_after_reload() == [KEPT, LACKING]
    assert "only the tokens changed" in agent.log()
    (machine.folder / "tokens").unlink()
    assert valid_after_reload() == [KEPT, LACKING]
    machine.write_secret("tokens", f"{KEPT} write services=web\n{REMOVED} write\n")
    assert valid_after_reload() == [KEPT]


@pytest.mark.parametrize("command", ["config check", "node --name a --cluster c", "dev", "run web:80 -- true"])
def test_a_protection_that_is_off_by_mistake_stops_the_start(machine, command):
    for name, value in [("HTTP_TOKENS", " "), ("HTTP_TOKNES", "tokens"), ("KEYFILE", "key"), ("IDENTITY", "")]:
        code, text = attempt(machine.folder, machine.tidings, *command.split(), env={f"TIDINGS_{name}": value})
        assert (code, "protects nothing" in text) == (USAGE, True), text


def test_variables_of_clients_and_of_kubernetes_pass(machine):
    names = ["HTTP_TOKEN", "HTTP_TOKEN_FILE", "HTTP_CA", "KEY_SERVICE_HOST", "IDENTITY_PORT_80_TCP", "INSTANCE_TOKEN"]
    machine.run(machine.tidings, "config", "check", env={f"TIDINGS_{name}": "x" for name in names})


QUOTED = "postgres://app:SECRET-database@db/app password=SECRET-value"


class Echo(http.server.BaseHTTPRequestHandler):
    """Repeats the request in an error, or at /away in a redirection to the port 9001."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0))).decode()
        self.server.requests.append(f"{self.requestline}\n{self.headers}{body}")
        is_redirected = self.path.startswith("/away") and self.server.server_port == 9000
        self.send_response(307 if is_redirected else 503)
        self.send_header("location", f"http://127.0.0.1:9001{self.path}")
        self.end_headers()
        self.wfile.write(f"{QUOTED} {self.server.requests[-1]}".encode())

    def log_message(self, *_):
        pass


def echo_server(machine, port):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Echo)
    server.requests = []
    threading.Thread(target=server.serve_forever, daemon=True).start()
    machine.callback(server.shutdown)
    return server


def url(path):
    return f"http://user:SECRET-password@127.0.0.1:9000/{path}?token=SECRET-query&SECRET-bare"


def check_text(path):
    return f"{url(path)} interval=200ms method=POST 'header=X-Key: SECRET-header' body=SECRET-body"


def register_checks(machine, agent):
    """Through each interface that takes a check."""
    parts = {"method": "POST", "body": "SECRET-body"}
    headers = {"X-Key": ["SECRET-header"]}
    body = {"Name": "web", "ID": "reported", "Port": 9000, "Check": {"TTL": "1h"}}
    agent.call("/v1/agent/service/register", "PUT", body, "SECRET-token-of-the-api")
    report = {"Status": "critical", "Output": QUOTED}
    yield agent.call("/v1/agent/check/update/service:reported", "PUT", report, "SECRET-token-of-the-api")
    for path in ("echo", "away"):
        native = {"kind": "http", "target": url(path), "headers": headers, "interval_ms": 200, **parts}
        body = {"service": "web", "id": f"v2-{path}", "address": {"port": 9000}, "checks": [native]}
        yield agent.call("/v2/registrations", "POST", body, "SECRET-token-of-the-api")
        consul = {"HTTP": url(path), "Header": headers, "Interval": "1s", **parts}
        body = {"Name": "web", "ID": f"v1-{path}", "Port": 9000, "Check": consul}
        yield agent.call("/v1/agent/service/register", "PUT", body, "SECRET-token-of-the-api")
        check = {"Name": "c", "CheckID": path, "ServiceID": path, "Definition": consul}
        body = {"Node": "vm", "Address": "10.0.0.9", "Service": {"Service": "web", "ID": path}, "Check": check}
        yield agent.ask("/v1/catalog/register", "PUT", body, "SECRET-token-of-the-api").text
        command = [machine.tidings, "register", f"name=web,id=cli-{path},addr=:9000", "--check", check_text(path)]
        yield machine.run(*command, env={"TIDINGS_HTTP_TOKEN": "SECRET-token-of-the-api"})


def settings_with_secrets(machine):
    machine.write_secret("tokens", "SECRET-token-of-the-api write\n")
    for name in ("peer", "consul", "etcd", "kubernetes"):
        machine.write_secret(name, f"SECRET-in-the-file-{name}\n")
    checks = [check_text("echo"), "udp:127.0.0.1:9 payload=SECRET-payload", "'exec:false SECRET-argument'"]
    checks.append(f"'exec:ls {QUOTED}'")
    services = [f"name=web,id=file-{number},addr=:9000,check={check}" for number, check in enumerate(checks)]
    nobody = "http://127.0.0.1:9"
    return f"""
        http_tokens = "tokens"
        service = {json.dumps(services)}
        peer = ["far=https://127.0.0.1:9"]
        peer_token_file = ["far=peer"]
        import_consul = "{nobody}"
        import_consul_token_file = "consul"
        import_etcd = "{nobody}"
        map_prefix = ["/services/"]
        import_etcd_user = "user"
        import_etcd_password_file = "etcd"
        kubernetes = true
        kubernetes_url = "https://127.0.0.1:9"
        kubernetes_token_file = "kubernetes"
    """


def slips_with_secrets(machine):
    """What is said about settings that are wrong."""
    for check in [
        f"{url('echo')} 'header=X-Key: SECRET-header",
        f"{url('echo')} header=X-Key: SECRET-header",
        f"{url('echo')} header=SECRET-header",
        f"{url('echo')} body=a,SECRET-body",
        url("echo").replace("http", "htp"),
        url("echo").replace("9000", "90000"),
    ]:
        service = f"name=web,addr=:80,check={check}"
        machine.write_secret("wrong.toml", f"service = [{json.dumps(service)}]")
        yield attempt(machine.folder, machine.tidings, "config", "check", "--config", "wrong.toml")[1]
        yield attempt(machine.folder, machine.tidings, "config", "check", env={"TIDINGS_SERVICE": service})[1]
        yield attempt(machine.folder, machine.tidings, "node", "--service", service)[1]
    options = ["--join", "exec:false SECRET-argument", "--join-timeout", "300ms", "--bind", "127.0.0.1:0"]
    yield attempt(machine.folder, machine.tidings, "node", "--name", "c", "--cluster", "c", *options)[1]
    for option in ("--peer far=https", "--import-consul http", "--kubernetes --kubernetes-url https"):
        options = f"{option}://user:SECRET-password@127.0.0.1:9".split()
        yield attempt(machine.folder, machine.tidings, "config", "check", "--", *options)[1]


def outputs_of(machine, agent):
    token = "SECRET-token-of-the-api"
    ids = [one["record"]["id"] for one in agent.call("/v2/instances", token=token)["instances"]]
    paths = [path for path, methods in agent.call("/v2/openapi.json", token=token)["paths"].items() if "get" in methods]
    paths = [path for path in paths if not re.search("events|messages|changes", path)]
    paths += [f"/v1/agent/{part}" for part in ("self", "checks", "services", "service/{instance}")]
    paths += ["/v1/health/service/web", "/v1/health/state/any", "/v1/catalog/service/web", "/eureka/apps"]
    paths += ["/v2/config?member=agent-1"]
    for path in {path.replace("{instance}", one.replace("/", "%2F")) for path in paths for one in ids}:
        yield agent.ask(path.replace("{member}", "agent-1").replace("{service}", "web"), token=token).text
    variables = {"TIDINGS_HTTP_TOKEN": token, "TIDINGS_HTTP_ADDR": f"127.0.0.1:{agent.port}"}
    commands = ["doctor", "registrations", "history", "explain web", f"debug --file debug-{agent.name}"]
    for command in commands + [f"explain {one}" for one in ids]:
        yield attempt(machine.folder, machine.tidings, *command.split(), env=variables)[1]
    assert stat.S_IMODE((machine.folder / f"debug-{agent.name}").stat().st_mode) == 0o600


def test_no_secret_is_in_an_output_or_a_file(machine):
    own, foreign = echo_server(machine, 9000), echo_server(machine, 9001)
    key = attempt(machine.folder, machine.tidings, "keygen")[1].strip()
    machine.write_secret("key", key)
    machine.write_secret("settings.toml", settings_with_secrets(machine))
    shared = ["--key-file", "key", "--log-level", "tidings=trace"]
    other = machine.start_agent(0, *shared, "--http-tokens", "tokens")
    own_options = ["--config", "settings.toml", "--record", "recording.jsonl", "--join", "exec:false SECRET-argument"]
    holder = machine.start_agent(1, *shared, *own_options)
    outputs = [*register_checks(machine, holder), *slips_with_secrets(machine)]
    until("each check has run twice", lambda: len(foreign.requests) > 20 and "SECRET-header" in own.requests[-1])
    outputs += [*outputs_of(machine, holder), *outputs_of(machine, other), *foreign.requests]
    outputs.append(attempt(machine.folder, machine.tidings, "config", "show", "--config", "settings.toml")[1])
    assert any("X-Key" in text or "x-key" in text for text in map(str, outputs)), "no output has the server's answer"

    for agent in (holder, other):
        agent.stop(signal.SIGTERM)
    given = {"key", "tokens", "peer", "consul", "etcd", "kubernetes", "settings.toml", "wrong.toml"}
    files = [path for path in machine.folder.rglob("*") if path.is_file() and path.name not in given]
    saved = [path for path in files if path.match("agent-*/services*")]
    assert any("SECRET-query" in path.read_text() for path in saved)
    assert {stat.S_IMODE(path.stat().st_mode) for path in saved} == {0o600}
    outputs += [f"{path}: {path.read_text(errors='replace')}" for path in files if path not in saved]
    secret = re.compile("|".join(["SECRET-", re.escape(key), base64.b64encode(b"user:SECRET-").decode()]))
    leaks = {line[:300] for text in outputs for line in str(text).splitlines() if secret.search(line)}
    assert not leaks, "\n".join(leaks)
