"""Each minimal case and each random history as a test. histories/run.sh has further options for a search by hand."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from harness import builds
from harness.agents import KEPT_LOGS
from harness.commands import script

MAIN = Path(__file__).with_name("main.py")
WORLDS = MAIN.parent / "worlds/main.py"
FIRST_SEED, WORLD_COUNT = int(os.environ.get("FIRST_SEED", "1")), int(os.environ.get("WORLD_COUNT", "12"))


def case_names():
    lines = subprocess.check_output([sys.executable, MAIN, "cases", "--list"], text=True).splitlines()
    return [line.split(": ")[0] for line in lines if line and not line.startswith(" ")]


def play(tidings, name, *options):
    script(MAIN, *options, "--child", name, "--logs", os.environ[KEPT_LOGS], TIDINGS=tidings)


@pytest.mark.step("history-cases")
@pytest.mark.parametrize("case", case_names())
def test_case(case, optimised_tidings):
    play(optimised_tidings, case, "cases")


@pytest.mark.step("histories")
@pytest.mark.parametrize("seed", range(1, 21))
def test_random_history(seed, optimised_tidings):
    play(optimised_tidings, str(seed), "random")


@pytest.mark.step("rolling")
def test_planned_restarts(optimised_tidings):
    play(optimised_tidings, "1", "random", "--rolling")


@pytest.fixture(scope="module")
def embedded():
    return os.environ.get("TIDINGS_EMBEDDED") or builds.example("languages-service")


@pytest.mark.step("worlds")
@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + WORLD_COUNT))
def test_random_world(seed, optimised_tidings, embedded):
    programs = {"TIDINGS": optimised_tidings, "TIDINGS_EMBEDDED": embedded}
    script(WORLDS, f"--seed={seed}", "--logs", os.environ[KEPT_LOGS], **programs)


@pytest.mark.step("networks")
@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + WORLD_COUNT))
def test_random_network(seed, optimised_tidings):
    script(WORLDS, "--networks", f"--seed={seed}", "--logs", os.environ[KEPT_LOGS], TIDINGS=optimised_tidings)
