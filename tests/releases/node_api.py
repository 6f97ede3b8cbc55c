#!/usr/bin/env -S python3 -B
"""Checks the built package for Node.js against the declarations of each release: node_api.py PACKAGE

PACKAGE is the folder with `dist` and `node_modules`. node_api.ts has the rules of the comparison.
"""

import json
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
TSC = "node_modules/.bin/tsc"
TIMEOUT_S = 60
CLASS = re.compile(r"^export declare class (\w+)", re.MULTILINE)
# Each released class gets another name, and its uses mean today's class. So it is compared once, and not at each use.
RENAMED_CLASS = r'import { \1 } from "../today/index.js"; export { \1 }; export declare class Released\1'


def freeze_declarations(package: Path, out: Path) -> None:
    """Writes the declarations that the entry point of the sources in `package` leads to."""
    subprocess.run(["npm", "ci", "--silent", "--no-audit", "--no-fund"], cwd=package, check=True)
    subprocess.run([package / TSC, "--emitDeclarationOnly", "--removeComments"], cwd=package, check=True)
    out.mkdir()
    copy_with_imports(package / "dist/index.d.ts", out)


def copy_with_imports(file: Path, out: Path) -> None:
    if not (out / file.name).exists():
        shutil.copy(file, out)
        for module in re.findall(r'"\./(\S+)\.js"', file.read_text()):
            copy_with_imports(file.with_name(f"{module}.d.ts"), out)


def exported_types(file: Path) -> Iterator[str]:
    """TypeScript can enumerate the values of a module, but not its types."""
    text = file.read_text()
    yield from re.findall(r"(?:^export|[{,]) (?:type|interface) (\w+)", text, re.MULTILINE)
    for names in re.findall(r"^export type \{(.*)\}", text, re.MULTILINE):
        yield from (name.split()[-1] for name in names.split(","))
    for module in re.findall(r'^export (?:type )?\* from "\./(\S+)\.js"', text, re.MULTILINE):
        yield from exported_types(file.with_name(f"{module}.d.ts"))


def type_arguments(frozen: Path, name: str) -> str:
    """A generic type is compared with the bound of each parameter, or with `unknown`."""
    declarations = "".join(file.read_text() for file in frozen.iterdir())
    declared = re.search(rf"\b(?:type|interface) {name}<(.*?)> [={{e]", declarations)
    if not declared:
        return ""
    bounds = [parameter.split(" = ")[0].partition(" extends ")[2] for parameter in declared[1].split(", ")]
    return f"<{', '.join(bound or 'unknown' for bound in bounds)}>"


def assertions(frozen: Path) -> Iterator[str]:
    yield 'import type { AssertNone, Breaks } from "./node_api.js";'
    yield 'import type * as released from "./released/index.js";'
    yield 'import type * as today from "./today/index.js";'
    yield 'export type AllValues = AssertNone<Breaks<typeof released, typeof today, "tidings", "package">>;'
    for name in exported_types(frozen / "index.d.ts"):
        used = name + type_arguments(frozen, name)
        yield f'export type {name} = AssertNone<Breaks<released.{used}, today.{used}, "{name}", "either">>;'
    for file in sorted(frozen.iterdir()):
        for name in CLASS.findall(file.read_text()):
            yield f'import type {{ Released{name} }} from "./released/{file.name.removesuffix(".d.ts")}.js";'
            compared = f"typeof Released{name}, typeof today.{name}"
            yield f'export type {name} = AssertNone<Breaks<{compared}, "{name}", "package">>;'


def is_compatible(frozen: Path, package: Path) -> bool:
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        (folder / "released").mkdir()
        for file in frozen.iterdir():
            (folder / "released" / file.name).write_text(CLASS.sub(RENAMED_CLASS, file.read_text()))
        shutil.copy(HERE / "node_api.ts", folder)
        (folder / "today").symlink_to(package / "dist")
        (folder / "node_modules").symlink_to(package / "node_modules")
        (folder / "check.ts").write_text("\n".join(assertions(frozen)))
        options = {"noEmit": True, "noErrorTruncation": True, "declaration": False, "rootDir": "."}
        settings = {"extends": str(package / "tsconfig.json"), "compilerOptions": options, "include": ["check.ts"]}
        (folder / "tsconfig.json").write_text(json.dumps(settings))
        # The compiler is a child process of `TSC`, so Python's own timeout would leave it running.
        command = ["timeout", "--verbose", "--signal=KILL", str(TIMEOUT_S), str(package / TSC)]
        return subprocess.run(command, cwd=folder, check=False).returncode == 0


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    releases = sorted(HERE.glob("*/node"))
    if not releases:
        sys.exit("FAILED: no release has declarations for Node.js")
    for frozen in releases:
        if not is_compatible(frozen, Path(sys.argv[1]).resolve()):
            sys.exit(f"FAILED: the changes above break programs for Node.js that use {frozen.parent.name}")
        print(f"{frozen.parent.name}: the declarations of the package for Node.js hold")


if __name__ == "__main__":
    main()
