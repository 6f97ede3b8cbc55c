"""Services in three languages share a cache, agree on the owners of keys, and call each other through faults."""

import collections
import signal
import subprocess

import pytest
from harness import builds
from languages.cluster import LANGUAGES, Cluster, commands_of

pytestmark = pytest.mark.step("languages")

CALLS_PER_SECOND = {"rust": 50, "python": 100, "node": 50}
BLOCKED_S = 10
MESSAGES = 30
KEYS = 200


@pytest.fixture(scope="module")
def rust_service():
    return builds.example("languages-service")


@pytest.fixture(scope="module")
def python():
    return str(builds.bindings())


def share_a_cache(cluster, members):
    for paused in members:
        cluster.processes[paused].send_signal(signal.SIGSTOP)
        cluster.tell(members[members.index(paused) - 1], f"invalidate {MESSAGES}")
        cluster.read(3)
        cluster.processes[paused].send_signal(signal.SIGCONT)
        cluster.read(3)
    wanted = [str(MESSAGES * len(members))] * len(members)
    for member in members:
        assert cluster.ask(member, "ask", "seen") == wanted
        assert cluster.ask(member, "loads", "loads") == [str(len(members))]
    print(f"the cache: each copy got {wanted[0]} of {wanted[0]} invalidations, although each was paused for 3 s")


def cause(fault, cluster, victim):
    process = cluster.processes[victim]
    if fault == "blocked loop":
        cluster.tell(victim, f"block {BLOCKED_S}")
    elif fault == "silent host":
        rules = "".join(f"ip {end} {cluster.addresses[victim]} drop; " for end in ["saddr", "daddr"])
        subprocess.run(
            ["nft", f"table ip silent {{ chain in {{ type filter hook input priority 0; {rules}}}; }}"], check=True
        )
    else:
        process.send_signal(signal.Signals[fault])


def suffer(fault, language, cluster, callers):
    """Returns the calls that were lost meanwhile."""
    victim = cluster.start(language)
    cluster.until_seen(callers, language, 2)
    owners = [cluster.ask(caller, f"owners {language} {KEYS}", "owners") for caller in callers]
    assert owners[0] == owners[1] == owners[2] and len(set(owners[0])) == 2, owners
    cluster.read(2)
    before = len(cluster.reports)
    assert any(who == victim and words[0] == "got" for _, who, words in cluster.reports)
    cause(fault, cluster, victim)
    cluster.until_seen(callers, language, 1)
    if fault == "blocked loop":
        cluster.until_seen(callers, language, 2)
        cluster.processes[victim].terminate()
    if fault != "silent host":
        cluster.until(f"{victim} ends", lambda: cluster.processes[victim].poll() is not None)
    cluster.read(3)
    cluster.processes[victim].kill()
    return [words for _, _, words in cluster.reports[before:] if words[0] == "lost"]


def test_three_languages_call_each_other_through_faults(rust_service, python, machine):
    cluster = Cluster(machine, machine.folder, commands_of(rust_service, python))
    callers = [cluster.start(language) for language in LANGUAGES]
    for language in LANGUAGES:
        cluster.until_seen(callers, language, 1)
    share_a_cache(cluster, callers)
    for caller, language in zip(callers, LANGUAGES):
        cluster.tell(caller, f"call {CALLS_PER_SECOND[language]}")
    # A call to a silent host that must not be repeated ends only at its timeout, so that fault comes last.
    for fault in ["SIGTERM", "blocked loop", "SIGKILL", "silent host"]:
        for language in LANGUAGES:
            lost = suffer(fault, language, cluster, callers)
            print(f"{fault} of {language}: {len(lost)} calls lost")
            # Only a drain can save a call that must not be repeated.
            assert not lost or fault != "SIGTERM", lost
    for caller in callers:
        cluster.ask(caller, "stop", "stopped")
    reports = [words for _, _, words in cluster.reports]
    served = collections.Counter(words[1] for words in reports if words[0] == "got")
    calls = [words for words in reports if words[0] in ["answered", "lost"]]
    lost = collections.Counter(words[1] for words in calls if words[0] == "lost")
    twice = [words for words in calls if words[1] == "POST" and served[words[2]] > 1]
    print(f"{len(calls)} calls; lost: {lost['GET']} GET and {lost['POST']} POST; {len(twice)} POST sent twice")
    assert not lost["GET"] and not twice, [words for words in calls if words[:2] == ["lost", "GET"]] + twice
