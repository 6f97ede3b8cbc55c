"""A plugin of pytest that records each test that passes, and skips it until its inputs change.

The record has a line for each result: the test, a tab, and its fingerprint or the word `failed`. The last line of a
test counts, so the records of two machines can be concatenated.
"""

import pickle
import warnings
from collections import Counter, defaultdict
from typing import Any

import pytest
from harness.packages import TARGET
from pytest import ExitCode
from runner.inputs import Inputs
from runner.selection import step_of

RECORD = TARGET / "system/record.tsv"
FAILED = "failed"
# The exit code of `--plan` if no test would run, for `.ci/full`.
ALL_PASSED = 10


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--plan", action="store_true", help="only print which steps would run, and why")
    parser.addoption("--again", action="store_true", help="also run the tests that have passed with the same inputs")


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: pytest.Config) -> None:
    if config.option.plan or not config.option.collectonly:
        config.pluginmanager.register(Recorder(config))
    if config.option.plan:
        config.option.collectonly = True


class Recorder:
    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._items: dict[str, pytest.Item] = {}
        self._passed_phases: Counter[str] = Counter()
        self._plan: dict[str, Counter[str]] = defaultdict(Counter)
        # The workers must collect the same tests, so they get what the controller has read.
        if hasattr(config, "workerinput"):
            self._inputs, self._record = pickle.loads(config.workerinput["record"])
        else:
            self._inputs = Inputs(config.rootpath)
            lines = RECORD.read_text().splitlines() if RECORD.exists() else []
            self._record = dict(line.rpartition("\t")[::2] for line in lines)

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        node.workerinput["record"] = pickle.dumps((self._inputs, self._record))

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        for item in items:
            reason = self._reason_to_run(item)
            self._plan[step_of(item).name][reason] += 1
            if reason:
                self._items[item.nodeid] = item
        self._config.hook.pytest_deselected(items=[item for item in items if item.nodeid not in self._items])
        # Or else pytest would list them above the plan.
        items[:] = [] if self._config.option.plan else self._items.values()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        item = self._items.get(report.nodeid)
        if report.failed:
            append(report.nodeid, FAILED)
        self._passed_phases[report.nodeid] += report.passed
        # Setup, call and teardown. The controller has no items: its workers record.
        if not item or report.when != "teardown" or self._passed_phases[report.nodeid] != 3:
            return
        if edited := self._inputs.edited(step_of(item), file_of(item)):
            warnings.warn(f"passed, but is not recorded, because {edited[0]} has changed during the run", stacklevel=1)
        else:
            append(report.nodeid, " ".join(self._inputs.fingerprint(step_of(item), file_of(item))))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if not self._config.option.plan or session.exitstatus != ExitCode.NO_TESTS_COLLECTED:
            return
        if not self._plan:
            print("no test is chosen")
            return
        for step, reasons in self._plan.items():
            counts = [f"{count} {reason or 'passed with these inputs'}" for reason, count in reasons.items()]
            print(f"{'run ' if any(reasons) else 'skip'} {step:20} {'; '.join(counts)}")
        print(f"variables that count: {' '.join(self._inputs.variables)}")
        steps = sum(any(reasons) for reasons in self._plan.values())
        print(f"{steps} of {len(self._plan)} steps to run, with {len(self._items)} tests")
        if not steps:
            print("all chosen tests have passed with these inputs; --again repeats them")
        session.exitstatus = ExitCode.OK if steps else ALL_PASSED

    def _reason_to_run(self, item: pytest.Item) -> str:
        """Empty if the test is skipped."""
        options = self._config.option
        # With -rP or -rA, the user wants the output of tests that pass.
        if options.again or set(options.reportchars) & set("PA"):
            return "asked for"
        if item.nodeid not in self._record:
            return "not passed yet"
        recorded = self._record[item.nodeid].split()
        if recorded == [FAILED]:
            return "failed last time"
        fingerprint = self._inputs.fingerprint(step_of(item), file_of(item))
        changed = [part.partition("=")[0] for part in fingerprint if part not in recorded]
        return f"with changed {' and '.join(changed)}" if changed else ""


def file_of(item: pytest.Item) -> str:
    return item.nodeid.partition("::")[0]


def append(test: str, result: str) -> None:
    """One write to the end, so that workers need no lock and a killed run loses nothing."""
    RECORD.parent.mkdir(parents=True, exist_ok=True)
    with RECORD.open("a") as record:
        record.write(f"{test}\t{result}\n")
