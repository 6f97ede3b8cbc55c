"""A plugin of pytest that runs each test in a process with its own PID namespace, mounts and temporary folder.

When that process ends, for whatever reason, Linux kills all that the test has started.
"""

import contextlib
import faulthandler
import fcntl
import os
import pickle
import re
import shutil
import signal
import tempfile
import time
import traceback
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from _pytest.runner import runtestprotocol
from harness.agents import KEPT_LOGS, LOG_LINES_SHOWN
from harness.hosts import LIBC, checked, shell
from harness.packages import TARGET
from runner.inputs import foreign_documents
from runner.selection import step_of

CLONE_NEWNS = 0x20000
CLONE_NEWPID = 0x20000000
MS_BIND = 0x1000
PR_SET_PDEATHSIG = 1
FAILURE_LOGS = TARGET / "system/logs"
LOGS_SHOWN_MAX = 8
TIMEOUT_LOG = "timeout.log"
# The variable with the file that the workers of one run lock.
CORES_LOCK = "SYSTEM_TESTS_LOCK"


def pytest_configure(config: pytest.Config) -> None:
    if os.geteuid() != 0 and not config.option.collectonly:
        raise pytest.UsageError("the system tests need root, because they make namespaces")
    if not hasattr(config, "workerinput"):
        descriptor, lock = tempfile.mkstemp()
        os.close(descriptor)
        os.environ[CORES_LOCK] = lock
        config.add_cleanup(lambda: os.unlink(lock))


def pytest_runtest_protocol(item: pytest.Item) -> bool:
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    with cores_for(item), tempfile.TemporaryDirectory() as folder:
        logs = Path(folder, "logs")
        logs.mkdir()
        result = Path(folder, "reports")
        began = time.monotonic()
        in_namespaces(lambda: run_test(item, logs, result))
        reports = pickle.loads(result.read_bytes()) if result.exists() else reports_of_abort(item, logs, began)
        keep_logs(item, reports, logs)
    for report in reports:
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    start_timeout(item)


def start_timeout(item: pytest.Item) -> None:
    """The timeout ends the process, because an exception would wait for the test's threads."""
    stacks = os.open(Path(os.environ[KEPT_LOGS], TIMEOUT_LOG), os.O_WRONLY | os.O_CREAT, 0o644)
    faulthandler.dump_traceback_later(step_of(item).minutes * 60, exit=True, file=stacks)


@contextlib.contextmanager
def cores_for(item: pytest.Item) -> Iterator[None]:
    with open(os.environ[CORES_LOCK]) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX if step_of(item).runs_alone else fcntl.LOCK_SH)
        yield


def run_test(item: pytest.Item, logs: Path, result: Path) -> None:
    # Some programs run as another user.
    logs.parent.chmod(0o1777)
    os.environ[KEPT_LOGS] = str(logs)
    os.environ["TMPDIR"] = tempfile.tempdir = str(logs.parent)
    catch_ignored_signals()
    hide_foreign_documents(item, logs.parent / "placeholder")
    result.write_bytes(pickle.dumps(runtestprotocol(item, log=False)))


def hide_foreign_documents(item: pytest.Item, placeholder: Path) -> None:
    """A test is skipped after a change of these documents, so its result must not depend on them."""
    placeholder.write_text("This step cannot read this document. Add it to READS in tests/system/runner/inputs.py.\n")
    # A new time would cause builds.
    os.utime(placeholder, (0, 0))
    for document in foreign_documents(item.config.rootpath, step_of(item).name):
        checked(LIBC.mount(bytes(placeholder), bytes(document), None, MS_BIND, None))


def catch_ignored_signals() -> None:
    """A background job ignores SIGINT and SIGQUIT, and `nohup` SIGHUP. Children inherit that, but no handler."""
    for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGHUP):
        if signal.getsignal(number) == signal.SIG_IGN:
            signal.signal(number, lambda *_: None)


def in_namespaces(work: Callable[[], None]) -> None:
    def make_namespaces() -> None:
        checked(LIBC.unshare(CLONE_NEWNS | CLONE_NEWPID))
        os.waitpid(fork(be_init), 0)

    def be_init() -> None:
        shell("mount --make-rprivate /; mount -t proc proc /proc")
        test = fork(work)
        # The first process of a namespace must reap the orphans.
        while os.wait()[0] != test:
            pass

    os.waitpid(fork(make_namespaces), 0)


def fork(work: Callable[[], None]) -> int:
    """Runs the function in a child that dies with this process, and returns its PID."""
    if child := os.fork():
        return child
    try:
        checked(LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL))
        work()
    except Exception:  # noqa: BLE001 (the parent reports that the result is missing)
        traceback.print_exc()
    finally:
        os._exit(0)


def reports_of_abort(item: pytest.Item, logs: Path, began: float) -> list[pytest.TestReport]:
    stacks = logs / TIMEOUT_LOG
    why = (stacks.exists() and stacks.read_text()) or "the process of the test has ended without a result"
    output = item.config.pluginmanager.getplugin("capturemanager").read_global_capture()
    sections = [("Captured stdout call", output.out), ("Captured stderr call", output.err)]
    return [
        pytest.TestReport(item.nodeid, item.location, {}, "failed", why, "call", sections, time.monotonic() - began),
        pytest.TestReport(item.nodeid, item.location, {}, "passed", None, "teardown"),
    ]


def keep_logs(item: pytest.Item, reports: list[pytest.TestReport], logs: Path) -> None:
    """Saves the logs of a test that has failed, and adds the ends of the newest ones to its report."""
    kept = FAILURE_LOGS / step_of(item).name / re.sub(r"[^\w.-]+", "-", item.name).strip("-")
    failure = next((report for report in reports if report.failed), None)
    if not failure:
        return
    shutil.rmtree(kept, ignore_errors=True)
    shutil.copytree(logs, kept, ignore=shutil.ignore_patterns(TIMEOUT_LOG))
    written = [log for log in kept.glob("*.log") if log.stat().st_size]
    for log in sorted(written, key=os.path.getmtime)[-LOGS_SHOWN_MAX:]:
        lines = log.read_text(errors="replace").splitlines()[-LOG_LINES_SHOWN:]
        failure.sections.append((log.name, "\n".join(line[:300] for line in lines)))
    failure.sections.append(("all logs", str(kept)))
