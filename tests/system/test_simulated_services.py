"""The library's random histories in simulated time, with many seeds."""

import os
import re
import subprocess
from pathlib import Path

import pytest
from harness.commands import run
from harness.packages import ROOT

pytestmark = pytest.mark.step("simulated-services")

HISTORIES = {
    "drain": "a_drain_loses_no_call",
    "retries": "one_faulty_instance_loses_no_call",
    "overlapping-retries": "two_faulty_instances_of_three",
    "overlapping-ids": "after_any_faults_all_members_are_back",
    "balancers": "no_balancer_loses_more_calls",
    "shards": "the_guarantees_for_sharded_workers_hold",
    "preferences": "a_preference_yields_to_failures_and_returns",
    "outage": "if_all_instances_fail_the_attempts_stay",
    "bad-request": "one_bad_request_moves_no_other_call",
    "bad-key": "one_bad_key_moves_no_other_key",
    "many-keys": "instances_that_fail_for_many_keys_are_avoided",
}
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve() / "simulated-services"
OPTIMISED = [f"--config=profile.dev.package.{name}.opt-level=1" for name in ["'*'", "tidings-core"]]


def history(name, seeds, sources=ROOT):
    """Runs a test of the library, with tokio seeded too."""
    variables = {"RUSTFLAGS": "--cfg tokio_unstable", "HISTORY_SEEDS": seeds, "CARGO_TARGET_DIR": str(TARGET)}
    test = ["cargo", "test", "--locked", "--package=tidings", "--test=library", *OPTIMISED, "--", "--nocapture", name]
    return subprocess.run(test, cwd=sources, env=os.environ | variables, capture_output=True, text=True, check=False)


def passed(ended):
    assert ended.returncode == 0 and " 1 passed" in ended.stdout, ended.stdout + ended.stderr
    return ended.stdout


@pytest.mark.parametrize("subject", HISTORIES)
def test_a_history_holds_for_500_seeds(subject):
    first = int(os.environ.get("FIRST_SEED", "0"))
    passed(history(HISTORIES[subject], f"{first}..{first + 500}"))


def test_200_seeds_repeat_their_histories_in_one_process_and_in_another():
    outputs = [passed(history("a_seed_repeats_its_history", "0..200")) for _ in range(2)]
    first, second = (re.findall(r"history \d+ \w+ \w+", output) for output in outputs)
    assert len(first) == 200 and first == second


@pytest.mark.step("planted")
def test_the_histories_find_the_planted_bugs(tmp_path):
    run("git", "clone", "--quiet", ROOT, tmp_path)
    patches = sorted((ROOT / "crates/tidings/tests/planted").glob("*.patch"))
    assert len(patches) == 3
    for patch in patches:
        run("git", "apply", patch, cwd=tmp_path)
        ended = history(HISTORIES[patch.stem], "0..50", tmp_path)
        assert re.search(r"Seed \d+ failed", ended.stderr), f"{patch.name}: {ended.stdout}{ended.stderr}"
        run("git", "apply", "--reverse", patch, cwd=tmp_path)
