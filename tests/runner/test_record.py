"""Which tests `.ci/full` skips. Runs its plugins in a small repository, without root."""

import os
import shutil
import subprocess
import sys

import pytest

TESTS = """
import os, pathlib, pytest

@pytest.mark.parametrize("name", [pytest.param(it, marks=pytest.mark.step(it)) for it in {steps}])
def test(name):
    with open("target/ran", "a") as ran:
        print(name, file=ran)
    if (action := pathlib.Path("target", name)).exists():
        exec(action.read_text())
"""
ALL = {"joining", "guides", "page", "hostile"}


class Checkout:
    def __init__(self, root):
        self.root = root
        self.write("tests/system/test_a.py", TESTS.format(steps=["joining", "guides"]))
        self.write("tests/system/test_b.py", TESTS.format(steps=["page", "hostile"]))
        self.write("docs/guides/find.md", "A guide")
        self.write(".gitignore", "target\n__pycache__")
        self.write("pytest.ini", "[pytest]\nmarkers = step")
        self.write("target/bin/agent", "A program")
        (root / "target/bin/git").symlink_to(shutil.which("git"))
        self.git("init")
        self.commit()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=a", "-c", "user.email=a@b", *words], cwd=self.root, check=True)

    def commit(self):
        self.git("add", ".")
        self.git("commit", "--no-gpg-sign", "--message=a")

    def run(self, *options, **variables):
        """The steps that have run."""
        self.write("target/ran", "")
        plugins = ["-p", "runner.selection", "-p", "runner.record", "--override-ini=cache_dir=target/cache"]
        env = {"PYTHONPATH": os.environ["PYTHONPATH"], "CARGO_TARGET_DIR": "target", "PATH": "target/bin", **variables}
        command = [sys.executable, "-Bm", "pytest", *plugins, *options]
        self.ended = subprocess.run(command, cwd=self.root, env=env, capture_output=True, text=True, check=False)
        print(self.ended.stdout, self.ended.stderr)
        return set((self.root / "target/ran").read_text().split())


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path / "first")


def test_a_change_repeats_the_steps_that_it_can_affect(checkout):
    assert checkout.run("--numprocesses=2") == ALL
    for name, steps in [
        ("docs/design/new.md", set()),
        ("benches/peers/results.json", set()),
        ("docs/guides/find.md", {"guides"}),
        ("crates/interfaces/src/ui/page.js", {"page"}),
        ("crates/interfaces/src/ui/mod.rs", ALL - {"hostile"}),
        ("unknown/file", ALL),
    ]:
        checkout.write(name, "changed")
        assert checkout.run() == steps, name
    (checkout.root / "unknown/file").unlink()
    assert checkout.run() == ALL


def test_a_test_file_affects_other_tests_only_if_it_is_imported(checkout):
    checkout.run()
    checkout.write("tests/system/test_a.py", TESTS.format(steps=["guides", "joining"]))
    assert checkout.run() == {"joining", "guides"}
    checkout.write("tests/system/shared.py", "from test_a import test")
    checkout.run()
    checkout.write("tests/system/test_a.py", TESTS.format(steps=["joining", "guides"]))
    assert checkout.run() == ALL


def test_a_commit_repeats_only_a_step_that_clones(checkout):
    checkout.write("tests/system/test_c.py", TESTS.format(steps=["embedding"]))
    checkout.write("crates/core/lib.rs", "new")
    checkout.run()
    checkout.commit()
    assert checkout.run() == {"embedding"}


def test_variables_programs_and_toolchains_are_inputs(checkout):
    checkout.write("script.sh", "echo $FIRST_SEED")
    variables = {"TIDINGS": "target/bin/agent", "FIRST_SEED": "2"}
    checkout.run(TIDINGS="target/bin/agent")
    assert checkout.run(**variables) == ALL
    assert not checkout.run(**variables, UNREAD="1")
    checkout.write("target/bin/agent", "Another program")
    assert checkout.run(**variables) == ALL
    checkout.write("target/bin/rustc", "#!/bin/sh\necho 2.0")
    (checkout.root / "target/bin/rustc").chmod(0o755)
    assert checkout.run(**variables) == ALL


def test_a_partial_run_records_only_what_has_passed(checkout):
    assert not checkout.run("--setup-only") and not checkout.run("--plan")
    assert checkout.run("-k", "joining") == {"joining"}
    for step, action in [("guides", "pytest.skip()"), ("page", "assert False"), ("hostile", "os._exit(9)")]:
        checkout.write(f"target/{step}", action)
    assert checkout.run() == checkout.run() == ALL - {"joining"}


def test_a_killed_run_keeps_its_results(checkout):
    checkout.write("target/page", "os.kill(os.getpid(), 9)")
    assert checkout.run() == {"joining", "guides", "page"}
    checkout.write("target/page", "")
    assert checkout.run() == {"page", "hostile"}


def test_a_failure_in_a_forced_run_revokes_the_pass(checkout):
    checkout.run()
    checkout.write("target/page", "assert False")
    assert checkout.run("--again") == checkout.run("-rP") == ALL
    assert checkout.run() == {"page"}


def test_an_edit_during_a_test_prevents_its_record(checkout):
    checkout.write("target/joining", "pathlib.Path('docs/guides/find.md').write_text('A guide')")
    checkout.run()
    assert "docs/guides/find.md has changed during the run" in checkout.ended.stdout
    assert checkout.run() == {"guides"}


def test_the_record_holds_in_another_checkout(checkout, tmp_path):
    checkout.run(TIDINGS=checkout.root / "target/bin/agent")
    other = Checkout(tmp_path / "second")
    other.write("target/system/record.tsv", (checkout.root / "target/system/record.tsv").read_text())
    other.run("--plan", TIDINGS=other.root / "target/bin/agent")
    assert "all chosen tests have passed" in other.ended.stdout
