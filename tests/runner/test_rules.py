"""The rules of `runner/inputs.py` and the workflows fit the repository."""

import tomllib

import yaml
from harness.packages import ROOT
from runner import inputs
from runner.selection import named_steps
from runner.steps import STEPS


def test_each_rule_names_steps_and_files_that_exist():
    assert {*inputs.READS, *inputs.CLONING} <= set(STEPS)
    files = inputs.listed(ROOT)
    for pattern in " ".join(inputs.READS.values()).split():
        assert any(inputs.matches(name, pattern) for name in files), pattern


def test_the_simulations_are_affected_by_each_crate_that_they_use():
    packages = tomllib.loads((ROOT / "Cargo.lock").read_text())["package"]
    dependencies = {package["name"]: package.get("dependencies", []) for package in packages}
    manifests = [*ROOT.glob("crates/*/Cargo.toml"), ROOT / "sim/Cargo.toml"]
    folders = {tomllib.loads(file.read_text())["package"]["name"]: file.parent.relative_to(ROOT) for file in manifests}
    used = {name for name, folder in folders.items() if inputs.affects(f"{folder}/src/lib.rs", "hostile")}
    assert {"tidings", "tidings-sim"} <= used
    for name in used:
        assert {other for other in dependencies[name] if other.startswith("tidings")} <= used, name


def test_a_scheduled_workflow_runs_every_step():
    workflow = yaml.safe_load((ROOT / ".github/workflows/system.yml").read_text())
    # YAML reads the key `on` as true.
    [schedule] = workflow[True]["schedule"]
    assert schedule["cron"].split()[2:4] == ["*", "*"]
    covered = set()
    for job in workflow["jobs"]["system"]["strategy"]["matrix"]["steps"]:
        names, *left_out = job.split(" --without=")
        covered |= named_steps(names.split(), set()) - named_steps(left_out, set())
    assert covered == set(STEPS)
