"""Installs programs of other projects, each version once, into `programs` in the target directory.

A script calls these functions before it leaves the machine's network. They raise if a package cannot be installed.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
INSTALLED = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve() / "programs"
INSTALL_S = 900


def from_debian(program: str, package: str) -> None:
    """Installs the package, unless PATH has the program."""
    script = 'work="$1"; . "$2"; TIDINGS_REQUIRE_PEERS=1 need "$3" "$4"'
    with tempfile.TemporaryDirectory() as work:
        command = ["bash", "-c", script, "-", work, str(HERE / "need.sh"), program, package]
        subprocess.run(command, check=True, timeout=INSTALL_S)


def from_conda_forge(name: str, version: str) -> str:
    """The path of the program that has the package's name. Needs micromamba."""
    create = ["micromamba", "create", "--quiet", "--yes", "--override-channels", "--channel", "conda-forge"]
    return str(install(f"{name}-{version}", [*create, f"{name}={version}"]) / "bin" / name)


def from_npm(name: str, version: str) -> dict[str, str]:
    """The variables with which Node.js finds the package."""
    command = ["npm", "install", "--loglevel=error", "--no-audit", "--no-fund", "--ignore-scripts", f"{name}@{version}"]
    return {"NODE_PATH": str(install(f"npm-{name}-{version}", command) / "node_modules")}


def from_pypi(name: str, version: str) -> Path:
    """The folder with the files of the package's wheel."""
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--only-binary=:all:"]
    return install(f"pypi-{name}-{version}", [*pip, f"{name}=={version}"], "--target")


def install(name: str, command: list[str], folder_option: str = "--prefix") -> Path:
    folder = INSTALLED / name
    if not (folder / "installed").exists():
        subprocess.run([*command, folder_option, str(folder)], check=True, timeout=INSTALL_S)
        (folder / "installed").touch()
    return folder
