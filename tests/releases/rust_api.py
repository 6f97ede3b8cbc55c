#!/usr/bin/env -S python3 -B
"""Freezes what a release offers to Rust programs: rust_api.py TREE OUT

TREE holds the sources of the release. OUT is tests/releases/COMMIT/rust. It gets:

  LIBRARY.rs      a `use` of each public path, and checks of types, fields, variants, signatures and traits
  programs/       the examples and the program of the README, unchanged
  programs.txt    each program, and the features of `tidings` that the release documents for it
  manifest.toml   a package of the programs, for examples.sh
  features.txt    each package, and its Cargo features

If OUT has a file left-out.txt, the checks that it names are not written. Its groups begin with a comment, which gives
the reason. Each further line is a pattern (`*` matches any text) for `PATH` or `PATH.MEMBER`. A member is a field, a
variant, a method or a trait, or one of: `type` (of a constant or function), `closed` (the full match or pattern),
`impl` and `dyn` (of a trait).
"""

import json
import re
import shutil
import subprocess
import sys
import tomllib
from collections import defaultdict
from collections.abc import Iterator
from fnmatch import fnmatchcase
from itertools import count
from pathlib import Path

from rust_checks import BOUND, Check, Checker
from rustdoc_json import Item, Json, Origin, Workspace, document

# The libraries that programs may use. Each has the libraries whose paths its test can name.
LIBRARIES = {"tidings": ["tidings"], "tidings_agent": ["tidings", "tidings_agent"], "tidings_sim": ["tidings_sim"]}
# The other crates that these tests can name.
AGENT_DEPENDENCIES = (
    "axum bytes futures_core http http_body hyper hyper_util rand rustls serde serde_json tokio tonic tower"
)
SIM_DEPENDENCIES = "bytes rand serde serde_json"

HEADER = "Written by tests/releases/rust_api.py. Do not edit."


class LeftOut:
    """The checks that a release's `left-out.txt` names."""

    def __init__(self, file: Path) -> None:
        text = file.read_text() if file.exists() else ""
        self.patterns = []
        for group in filter(None, text.strip().split("\n\n")):
            if not group.startswith("#"):
                raise SystemExit(f"{file}: the group that begins with {group.split()[0]} has no reason")
            self.patterns += [line for line in group.splitlines() if not line.startswith("#")]
        self.unused = set(self.patterns)

    def __contains__(self, key: str) -> bool:
        matching = {pattern for pattern in self.patterns if fnmatchcase(key, pattern)}
        self.unused -= matching
        return bool(matching)


def shortest_paths(paths: list[tuple[str, Item]]) -> dict[Origin, str]:
    longest_first = sorted(paths, key=lambda each: (each[0].count("::"), each[0]), reverse=True)
    return {item.origin: path for path, item in longest_first}


def functions(checks: list[Check], numbers: Iterator[int]) -> Iterator[str]:
    """The lines of the functions that hold the checks of one item."""
    statements = defaultdict(list)
    for check in checks:
        statements[check.signature].append(check.statement)
    for signature, body in statements.items():
        name = f"c{next(numbers)}"
        if signature == BOUND:
            traits = defaultdict(list)
            for predicate in body:
                type, trait = predicate.split(": ", 1)
                traits[type].append(trait)
            yield f"fn {name}() where {', '.join(f'{type}: ' + ' + '.join(all) for type, all in traits.items())} {{}}"
            continue
        head = f"{'async ' if any('.await' in line for line in body) else ''}fn {name}{signature} {{"
        yield from [f"{head} {body[0]} }}"] if len(body) == 1 else [head, *body, "}"]


def library_checks(workspace: Workspace, library: str, left_out: LeftOut) -> str:
    def kept_paths(library: str) -> list[tuple[str, Item]]:
        return sorted((each for each in workspace.public_paths(library) if each[0] not in left_out), key=lambda x: x[0])

    paths = kept_paths(library)
    names = shortest_paths([each for name in LIBRARIES[library] for each in kept_paths(name)])
    dependencies = SIM_DEPENDENCIES if library == "tidings_sim" else AGENT_DEPENDENCIES
    unwritten: list[str] = []
    checker = Checker(workspace, names, frozenset(dependencies.split()), unwritten.append)
    lines, numbers = [f"// {HEADER}", "use crate::type_checks::*;"], count()
    for path, item in paths:
        lines.append(f"use {path} as _;")
        if names[item.origin] == path:
            lines += functions([check for check in checker.checks(path, item) if check.key not in left_out], numbers)
        elif item.kind in ("struct", "enum") and not item.inner["generics"]["params"]:
            # A further path of a type must name the same type.
            lines.append(f"fn c{next(numbers)}() {{ of(any::<&{path}>()).is::<{names[item.origin]}>(); }}")
    lines += [f"// Not checked, because it needs a type or trait that has no path here: {key}" for key in unwritten]
    return "\n".join(lines) + "\n"


def readme_program(tree: Path) -> tuple[str, list[str]]:
    """The program of the README, and the features that the README gives it."""
    readme = (tree / "README.md").read_text()
    [program] = [code for code in re.findall(r"```rust\n(.*?)```", readme, re.DOTALL) if "fn main" in code]
    [line] = re.findall(r"^tidings = .*$", readme, re.MULTILINE)
    dependency = tomllib.loads(line)["tidings"]
    return program, (["default"] if dependency.get("default-features", True) else []) + dependency.get("features", [])


def manifest(package: Json, programs: list[str], code: str) -> str:
    """A package with those dependencies of the release that its programs name."""
    features: dict[tuple[str, str], set[str]] = defaultdict(set)
    # The package depends on itself, to turn on all features for its tests.
    for each in (each for each in package["dependencies"] if each["name"] != package["name"]):
        if re.search(rf"(?<![\w:]){each['name'].replace('-', '_')}::", code):
            features[each["name"], each["req"]] |= {*each["features"], *(["default"] * each["uses_default_features"])}
    lines = [f"# {HEADER}", "[workspace]", "[package]", 'name = "programs"', f'edition = "{package["edition"]}"']
    for name in programs:
        lines += ["[[bin]]", f'name = "{name}"', f'path = "programs/{name}.rs"']
    lines += ["[dependencies]", 'tidings = { path = "TIDINGS", default-features = false }']
    for (name, version), all in sorted(features.items()):
        lines.append(
            f'{name} = {{ version = "{version}", default-features = false, features = {json.dumps(sorted(all))} }}'
        )
    return "\n".join(lines) + "\n"


def write_programs(tree: Path, package: Json, out: Path) -> None:
    """Copies the programs, and writes what they need."""
    folder = out / "programs"
    folder.mkdir(exist_ok=True)
    program, readme_features = readme_program(tree)
    (folder / "readme.rs").write_text(program)
    features = {"readme": readme_features}
    for example in (target for target in package["targets"] if target["kind"] == ["example"]):
        shutil.copyfile(example["src_path"], folder / f"{example['name']}.rs")
        features[example["name"]] = ["default", *example.get("required-features", [])]
    names = sorted(features)
    (out / "programs.txt").write_text("".join(f"{' '.join([name, *features[name]])}\n" for name in names))
    code = "".join((folder / f"{name}.rs").read_text() for name in names)
    (out / "manifest.toml").write_text(manifest(package, names, code))


def freeze(tree: Path, packages: list[Json], workspace: Workspace, out: Path) -> None:
    out.mkdir(parents=True, exist_ok=True)
    left_out = LeftOut(out / "left-out.txt")
    libraries = [library for library in LIBRARIES if library in workspace.crates]
    for library in libraries:
        (out / f"{library}.rs").write_text(library_checks(workspace, library, left_out))
    if left_out.unused:
        raise SystemExit(f"left-out.txt names what the release does not have: {', '.join(sorted(left_out.unused))}")
    public = {package["name"]: package for package in packages if package["name"].replace("-", "_") in LIBRARIES}
    features = ([name, *sorted(public[name]["features"])] for name in sorted(public))
    (out / "features.txt").write_text("".join(f"{' '.join(line)}\n" for line in features))
    write_programs(tree, public["tidings"], out)


def main() -> None:
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    tree, out = Path(sys.argv[1]), Path(sys.argv[2])
    command = ["cargo", "metadata", "--locked", "--no-deps", "--format-version", "1"]
    metadata = json.loads(subprocess.run(command, cwd=tree, check=True, stdout=subprocess.PIPE).stdout)
    packages = metadata["packages"]
    libraries = [target["name"] for package in packages for target in package["targets"] if target["kind"] == ["lib"]]
    freeze(tree, packages, Workspace(document(tree, libraries, Path(metadata["target_directory"]))), out)


if __name__ == "__main__":
    main()
