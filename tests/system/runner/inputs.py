"""The inputs of a test: the files that can affect it, and what else decides its result.

A file that no rule here names affects every step.
"""

import fnmatch
import functools
import hashlib
import os
import platform
import re
import shutil
import subprocess
from pathlib import Path

from runner.steps import SIMULATION, Step

# Patterns are separated by spaces, and `*` also matches `/`.
DOCUMENTS = "*.md docs/*.png sim/*.png benches/peers/results.*"
PAGE = " ".join(f"crates/interfaces/src/ui/*.{ending}" for ending in ["css", "html", "js", "svg"])
NOT_FOR_SYSTEM_TESTS = ".github/* .ci/run .ci/lint .ci/unlinted.txt tests/agent/* tests/repository/* tests/runner/*"
# A test's own line of this file is a separate part of its fingerprint.
STEP_LIST = "tests/system/runner/steps.py"

# Documents and the page affect only these steps. A test cannot read other documents: isolation.py hides them.
READS = {
    "applications": "docs/interfaces/*",
    "callers": PAGE,
    "conformance": "docs/interfaces/*",
    "deployment": "docs/interfaces/dns.md",
    "embedding": "README.md docs/guides/embedding.md docs/guides/three-machines.md",
    "guides": "README.md docs/guides/*.md docs/interfaces/consul.md",
    "identities-guide": "docs/*/identities.md",
    "install": f"README.md CHANGELOG.md SECURITY.md crates/*.md docs/reference/library.md {PAGE}",
    "install-from-source": f"README.md docs/guides/install.md {PAGE}",
    "kubernetes-api": "docs/guides/kubernetes.md docs/guides/upgrade.md",
    "machines": "docs/guides/*.md",
    "many-instances": "docs/interfaces/dns.md",
    "moving-guides": "docs/interfaces/*",
    "packages": "README.md docs/guides/install.md docs/interfaces/java.md",
    "page": PAGE,
    "rustdoc": "crates/tidings/guide.md docs/reference/library.md",
    "template": "docs/interfaces/template.md",
    "zookeeper-nacos": "docs/interfaces/zookeeper.md",
}
# These also clone the repository, so they test the last commit beside the working tree.
CLONING = {"embedding", "install-from-source", "planted"}

SIMULATIONS = {step.name for step in SIMULATION}
# No simulation compiles the agent or the bindings, or runs a script in a folder of the other system tests.
NOT_FOR_SIMULATIONS = (
    "src/* bindings/* contrib/* crates/agent/* crates/cli/* crates/commands/* crates/demo/* crates/interfaces/* "
    "tests/system/*/*"
)
FOR_ALL = "*Cargo.toml tests/system/harness/* tests/system/runner/*"

# These say where and how a run takes place. Any other variable counts if a source names it, or if it has a prefix.
LOCAL_VARIABLES = (
    "_ CARGO_HOME CARGO_TARGET_DIR COLUMNS DEBIAN_FRONTEND GOPATH HOME HOSTNAME JAVA_HOME JOBS LANG LINES MAIL "
    "NO_COLOR OLDPWD PATH PWD PYTHONPATH RUST_BACKTRACE SHELL SHLVL TERM TMPDIR USER WINDOW"
)
PREFIXES = ("CARGO_", "RUSTFLAGS", "RUSTDOCFLAGS", "TIDINGS")
TOOLCHAINS = ["rustc --version", "cc --version", "node --version", "go version", "java --version", "mvn --version"]


class Inputs:
    """The inputs of all tests at the time when this was made."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self.variables = variables(root)
        programs = [value for value in self.variables.values() if (root / value).is_file()]
        # The times are taken first, so that no edit after the reading is missed.
        self._programs = change_times(root, programs)
        self._times = change_times(root, listed(root))
        self._contents = {name: content_of(root / name) for name in self._times}
        self._committed = [line.split("\t") for line in git(root, "ls-tree", "-rz", "HEAD").split("\0")[:-1]]
        self._private = private_test_files(root, list(self._times))
        self._of_step: dict[str, str] = {}
        values = {name: content_of(root / it) if it in programs else it for name, it in self.variables.items()}
        self._shared = {"variables": digest(values), "toolchains": digest(toolchains())}

    def fingerprint(self, step: Step, test_file: str) -> list[str]:
        """One word NAME=DIGEST for each part of a test's inputs. No part depends on the place of the checkout."""
        if step.name not in self._of_step:
            files = [(name, content) for name, content in self._contents.items() if self._is_input(name, step.name)]
            if step.name in CLONING:
                files += [(name, blob) for blob, name in self._committed if self._is_input(name, step.name)]
            self._of_step[step.name] = digest(files)
        parts = {"files": digest([self._of_step[step.name], self._contents.get(test_file)]), "step": digest(step)}
        return [f"{name}={value}" for name, value in (parts | self._shared).items()]

    def edited(self, step: Step, test_file: str) -> list[str]:
        """The inputs of a test that were written, added or deleted since, even if they have their old content again."""
        files = self._times.items() ^ change_times(self._root, listed(self._root)).items()
        programs = self._programs.items() ^ change_times(self._root, list(self._programs)).items()
        names = {name for name, _ in files if name == test_file or self._is_input(name, step.name)}
        return sorted(names | {name for name, _ in programs})

    def _is_input(self, name: str, step: str) -> bool:
        return name not in self._private and affects(name, step)


def affects(name: str, step: str) -> bool:
    if matches(name, READS.get(step, "")):
        return True
    if matches(name, f"{DOCUMENTS} {PAGE} {NOT_FOR_SYSTEM_TESTS} {STEP_LIST}"):
        return False
    return step not in SIMULATIONS or matches(name, FOR_ALL) or not matches(name, NOT_FOR_SIMULATIONS)


def foreign_documents(root: Path, step: str) -> list[Path]:
    """The documents that are no inputs of a step, without links to documents."""
    documents = [root / name for name in listed(root) if matches(name, DOCUMENTS) and not affects(name, step)]
    return [document for document in documents if not document.is_symlink()]


def matches(name: str, patterns: str) -> bool:
    return bool(expression(patterns).fullmatch(name))


@functools.cache
def expression(patterns: str) -> re.Pattern[str]:
    return re.compile("|".join(fnmatch.translate(pattern) for pattern in patterns.split()))


def listed(root: Path) -> list[str]:
    """The files of the working tree that git does not ignore."""
    names = git(root, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
    return sorted(name for name in names if os.path.isfile(root / name))


def private_test_files(root: Path, names: list[str]) -> set[str]:
    """The files of tests that no script imports. Each affects only its own tests."""
    tests = [name for name in names if matches(name, "tests/system/test_*.py tests/system/*/test_*.py benches/test_*")]
    scripts = "\n".join((root / name).read_text() for name in names if name.endswith(".py"))
    imports = re.findall(r"(?m)^ *(?:from \S+ import \([^)]*|(?:from|import) .*)", scripts)
    imported = set(re.findall(r"\w+", " ".join(imports)))
    return {name for name in tests if Path(name).stem not in imported}


def variables(root: Path) -> dict[str, str]:
    candidates = sorted(set(os.environ) - set(LOCAL_VARIABLES.split()))
    patterns = [f"-e{name}" for name in candidates]
    named = set(git(root, "grep", "--untracked", "-IohwF", *patterns, "--", ":!*.md", ":!.github").split())
    return {name: os.environ[name] for name in candidates if name in named or name.startswith(PREFIXES)}


def toolchains() -> list[str]:
    versions = [platform.machine(), *platform.libc_ver(), platform.python_version()]
    for command in map(str.split, TOOLCHAINS):
        if shutil.which(command[0]):
            printed = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False).stdout
            versions.append(printed.partition("\n")[0])
    return versions


def change_times(root: Path, names: list[str]) -> dict[str, int]:
    return {name: (root / name).stat().st_ctime_ns for name in names if (root / name).exists()}


def content_of(file: Path) -> str:
    return f"{hashlib.sha256(file.read_bytes()).hexdigest()} {os.access(file, os.X_OK)}"


def digest(value: object) -> str:
    return hashlib.sha256(repr(value).encode()).hexdigest()[:16]


def git(root: Path, *arguments: str) -> str:
    done = subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=False)
    # `git grep` ends with 1 and no message if it finds nothing.
    if done.returncode != 0 and done.stderr:
        raise ChildProcessError(f"the system tests need a checkout of git: {done.stderr.strip()}")
    return done.stdout
