"""Installs programs of other projects, each version once, into `programs` in the target directory.

A script calls these functions before it leaves the machine's network. They raise if a package cannot be installed.
"""

import contextlib
import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
import zlib
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).resolve()
INSTALLED = TARGET / "programs"
INSTALL_S = 900
ETCD_FOR_GO = "/usr/share/gocode/src/go.etcd.io/etcd/clientv3"
ZOOKEEPER_FOR_GO = "/usr/share/gocode/src/github.com/samuel/go-zookeeper"
ZOOKEEPER_JAR = "/usr/share/java/zookeeper.jar"
# Debian's packages that have another name than their program.
DEBIAN_PACKAGES = {
    ETCD_FOR_GO: "golang-etcd-server-dev",
    ZOOKEEPER_FOR_GO: "golang-github-samuel-go-zookeeper-dev",
    ZOOKEEPER_JAR: "zookeeper",
    "cc": "gcc",
    "dig": "bind9-dnsutils",
    "dnsmasq": "dnsmasq-base",
    "etcd": "etcd-server",
    "etcdctl": "etcd-client",
    "go": "golang-go",
    "h2load": "nghttp2-client",
    "ip": "iproute2",
    "javac": "default-jdk-headless",
    "kdig": "knot-dnsutils",
    "mvn": "maven",
    "named": "bind9",
    "nft": "nftables",
    "ping": "iputils-ping",
    "protoc": "protobuf-compiler",
    "systemd-nspawn": "systemd-container",
    "vde_switch": "vde-switch",
    "wirefilter": "vde-wirefilter",
}
CONDA_CREATE = ["micromamba", "create", "--quiet", "--yes", "--override-channels", "--channel", "conda-forge"]


def need(*programs: str) -> None:
    """Installs those programs of Debian that are missing."""
    for program in programs:
        from_debian(program, DEBIAN_PACKAGES.get(program, program))


def from_debian(program: str, package: str) -> None:
    """Installs the package, unless PATH has the program. That may also be the absolute path of a file."""
    if shutil.which(program) or (program.startswith("/") and os.path.exists(program)):
        return
    script = 'work="$1"; . "$2"; TIDINGS_REQUIRE_PEERS=1 need "$3" "$4"'
    with only_installer(), tempfile.TemporaryDirectory() as work:
        command = ["bash", "-c", script, "-", work, str(HERE / "need.sh"), program, package]
        subprocess.run(command, check=True, timeout=INSTALL_S)


def from_conda_forge(name: str, version: str) -> str:
    """The path of the program that has the package's name. Needs micromamba."""
    return str(conda_programs(f"{name}={version}") / name)


def conda_programs(*packages: str) -> Path:
    """The folder with the programs of these packages, each as NAME=VERSION."""
    return install(folder_name("conda", packages), [*CONDA_CREATE, *packages]) / "bin"


def from_npm(name: str, version: str) -> dict[str, str]:
    """The variables with which Node.js finds the package."""
    return {"NODE_PATH": str(node_modules(f"{name}@{version}"))}


def node_modules(*packages: str) -> Path:
    """The folder with these packages, each as NAME@VERSION."""
    command = ["npm", "install", "--loglevel=error", "--no-audit", "--no-fund", "--ignore-scripts", *packages]
    return install(folder_name("npm", packages), command) / "node_modules"


def python_with(*requirements: str, base: Path | None = None) -> Path:
    """The interpreter of an environment with these packages. Their commands are beside it."""
    folder = INSTALLED / folder_name("python", (*requirements, str(base)) if base else requirements)
    pip = [str(folder / "bin/pip"), "install", "--quiet", "--no-compile", *requirements]
    install_once(folder, [str(base or sys.executable), "-m", "venv", "--clear", str(folder)], pip)
    return folder / "bin/python"


def from_pypi(name: str, version: str) -> Path:
    """The folder with the files of the package's wheel."""
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--only-binary=:all:"]
    return install(f"pypi-{name}-{version}", [*pip, f"{name}=={version}"], "--target")


def install(name: str, command: list[str], folder_option: str = "--prefix") -> Path:
    folder = INSTALLED / name
    install_once(folder, [*command, folder_option, str(folder)])
    return folder


def install_once(folder: Path, *commands: list[str]) -> None:
    mark = folder / "installed"
    with contextlib.nullcontext() if mark.exists() else only_installer():
        if not mark.exists():
            for command in commands:
                subprocess.run(command, check=True, timeout=INSTALL_S)
            mark.touch()


def folder_name(kind: str, packages: tuple[str, ...]) -> str:
    return f"{kind}-{zlib.crc32(' '.join(packages).encode()):08x}"


@contextlib.contextmanager
def only_installer() -> Iterator[None]:
    """Tests run side by side, and may need the same package."""
    INSTALLED.mkdir(parents=True, exist_ok=True)
    with (INSTALLED / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
