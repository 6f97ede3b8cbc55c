"""Runs commands to their end."""

import os
import shlex
import subprocess
import sys
from pathlib import Path

from harness.packages import ROOT


def run(*command: str | Path, cwd: Path = ROOT, **variables: str | Path) -> None:
    """Runs a command that must succeed. It prints where this process does, and has its variables too."""
    words = [str(word) for word in command]
    env = os.environ | {name: str(value) for name, value in variables.items()}
    code = subprocess.run(words, cwd=cwd, env=env, stdin=subprocess.DEVNULL, check=False).returncode
    if code != 0:
        raise ChildProcessError(f"{shlex.join(words)} has ended with code {code}")


def script(path: str | Path, *arguments: str | Path, **variables: str | Path) -> None:
    """Runs a Python script of the repository with this interpreter."""
    run(sys.executable, "-u", path, *arguments, cwd=ROOT, **variables)


def output_of(line: str) -> str:
    """All that a command prints, whatever its exit code is."""
    words = shlex.split(line)
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
    return done.stdout


def dig(port: int, name: str, kind: str = "A") -> list[str]:
    """The records of the DNS server at this port of loopback. Raises ConnectionError if it does not answer."""
    lines = output_of(f"dig +short +tries=1 +time=1 -p {port} @127.0.0.1 {name} {kind}").splitlines()
    if any("no servers could be reached" in line for line in lines):
        raise ConnectionError(f"no DNS server answers at port {port}")
    return [line for line in lines if line and not line.startswith(";")]
