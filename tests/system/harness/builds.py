"""Builds the programs under test, those of earlier releases, and the tests' own programs."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.packages import INSTALLED, ROOT, TARGET, only_installer

# The target directory that all releases share.
RELEASES_TARGET = TARGET / "releases/target"
BUILD_S = 3600
BINDINGS_SOURCES = ["bindings", "crates/core", "crates/tidings/src", "Cargo.lock"]
# Optimising would be most of the build of a release, and only its simulator needs that.
UNOPTIMISED = [
    "--config=profile.dev.debug=false",
    "--config=profile.dev.opt-level=0",
    '--config=profile.dev.package."*".opt-level=0',
    "--config=profile.dev.package.tidings-core.opt-level=0",
]


def cargo_build(*options: str | Path, cwd: Path = ROOT) -> None:
    subprocess.run(["cargo", "build", *options], cwd=cwd, check=True, timeout=BUILD_S)


def program(profile: str, package: str, name: str) -> str:
    cargo_build("--locked", "--profile", profile, "--package", package, "--bin", name)
    return str(TARGET / profile / name)


def debug_agent() -> str:
    """The program of `cargo test`: with an example, cargo builds the dependencies with the features of the tests."""
    example("demo", "--bin", "tidings")
    return str(TARGET / "debug/tidings")


def agent(profile: str) -> str:
    """The program that TIDINGS names, or else a build with this profile."""
    if named := os.environ.get("TIDINGS"):
        return named
    return debug_agent() if profile == "dev" else program(profile, "tidings-agent", "tidings")


def example(name: str, *options: str) -> str:
    cargo_build("--locked", "--example", name, *options)
    return str(TARGET / "debug/examples" / name)


def bindings() -> Path:
    """Builds both packages, and returns the interpreter that has the one for Python.

    A build replaces the files that other tests use, so it is skipped unless a source has changed since the last one.
    """
    built = TARGET / "system/bindings"
    listed = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard", *BINDINGS_SOURCES], cwd=ROOT)
    sources = [ROOT / name for name in listed.decode().splitlines()]
    with only_installer():
        is_built = built.exists() and (ROOT / "bindings/node/dist/index.js").exists()
        if not is_built or any(one.exists() and one.stat().st_mtime > built.stat().st_mtime for one in sources):
            printed = subprocess.check_output([ROOT / ".ci/bindings", "--build"], text=True, timeout=BUILD_S)
            built.parent.mkdir(exist_ok=True)
            built.write_text(printed.splitlines()[-1])
    return Path(built.read_text())


def rust_client(crate: Path, name: str) -> Path:
    """Builds a crate that is not part of the workspace."""
    cargo_build("--target-dir", INSTALLED / "rust", cwd=crate)
    return INSTALLED / "rust/debug" / name


def go_client(sources: Path, name: str) -> Path:
    """Builds a program with Debian's libraries for Go."""
    env = os.environ | {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "CGO_ENABLED": "0"}
    subprocess.run(["go", "build", "-o", INSTALLED / name], cwd=sources, env=env, check=True, timeout=BUILD_S)
    return INSTALLED / name


def releases() -> list[str]:
    """The commits of all releases, the oldest first."""
    return [line.split()[0] for line in (ROOT / "tests/releases/checksums.txt").read_text().splitlines()]


def last_release() -> str:
    return releases()[-1]


@contextmanager
def sources_of(commit: str) -> Iterator[Path]:
    """A temporary folder with the files of a commit."""
    with tempfile.TemporaryDirectory() as folder:
        archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=True)
        # -m gives the files the present time, so that cargo does not take another release for this one.
        subprocess.run(["tar", "-xm"], cwd=folder, input=archive.stdout, check=True)
        yield Path(folder)


def programs_of(commit: str, *names: str) -> list[Path]:
    """Builds programs of a release from the history, once. They are all in one folder."""
    programs = [TARGET / "releases" / commit / name for name in names]
    if missing := [program for program in programs if not program.exists()]:
        with sources_of(commit) as sources:
            build = ["--locked", "--target-dir", str(RELEASES_TARGET)]
            for program in missing:
                # The simulator is not a default member of the workspace.
                options = ["--package", program.name, "--profile=sim"] if program.name == "tidings-sim" else UNOPTIMISED
                cargo_build(*build, *options, f"--bin={program.name}", cwd=sources)
        for program in missing:
            program.parent.mkdir(parents=True, exist_ok=True)
            profile = "sim" if program.name == "tidings-sim" else "debug"
            shutil.copy(RELEASES_TARGET / profile / program.name, program)
    return programs


def program_of(commit: str) -> Path:
    """The `tidings` of a release."""
    return programs_of(commit, "tidings")[0]


def libraries_of(commit: str) -> tuple[Path, Path]:
    """Builds the packages of a release and its example `languages-service`, once.

    Returns its sources, in which the package for Node.js and the example lie, and the interpreter for Python.
    """
    sources = TARGET / "releases" / commit / "sources"
    built = sources / "interpreter"
    if not built.exists():
        with sources_of(commit) as temporary:
            shutil.copytree(temporary, sources, dirs_exist_ok=True)
        cargo_build("--locked", "--target-dir", RELEASES_TARGET, "--example=languages-service", cwd=sources)
        shutil.copy(RELEASES_TARGET / "debug/examples/languages-service", sources)
        env = os.environ | {"CARGO_TARGET_DIR": str(RELEASES_TARGET)}
        printed = subprocess.check_output([sources / ".ci/bindings", "--build"], env=env, text=True, timeout=BUILD_S)
        built.write_text(printed.splitlines()[-1])
    return sources, Path(built.read_text())
