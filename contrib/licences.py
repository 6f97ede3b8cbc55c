#!/usr/bin/env python3
"""Prints the licences of everything that is part of the static programs. The argument is their target."""

import json
import re
import subprocess
import sys
from pathlib import Path


def cargo(*arguments):
    return subprocess.run(["cargo", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def main(target):
    tree = cargo("tree", "--locked", "--package=tidings-agent", "--package=tidings-sim",
                 "--package=tidings-python", "--package=tidings-node",
                 "--edges=normal,no-proc-macro", f"--target={target}", "--prefix=none", "--format={p}")
    used = {tuple(line.split()[:2]) for line in tree.splitlines()}
    packages = json.loads(cargo("metadata", "--locked", "--format-version=1"))["packages"]
    packages = [package for package in packages if (package["name"], "v" + package["version"]) in used]

    # Many packages have the same licence file, and it is printed once.
    texts = {}

    def add(path, owner):
        texts.setdefault(path.read_text(errors="replace").strip(), []).append(owner)

    print("The programs tidings and tidings-sim, and the libraries for Python and Node.js, are made of these packages:\n")
    for package in sorted(packages, key=lambda package: package["name"]):
        name = f"{package['name']} {package['version']}"
        source = package["repository"] or ""
        files = [path for path in Path(package["manifest_path"]).parent.iterdir()
                 if path.is_file() and re.match("licen[cs]e|copying|copyright|notice|unlicense", path.name, re.I)]
        # The licence then is that of the expression, whose text other packages have.
        by = "" if files else f" (by {', '.join(package['authors']) or 'its authors'})"
        print(f"{name}: {package['license'] or 'see below'}{by} {source}".rstrip())
        for path in sorted(files):
            add(path, name)

    print("\nThe programs also have the standard library of Rust (MIT OR Apache-2.0), the GNU C library (LGPL-2.1-or-later) and"
          "\nlibgcc (GPL-3.0-or-later with the GCC Runtime Library Exception). contrib/release.sh in the source of tidings"
          "\nlinks them again with another version of these.")
    add(Path("/usr/share/doc/libc6/copyright"), "GNU C library")
    add(Path("/usr/share/common-licenses/LGPL-2.1"), "GNU C library")
    add(Path("/usr/share/doc/libgcc-s1/copyright"), "libgcc")

    for text, owners in texts.items():
        print(f"\n{'=' * 80}\n{', '.join(owners)}\n{'=' * 80}\n\n{text}")


if __name__ == "__main__":
    main(*sys.argv[1:])
