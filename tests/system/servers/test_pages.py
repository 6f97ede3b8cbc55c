"""Tests the agent's web page, and the simulator's playground and report, in a headless Chromium."""

from pathlib import Path

import pytest
from harness.browser import Browser
from harness.packages import need

HERE = Path(__file__).parent


@pytest.fixture(scope="module")
def browser():
    need("nft")
    return Browser()


@pytest.mark.step("page")
def test_the_page_of_the_agent(browser, machine):
    browser.drive(machine, HERE / "page/drive.mjs")


@pytest.mark.step("playground")
def test_the_playground_and_the_report(browser, simulator, machine):
    machine.run(simulator, "run", "single-crash", "--result", "default.json")
    machine.run(simulator, "run", "single-crash", "--set", "probe_interval=1s", "--result", "slow.json")
    machine.run(simulator, "report", "default.json", "slow.json", "-o", "runs.html")
    grids = ["--grid", "probe_interval=0.25s,0.3s,1s", "--grid", "machine_pause=0s,500ms"]
    rows = machine.run(simulator, "sweep", "single-crash", *grids, "--format", "json")
    (machine.folder / "sweep.json").write_text(rows)
    machine.run(simulator, "report", "sweep.json", "-o", "sweep.html")
    machine.run(simulator, "tune", "--nodes", "8", "--pauses", "2s/1h", "--html", "tune.html")
    conflict = ["--nodes", "8", "--seeds", "1", "--detect-p99", "1s", "--budget", "1kbit/s", "--partition-p95", "9s"]
    assert machine.start("conflict", simulator, "tune", *conflict, "--html", "conflict.html").wait(180) == 1
    browser.drive(machine, HERE / "playground.mjs", SIM=simulator, PORT="24000", REPORTS=machine.folder)
