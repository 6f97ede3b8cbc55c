"""Reads the public items of a workspace from rustdoc's JSON, and writes their types as Rust."""

import json
import os
import subprocess
import tempfile
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

Json = dict[str, Any]
# The path at which an item is defined, and its kind. It is the same in the JSON of every crate.
Origin = tuple[str, str]

# The version of rustdoc's format that this file was written for (Rust 1.95).
FORMAT = 57

STD = {"core", "alloc", "std"}
PRELUDE = {
    *("Box", "Option", "Result", "String", "Vec", "AsRef", "Clone", "Copy", "Default", "Eq", "From", "FromIterator"),
    *("Fn", "FnMut", "FnOnce", "AsyncFn", "AsyncFnMut", "AsyncFnOnce", "Future", "Into", "IntoIterator", "Iterator"),
    *("DoubleEndedIterator", "ExactSizeIterator", "Ord", "PartialEq", "PartialOrd", "Send", "Sized", "Sync", "TryFrom"),
}
# Rustdoc names the module that defines an item of another crate, and that module is often private. These are the
# public modules for such prefixes. The first match wins. Items of other crates are written as `_`.
PUBLIC_MODULES = {
    "core::sync::atomic::": "std::sync::atomic",
    "std::os::fd::": "std::os::fd",
    "axum::routing::Router": "axum",
    "axum_core::extract::": "axum::extract",
    "axum_core::response::": "axum::response",
    "bytes::": "bytes",
    "futures_core::": "futures_core",
    "http::": "http",
    "http_body::": "http_body",
    "hyper::body::": "hyper::body",
    "hyper_util::client::legacy::client::": "hyper_util::client::legacy",
    "rand_core::": "rand",
    "rustls::": "rustls",
    "rustls_pki_types::": "rustls::pki_types",
    "serde_core::de::DeserializeOwned": "serde::de",
    "serde_core::de::Deserialize": "serde",
    "serde_core::ser::Serialize": "serde",
    "serde_json::": "serde_json",
    "tokio::sync::mpsc::": "tokio::sync::mpsc",
    "tokio::sync::watch::": "tokio::sync::watch",
    "tonic::body::": "tonic::body",
    "tonic::status::": "tonic",
    "tonic::transport::": "tonic::transport",
    "tower::discover::": "tower::discover",
    "tower_layer::": "tower",
    "tower_service::": "tower",
}


class UnnameableError(Exception):
    """A type or trait has no public path, and stands where Rust does not allow `_`."""


@dataclass(frozen=True)
class Item:
    """An item, with the JSON of its crate, in which its ids are valid."""

    crate: Json
    json: Json

    @property
    def name(self) -> str:
        return str(self.json["name"])

    @property
    def kind(self) -> str:
        return str(next(iter(self.json["inner"])))

    @property
    def inner(self) -> Json:
        return dict(self.json["inner"][self.kind])

    @property
    def origin(self) -> Origin:
        return origin_of(self.crate, self.inner["id"] if self.kind == "use" else self.json["id"])

    @property
    def is_hidden(self) -> bool:
        return {"other": "#[doc(hidden)]"} in self.json["attrs"]

    @property
    def is_non_exhaustive(self) -> bool:
        return "non_exhaustive" in self.json["attrs"]

    def children(self, ids: Iterable[int | None]) -> list["Item"]:
        """The items with these ids, except private and hidden ones."""
        items = (Item(self.crate, self.crate["index"][str(id)]) for id in ids if str(id) in self.crate["index"])
        return [item for item in items if not item.is_hidden]


def origin_of(crate: Json, id: int) -> Origin:
    summary = crate["paths"][str(id)]
    return "::".join(summary["path"]), summary["kind"]


def document(tree: Path, libraries: list[str], target: Path) -> dict[str, Json]:
    """Runs rustdoc on the libraries of the workspace in `tree`, with all features."""
    with tempfile.TemporaryDirectory() as scratch:
        # Only rustdoc gets RUSTC_BOOTSTRAP. Build scripts watch that variable, so cargo would build everything anew.
        rustdoc = Path(scratch, "rustdoc")
        rustdoc.write_text('#!/bin/sh\nRUSTC_BOOTSTRAP=1 exec rustdoc "$@"\n')
        rustdoc.chmod(0o755)
        flags = "-Z unstable-options --output-format json --document-hidden-items --cap-lints allow"
        command = ["cargo", "doc", "--locked", "--workspace", "--lib", "--no-deps", "--all-features"]
        environment = {**os.environ, "RUSTDOC": str(rustdoc), "RUSTDOCFLAGS": flags}
        subprocess.run(command, cwd=tree, env=environment, check=True)
    crates = {name: json.loads((target / "doc" / f"{name}.json").read_text()) for name in libraries}
    for name, crate in crates.items():
        if crate["format_version"] != FORMAT:
            raise SystemExit(f"rustdoc wrote format {crate['format_version']} for {name}; {__file__} reads {FORMAT}")
    return crates


class Workspace:
    """The libraries of a workspace. It follows re-exports from one to another."""

    def __init__(self, crates: dict[str, Json]) -> None:
        self.crates = crates
        self.items = {
            origin_of(crate, item["id"]): Item(crate, item)
            for crate in crates.values()
            for id, item in crate["index"].items()
            if item["crate_id"] == 0 and id in crate["paths"]
        }

    def public_paths(self, library: str) -> Iterator[tuple[str, Item]]:
        """Each path of a library that is not hidden, with its item."""
        crate = self.crates[library]
        return self._below(library, Item(crate, crate["index"][str(crate["root"])]))

    def _below(self, path: str, module: Item) -> Iterator[tuple[str, Item]]:
        for item in module.children(module.inner["items"]):
            name = item.name
            if item.kind == "use":
                name, is_glob = item.inner["name"], item.inner["is_glob"]
                # An item from outside the workspace stays a `use`, so only its path is checked.
                item = self.items[item.origin] if is_glob else self.items.get(item.origin, item)
                if item.is_hidden:
                    continue
                if is_glob:
                    yield from self._below(path, item)
                    continue
            # A module without items is a page of documentation, and may exist only for rustdoc.
            if item.kind == "module" and not item.inner["items"]:
                continue
            yield f"{path}::{name}", item
            if item.kind == "module":
                yield from self._below(f"{path}::{name}", item)


def foreign_path(origin: str) -> str | None:
    """The public path of an item that is not part of the workspace."""
    crate, module, *_ = origin.split("::")
    name = origin.rsplit("::", 1)[1]
    for prefix, public in PUBLIC_MODULES.items():
        if origin.startswith(prefix):
            return f"{public}::{name}"
    if crate not in STD:
        return None
    return name if name in PRELUDE and module not in ("fmt", "io") else f"std::{module}::{name}"


@dataclass(frozen=True)
class Writer:
    """Writes types, bounds and generics of one crate's JSON as Rust."""

    crate: Json
    # The public path of each item of the workspace that has one.
    names: dict[Origin, str]
    # The crates outside the workspace that the test can name.
    dependencies: frozenset[str]
    # What stands for a generic parameter, or for `Self`.
    replaced: dict[str, str] = field(default_factory=dict)
    # What stands for a type and all its arguments.
    aliases: dict[Origin, str] = field(default_factory=dict)
    # In the body of a function, `_` stands for a type without a public path.
    may_infer: bool = False
    # What stands for an elided lifetime.
    elided: str = "'_"

    def type(self, type: Json) -> str:
        try:
            return self._type(type)
        except UnnameableError:
            if self.may_infer:
                return "_"
            raise

    def _type(self, type: Json) -> str:
        [(kind, value)] = type.items()
        match kind:
            case "primitive":
                return str(value)
            case "generic":
                return str(self.replaced.get(value, value))
            case "resolved_path":
                return self.path(value)
            case "tuple":
                return f"({', '.join(map(self.type, value))}{',' if len(value) == 1 else ''})"
            case "slice":
                return f"[{self.type(value)}]"
            case "array":
                return f"[{self.type(value['type'])}; {value['len']}]"
            case "borrowed_ref":
                lifetime = f"{self.lifetime(value['lifetime'])} ".removeprefix("'_ ")
                target = self.type(value["type"])
                target = f"({target})" if target.startswith(("dyn ", "impl ")) and " + " in target else target
                return f"&{lifetime}{'mut ' if value['is_mutable'] else ''}{target}"
            case "impl_trait":
                return f"impl {self.bounds(value)}"
            case "dyn_trait":
                traits = [self.path(each["trait"]) for each in value["traits"]]
                return f"dyn {' + '.join([*traits, *filter(None, [value['lifetime']])])}"
            case "function_pointer":
                return f"fn{self._call([type for _, type in value['sig']['inputs']], value['sig']['output'])}"
            case "qualified_path":
                owner, trait = self.type(value["self_type"]), value["trait"]
                is_short = "generic" in value["self_type"] and not trait["path"]
                if is_short and owner.isidentifier():
                    return f"{owner}::{value['name']}"
                return (
                    self.replaced.get(f"Self::{value['name']}") or f"<{owner} as {self.path(trait)}>::{value['name']}"
                )
        raise SystemExit(f"{__file__} cannot write a type of the kind {kind}")

    def lifetime(self, name: str | None) -> str:
        return self.elided if name in (None, "'_") else str(name)

    def path(self, path: Json, constraints: Iterable[str] = ()) -> str:
        origin = origin_of(self.crate, path["id"])
        if origin in self.aliases:
            return self.aliases[origin]
        foreign = foreign_path(origin[0])
        is_available = foreign and (origin[0].split("::")[0] in STD or foreign.split("::")[0] in self.dependencies)
        name = self.names.get(origin) or (foreign if is_available else None)
        if name is None:
            raise UnnameableError(origin[0])
        arguments = path["args"] or {"angle_bracketed": {"args": [], "constraints": []}}
        if call := arguments.get("parenthesized"):
            return name + self._call(call["inputs"], call["output"])
        angled = arguments["angle_bracketed"]
        listed = [*map(self._argument, angled["args"]), *self._constraints(angled["constraints"]), *constraints]
        return name + angle(listed)

    def _call(self, inputs: list[Json], output: Json | None) -> str:
        # Lifetimes that are elided here belong to the call.
        inner = replace(self, elided="'_")
        return f"({', '.join(map(inner.type, inputs))})" + (f" -> {inner.type(output)}" if output else "")

    def _argument(self, argument: Json) -> str:
        if "lifetime" in argument:
            return self.lifetime(argument["lifetime"])
        return self.type(argument["type"]) if "type" in argument else str(argument["const"]["expr"])

    def _constraints(self, constraints: list[Json]) -> Iterator[str]:
        for each in constraints:
            if equal := each["binding"].get("equality"):
                yield f"{each['name']} = {self.type(equal['type'])}"
            else:
                yield f"{each['name']}: {self.bounds(each['binding']['constraint'])}"

    def bounds(self, bounds: list[Json]) -> str:
        written = []
        for bound in bounds:
            if trait := bound.get("trait_bound"):
                binder = angle(each["name"] for each in trait["generic_params"])
                prefix = (f"for{binder} " if binder else "") + ("?" if trait["modifier"] == "maybe" else "")
                written.append(prefix + self.path(trait["trait"]))
            elif bound.get("outlives") not in (None, "'_"):
                written.append(bound["outlives"])
        return " + ".join(written)

    def generics(self, *lists: Json) -> tuple[list[str], list[str]]:
        """The parameters and the `where` predicates of a function that has all these lists of generics."""
        parameters, predicates = [], []
        for generics in lists:
            for parameter in declared(generics):
                [(kind, value)] = parameter["kind"].items()
                name = parameter["name"]
                if kind == "const":
                    parameters.append(f"const {name}: {self.type(value['type'])}")
                elif name not in self.replaced:
                    bounds = self.bounds(value["bounds"]) if kind == "type" else " + ".join(value["outlives"])
                    parameters.append(f"{name}: {bounds}" if bounds else name)
            for predicate in generics["where_predicates"]:
                if bound := predicate.get("bound_predicate"):
                    predicates.append(f"{self.type(bound['type'])}: {self.bounds(bound['bounds'])}")
        return sorted(parameters, key=lambda parameter: not parameter.startswith("'")), predicates


def declared(generics: Json) -> list[Json]:
    """The generic parameters, without those that stand for an `impl Trait` among the arguments."""
    return [each for each in generics["params"] if not each["kind"].get("type", {}).get("is_synthetic")]


def angle(parts: Iterable[str]) -> str:
    """`<a, b>`, or nothing for an empty list."""
    listed = ", ".join(parts)
    return f"<{listed}>" if listed else ""
