"""The simulations that take too long for `.ci/run`. They begin with the seed in the variable FIRST_SEED, or with 1."""

import os
import re
import subprocess
from pathlib import Path

import pytest
from harness import builds
from harness.agents import KEPT_LOGS
from harness.commands import run

step = pytest.mark.step

ROOT = Path(__file__).resolve().parents[2]
FIRST_SEED = os.environ.get("FIRST_SEED", "1")


@pytest.mark.parametrize(
    "line",
    [
        pytest.param("run sim/tests/pauses/processes.toml --seeds 8", marks=step("simulated-pauses")),
        pytest.param("run sim/tests/pauses/machines.toml --seeds 8", marks=step("simulated-pauses")),
        pytest.param("experiment hostile --seeds 200", marks=step("hostile")),
        pytest.param("experiment rule-faults --seeds 1000", marks=step("rule-faults")),
        pytest.param("experiment messaging --seeds 2000", marks=step("messaging")),
        pytest.param("experiment callers-view --nodes 1000 --seeds 2", marks=step("messaging")),
        pytest.param("experiment large-query --nodes 1000 --seeds 2", marks=step("messaging")),
        pytest.param("agents --seeds 10000", marks=step("agents")),
    ],
)
def test_all_seeds_hold(line, simulator):
    run(simulator, *line.split(), "--seed" if line.startswith("run ") else "--from", FIRST_SEED)


@pytest.mark.parametrize(
    "options",
    [
        pytest.param("--only overlapping --seeds 10000", marks=step("convergence")),
        pytest.param("--only independent --seeds 500", marks=step("convergence")),
        pytest.param("--only varied --seeds 2000", marks=step("convergence")),
        pytest.param("--only scrambled --seeds 2000", marks=step("convergence")),
        pytest.param("--identities --seeds 500", marks=step("identities-fuzz")),
    ],
)
def test_random_trials_hold(options, simulator):
    run(simulator, "fuzz", *options.split(), "--from", FIRST_SEED, "--dir", os.environ[KEPT_LOGS])


@step("regressions")
@pytest.mark.parametrize("path", sorted((ROOT / "sim/tests/regressions").glob("*.toml")), ids=lambda path: path.stem)
def test_each_regression_holds_with_many_seeds(path, simulator):
    run(simulator, "run", path, "--seeds", "200", "--seed", FIRST_SEED)


@step("largest-scenarios")
@pytest.mark.parametrize("options", ["--largest", "--seeds 3"])
def test_the_scenarios_hold(options, simulator):
    run(".ci/scenarios", simulator, *options.split(), "--seed", FIRST_SEED)


@step("planted")
def test_planted_bugs_are_found():
    run("sim/planted.sh")


@step("tune-safe")
def test_the_usual_settings_of_tune_are_safe():
    run("cargo", "test-sim", "--locked", "--lib", "--", "--ignored", "the_usual_settings_are_safe")


@step("tune-holds")
def test_the_limit_by_forced_losses_agrees_with_brute_force():
    run("cargo", "test-sim", "--locked", "--lib", "--", "--ignored", "--nocapture", "a_weakened_detector")


@pytest.fixture(scope="module")
def debug_simulator():
    return builds.program("sim", "tidings-sim", "tidings-sim")


@step("determinism")
def test_equal_seeds_give_equal_runs_in_both_profiles(simulator, debug_simulator):
    # Together, these seeds have every kind of fault. A test of the simulator checks that.
    words = ["fuzz", "--seeds", "24", "--hashes"]
    debug = subprocess.check_output([debug_simulator, *words], text=True)
    assert len(re.findall(r" hash [0-9a-f]{16}\n", debug)) == 24
    assert subprocess.check_output([simulator, *words], text=True) == debug


@pytest.mark.parametrize(
    "example",
    [
        pytest.param("tune_holds", marks=step("tune-holds")),
        pytest.param("tune_windows", marks=step("tune-holds")),
        pytest.param("layers", marks=step("layers")),
    ],
)
def test_an_experiment_holds(example):
    run(
        "cargo",
        "run",
        "--release",
        "--locked",
        "--package=tidings-benches",
        "--features=simulator",
        "--example",
        example,
    )
