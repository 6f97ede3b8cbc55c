"""What an agent has acknowledged holds, and a program gets calls only while it runs. All with default settings."""

import os
import select
import signal
import socket
import subprocess
import time

import pytest
from harness.agents import DEFAULT_CHECK, GOSSIP_PORT, HTTP_PORT
from harness.hosts import shell
from harness.waiting import until

pytestmark = pytest.mark.step("acknowledged")

SEED = f"127.0.0.1:{GOSSIP_PORT}"


def start(machine, number=0, *options, home=None, has_default_check=False):
    """An agent without --data-dir, as a user starts it."""
    env = {"TIDINGS_BIND": f"127.0.0.1:{GOSSIP_PORT + number}", "XDG_STATE_HOME": ""}
    env["HOME"] = str(home or machine.folder)
    env |= DEFAULT_CHECK if has_default_check else {}
    words = ["--cluster", "dev", *(["--join", SEED] if number else []), *options]
    agent = machine.launch(f"agent-{number}", *words, env=env, port=HTTP_PORT + number)
    agent.wait_until_ready()
    return agent


def called(agent, service):
    listed = agent.call("/v2/instances")["instances"]
    return sorted(one["record"]["id"] for one in listed if one["healthy"] and one["record"]["service"] == service)


def command(machine, line, agent=0):
    words = [machine.tidings, *line.split(), "--api", f"127.0.0.1:{HTTP_PORT + agent}", "--output", "table"]
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
    return done.returncode, done.stdout


def program(machine, service, port, *options):
    words = [f"{service}:{port}", "--no-check", "--drain-delay", "0s", "--join", SEED, *options, "--", "sleep", "600"]
    started = machine.start(f"{service}-{time.monotonic()}", machine.tidings, "run", "--bind", "127.0.0.1:0", *words)
    started.wait_for_line("offers")
    return started


def eureka(agent, name="one"):
    instance = {"instanceId": name, "hostName": "h", "app": "CART", "ipAddr": "10.0.0.9", "status": "UP"}
    return agent.ask("/eureka/apps/CART", "POST", {"instance": instance | {"port": {"$": 80, "@enabled": "true"}}})


def test_each_agent_of_a_user_keeps_its_registrations_unless_it_is_told_to_forget(machine):
    agents = [start(machine, 0), start(machine, 1), start(machine, 2, "--no-data-dir")]
    for number, agent in enumerate(agents):
        agent.register("web", f"web-{number}", host="10.0.0.9")
    for agent in agents:
        agent.stop(signal.SIGKILL)
    agents = [start(machine, 0), start(machine, 1), start(machine, 2, "--no-data-dir")]
    until("two are back", lambda: called(agents[2], "web") == ["web-0", "web-1"])
    assert len(list((machine.folder / ".local/state/tidings").iterdir())) == 2


def test_dev_and_a_node_that_only_prints_leave_no_files(machine):
    env = {"XDG_STATE_HOME": str(machine.folder / "state")}
    machine.start("dev", machine.tidings, "dev", env=env).wait_for_line("is a member")
    words = ["node", "--name", "view", "--cluster", "dev", "--bind", "127.0.0.1:0", "--join", SEED]
    machine.start("view", machine.tidings, *words, env=env).wait_for_line("view")
    assert not (machine.folder / "state").exists()


def test_without_a_writable_home_only_what_would_be_lost_is_refused(machine):
    agent = start(machine, 0, "--eureka", "--service", "name=db,id=db,addr=10.0.0.9:1", home=os.devnull)
    refused = agent.ask("/v1/agent/service/register", "PUT", {"Name": "web", "Port": 80})
    assert (refused.status, "--no-data-dir" in refused.text) == (409, True), refused.text
    assert eureka(agent).status == 204
    assert [len(called(agent, service)) for service in ("web", "cart", "db")] == [0, 1, 1]
    assert command(machine, "maint on db")[0] == 0
    assert "could not make its data directory" in command(machine, "doctor")[1]


def test_a_full_disk_refuses_registrations_and_takes_instances_out(machine):
    disk = machine.folder / "disk"
    shell(f"mkdir {disk}; mount -t tmpfs -o size=1m none {disk}")
    machine.callback(shell, f"umount -l {disk}")
    agent = start(machine, 0, "--eureka", home=disk)
    for name in ("kept", "removed"):
        agent.register("db", name, host="10.0.0.9")
    program(machine, "web", 8080)
    shell(f"head -c 2M /dev/zero >{disk}/full 2>/dev/null || true")
    code, text = command(machine, "register name=db,id=kept,addr=10.0.0.9:81,status=critical")
    assert (code, "nothing was registered" in text, called(agent, "db")) == (1, True, ["kept", "removed"]), text
    assert eureka(agent).status == 204
    assert "would not outlive a restart" in command(machine, "deregister removed")[1]
    assert called(agent, "db") == ["kept"]
    assert "would not outlive a restart" in command(machine, "maint on")[1]
    assert [called(agent, service) for service in ("db", "web", "cart")] == [[], [], []]


def test_the_maintenance_of_a_machine_reaches_its_programs_whenever_they_start(machine):
    agent = start(machine, 0, "--service", "name=db,id=db,addr=10.0.0.9:1")
    other = start(machine, 1, "--service", "name=db,id=other,addr=10.0.0.9:2")
    web = program(machine, "web", 8080)
    until("all get calls", lambda: called(other, "web") and len(called(other, "db")) == 2)
    assert command(machine, "maint on --dry-run") == (0, "these would lose their last instance: web\n")
    assert command(machine, "maint on --agent-only")[0] == 0
    assert (called(agent, "db"), len(called(agent, "web"))) == (["other"], 1)
    assert "web has lost its last instance" in command(machine, "maint on --reason patches")[1]
    assert (called(agent, "db"), called(agent, "web")) == (["other"], [])
    assert "without a time limit" in command(machine, "doctor")[1]

    web.stop(signal.SIGTERM)
    program(machine, "cart", 8081)
    assert called(agent, "cart") == []
    agent.stop(signal.SIGTERM)
    assert called(other, "cart") == []
    agent = start(machine, 0, "--join", f"127.0.0.1:{GOSSIP_PORT + 1}")
    program(machine, "web", 8080)
    assert called(agent, "web") + called(agent, "cart") == []
    agent.call("/v1/agent/maintenance?enable=false", "PUT")
    assert len(called(agent, "web") + called(agent, "cart")) == 2


def test_a_maintenance_is_never_narrowed_and_any_agent_of_the_machine_ends_it(machine):
    other, agent = start(machine, 0), start(machine, 1)
    program(machine, "web", 8080)
    program(machine, "stubborn", 8081, "--remote-changes", "false")
    until("both get calls", lambda: called(agent, "web") and called(agent, "stubborn"))
    text = command(machine, "maint on", agent=1)[1]
    assert ("web has lost" in text, "stubborn has lost" in text) == (True, False), text
    assert command(machine, "maint on --agent-only", agent=1)[0] == 7
    assert command(machine, "maint off")[0] == 0
    agent.stop(signal.SIGTERM)
    assert called(other, "web") == []
    assert command(machine, "maint off --machine")[0] == 0
    until("it is back", lambda: called(other, "web"))


def test_a_drained_instance_is_withdrawn_whenever_its_heartbeats_end(machine):
    agent = start(machine)
    for name, ttl_ms in [("expires", 2_000), ("loses-its-check", 60_000)]:
        agent.register("web", name, host="10.0.0.9", checks=[{"kind": "ttl", "ttl_ms": ttl_ms, "status": "passing"}])
        assert command(machine, f"drain {name}")[0] == 0
    agent.call("/v1/agent/check/deregister/service:loses-its-check", "PUT")
    until("both are gone", lambda: not agent.call("/v2/instances")["instances"])


def test_a_flag_wins_over_the_variable_for_the_data_directory(machine):
    def shown(variable, *flags):
        words = [machine.tidings, "config", "show", "--", *flags]
        return subprocess.run(words, env=variable, capture_output=True, text=True, timeout=60, check=True).stdout

    assert 'data_dir = "there"' in shown({"TIDINGS_NO_DATA_DIR": "true"}, "--data-dir", "there")
    assert "there" not in shown({"TIDINGS_DATA_DIR": "there"}, "--no-data-dir").replace("there ", "")


def test_only_the_next_run_undoes_a_drain(machine):
    first, second = start(machine, 0, "--eureka"), start(machine, 1, "--eureka")
    eureka(first)
    first.register("web", "beating", host="10.0.0.9", checks=[{"kind": "ttl", "ttl_ms": 60_000, "status": "passing"}])
    until("both know them", lambda: called(second, "cart") and called(second, "web"))
    for target in ("10.0.0.9:80", "beating"):
        assert "stays so while its client runs" in command(machine, f"drain {target}", agent=1)[1]
    first.stop(signal.SIGUSR2)
    first = start(machine, 0, "--eureka")
    first.call("/v1/agent/check/pass/service:beating", "PUT")
    for agent in (first, second, first):
        assert agent.ask("/eureka/apps/CART/one", "PUT").status == 200
        time.sleep(0.5)
        assert called(agent, "cart") + called(agent, "web") == []
    eureka(first)
    assert len(called(first, "cart")) == 1


def test_a_stop_waits_for_callers_that_poll_and_a_restart_does_not(machine):
    def seconds_until_end(agent, how):
        began = time.monotonic()
        agent.send_signal(how)
        assert agent.wait(30) == 0
        return time.monotonic() - began

    caller = start(machine, 0)
    service = ["--service", "name=web,id=web,addr=10.0.0.9:80"]
    assert seconds_until_end(start(machine, 1, *service), signal.SIGTERM) >= 3
    assert seconds_until_end(start(machine, 2), signal.SIGTERM) < 3
    assert seconds_until_end(start(machine, 3, "--drain-delay", "20s", *service), signal.SIGUSR2) < 10
    assert called(caller, "web") == ["web"]


def test_an_instance_without_a_check_gets_no_calls_while_its_port_is_closed(machine):
    files = ["--service", "name=web,id=file,addr=:9000", "--service", "name=web,id=never,addr=:9001"]
    agent = start(machine, 0, *files, has_default_check=True)
    agent.register("web", "v2", port=9000)
    agent.register("web", "unchecked", port=9000, default_check=False)
    assert command(machine, "register name=web,id=none,addr=:9000 --check none")[0] == 0
    always = ["none", "unchecked"]
    assert called(agent, "web") == always
    with socket.create_server(("127.0.0.1", 9000)):
        until("both have the check", lambda: agent.ask("/v1/agent/checks").text.count("default check") == 2)
    until("both are out", lambda: called(agent, "web") == always)
    agent.stop(signal.SIGUSR2)
    agent = start(machine, 0, *files, has_default_check=True)
    assert called(agent, "web") == always
    with socket.create_server(("127.0.0.1", 9000)) as server:
        until("both are back", lambda: len(called(agent, "web")) == 4)
        for _ in range(10):
            if select.select([server], [], [], 0)[0]:
                server.accept()[0].close()
        assert not select.select([server], [], [], 3)[0], "a healthy server gets no connections"


def test_a_server_that_accepts_nothing_is_out_while_another_serves(machine):
    agent = start(machine, has_default_check=True)
    agent.register("web", "other", host="10.0.0.9")
    with socket.create_server(("127.0.0.1", 9000)), socket.create_connection(("127.0.0.1", 9000)):
        agent.register("web", "hung", port=9000)
        until("it is out", lambda: called(agent, "web") == ["other"])


def test_an_agent_is_ready_with_the_first_results_whatever_they_are(machine):
    checks = {"well": "'exec:sleep 2'", "ill": "tcp:127.0.0.1:9", "silent": "ttl:1h"}
    options = [f"--service=name=web,id={name},addr=10.0.0.9:80,check={check}" for name, check in checks.items()]
    began = time.monotonic()
    assert called(start(machine, 0, *options), "web") == ["well"]
    assert time.monotonic() - began < 9


def test_consul_refuses_what_would_lose_a_check_or_can_never_succeed(machine):
    agent = start(machine)
    check = {"TTL": "1h"}
    for fields, status in [({"HealthCheck": check}, 400), ({"HealthCheck": {}}, 200), ({"Checks": [check] * 65}, 400)]:
        assert agent.ask("/v1/agent/service/register", "PUT", {"Name": "web", **fields}).status == status, fields
    nested = {"Node": "x", "Address": "10.0.0.9", "Service": {"Service": "web", "Port": 80, "Check": check}}
    assert agent.ask("/v1/catalog/register", "PUT", nested).status == 400
