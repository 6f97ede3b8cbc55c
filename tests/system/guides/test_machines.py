"""Three machines with systemd, set up and operated only with the package and the commands of the chapters.

Each has the program `files` in the package's unit, and the server `web` in a file of its agent.
"""

import concurrent.futures
import contextlib
import itertools
import shutil
import threading
import time

import pytest
from harness.agents import NO_ANSWER, ask
from harness.commands import run
from harness.hosts import inside, shell
from harness.manual import block
from harness.packages import ROOT
from harness.systemd import BootedHost
from harness.waiting import until

pytestmark = pytest.mark.step("machines")

PORTS = {"files": 8000, "web": 8080}
LOOKUP_EVERY_S = 2
CALL_EVERY_S = 0.05
# The server starts more slowly than the agent.
WEB_UNIT = """[Service]
ExecStart=sh -c 'sleep 6; exec python3 -m http.server 8080 --directory /srv'
[Install]
WantedBy=multi-user.target
"""


def chapter(name, heading, language="sh", number=1):
    return block(f"docs/guides/{name}.md", heading, language, number)


def write_named_file(host, text):
    host.write(text.splitlines()[0].removeprefix("# "), text)


def set_up(host, name):
    shutil.copytree(host.network.dir / "dist", host.files / "root/dist")
    host.run("dpkg --install dist/*.deb")
    host.write("/root/cluster.key", host.network.key)
    host.run(chapter("three-machines", "Make a key", number=2))
    write_named_file(host, chapter("three-machines", "Configure", "toml").replace('"one"', f'"{name}"'))
    host.run(chapter("three-machines", "Start"))

    write_named_file(host, chapter("three-machines", "Run a program", "ini"))
    host.run(chapter("three-machines", "Run a program"))

    host.write("/etc/systemd/system/web.service", chapter("operate", "Patch or reboot a machine", "ini") + WEB_UNIT)
    host.run("touch /srv/health /usr/share/doc/health; systemctl enable --now web")
    write_named_file(host, chapter("register", "In the agent's configuration", "toml"))
    host.run(chapter("register", "In the agent's configuration"))


@pytest.fixture
def hosts(network):
    shell(f"mount -t tmpfs tmpfs /run; mkdir {network.dir}/dist")
    run(ROOT / "tests/system/guides/package.sh", network.binary, network.dir / "dist")
    hosts = [BootedHost(network, f"10.0.0.{number}") for number in (1, 2, 3)]
    with concurrent.futures.ThreadPoolExecutor() as threads:
        list(threads.map(set_up, hosts, ["one", "two", "three"]))
    wait_for_instances(hosts[0], 3)
    return hosts


def wait_for_instances(host, count):
    until(f"each service has {count}", lambda: all(len(host.passing(name) or []) == count for name in PORTS), 60, 0.2)


@contextlib.contextmanager
def no_call_is_lost(host, lookup_every_s=LOOKUP_EVERY_S):
    """A caller on the host polls its agent, calls the instances in turn, and never retries."""
    is_over = threading.Event()

    def call(service):
        lost = []
        next_lookup = 0
        for count in itertools.count():
            if is_over.wait(CALL_EVERY_S):
                return count, lost
            if time.monotonic() >= next_lookup:
                addresses = host.passing(service)
                next_lookup = time.monotonic() + lookup_every_s
            address = addresses[count % len(addresses)]
            try:
                with inside(host.namespace):
                    assert ask(PORTS[service], "/health", seconds=5, host=address).status == 200
            except NO_ANSWER as error:
                lost.append(f"{service} at {address}: {error!r}")

    with concurrent.futures.ThreadPoolExecutor() as threads:
        results = threads.map(call, PORTS)
        try:
            time.sleep(1)
            yield
            time.sleep(LOOKUP_EVERY_S + 1)
        finally:
            is_over.set()
    for service, (count, lost) in zip(PORTS, results, strict=True):
        print(f"{service}: {len(lost)} of {count} calls are lost")
        assert count > 20
        assert not lost


def test_a_deployment_loses_no_call(hosts):
    with no_call_is_lost(hosts[0]):
        for host in hosts:
            host.run(chapter("operate", "Deploy a new version").replace("10.0.0.2", host.ip))
        hosts[1].run("systemctl restart tidings")
    history = hosts[0].cli("history", "files")
    assert history.count("was withdrawn after a drain") == 3, history
    assert "http.server 8000" in hosts[1].run("pgrep --list-full --euid files")
    assert "KillMode" not in hosts[1].run("journalctl --unit tidings-run@files")

    assert "nothing wrong" in hosts[2].run("tidings config check")
    warnings = hosts[2].run("chmod 600 /etc/tidings/key /etc/tidings/services.d/*; tidings config check")
    assert warnings.count("the agent's user tidings cannot read") == 2

    hosts[1].write("/etc/systemd/system/tidings-run@files.service.d/usual.conf", "[Service]\nKillMode=control-group\n")
    hosts[1].run("systemctl daemon-reload; systemctl stop tidings-run@files")
    until("the log has the remedy", lambda: "KillMode=mixed" in hosts[1].run("journalctl --unit tidings-run@files"))
    until("the history tells", lambda: "stopped before tidings run told" in hosts[0].cli("history", "files"))


def test_the_maintenance_of_a_machine_loses_no_call_and_outlasts_a_reboot(hosts):
    caller, patched, _ = hosts
    with no_call_is_lost(caller):
        assert "warning" not in patched.run(chapter("operate", "Patch or reboot a machine"))
        patched.run("systemctl stop web")
        patched.shell("ip link add docker0 up type bridge; ip address add 172.17.0.1/16 dev docker0")
        patched.reboot()
        until("its programs run", lambda: all(patched.http("/", port=port) for port in PORTS.values()), 60)
        time.sleep(6)
        assert [caller.passing(name) for name in PORTS] == [["10.0.0.1", "10.0.0.3"]] * 2
        patched.run(chapter("operate", "Patch or reboot a machine", number=2))
        wait_for_instances(caller, 3)


@pytest.mark.parametrize("first", ["agent", "program"])
def test_a_reboot_loses_no_call_and_neither_does_the_return_from_a_power_cut(hosts, first):
    caller, rebooted, _ = hosts
    if first == "program":
        rebooted.run("systemctl disable tidings")

    def finish_start():
        until("the program gets calls", lambda: rebooted.ip in caller.passing("files"), 60)
        rebooted.run("systemctl start tidings")
        wait_for_instances(caller, 3)

    with no_call_is_lost(caller):
        rebooted.reboot()
        finish_start()

    rebooted.cut_power()
    wait_for_instances(caller, 2)
    with no_call_is_lost(caller, lookup_every_s=0):
        rebooted.boot()
        finish_start()


def test_only_operators_operate_and_an_upgrade_checks_the_settings_first(network):
    shell(f"mount -t tmpfs tmpfs /run; mkdir {network.dir}/dist")
    run(ROOT / "tests/system/guides/package.sh", network.binary, network.dir / "dist")
    host = BootedHost(network, "10.0.0.1")
    set_up(host, "one")
    host.run("useradd anna")
    for user in ("anna", "nobody"):
        host.run(f"sudo -u {user} tidings register db :5432")
        for command in ("keys", "maint on", "leave", "forget --unreachable"):
            assert "use sudo" in host.run(f"! sudo -u {user} tidings {command}")
    host.run("tidings keys; sudo -u tidings tidings maint on; tidings maint off")

    def pid_after_upgrade():
        return host.run("dpkg --install dist/*.deb >upgrade.log 2>&1; systemctl show --property MainPID tidings")

    start = "/usr/bin/tidings node --config /etc/tidings/tidings.toml --data-dir /var/lib/tidings"
    host.run("echo 0123456789abcdef write >tokens; install --owner tidings --mode 600 tokens /etc/tidings")
    drop_in = "/etc/systemd/system/tidings.service.d/tokens.conf"
    for lines in ("Environment=TIDINGS_HTTP_TOKENS=", f"ExecStart=\nExecStart={start} --http-tokens "):
        host.write(drop_in, f"[Service]\n{lines}/etc/tidings/tokens\n")
        host.run("systemctl daemon-reload; systemctl restart tidings")
        running = pid_after_upgrade()
        assert running not in ("MainPID=0\n", pid_after_upgrade())
        running = host.run("sed -i 's/$/ services=web/' /etc/tidings/tokens; systemctl show --property MainPID tidings")
        assert pid_after_upgrade() == running
        assert "line 1 of the tokens" in host.run("cat upgrade.log; cp tokens /etc/tidings")
