"""Turns the public items of a release into Rust that compiles only while they keep their shape.

The Rust is never run. It uses the functions of `type_checks.rs`.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace

from rustdoc_json import (
    Item,
    Json,
    Origin,
    UnnameableError,
    Workspace,
    Writer,
    angle,
    declared,
    origin_of,
)

# Traits that no program names in a bound, or that follow from the private fields of a type.
IGNORED_TRAITS = {
    *("Drop", "Freeze", "RefUnwindSafe", "StructuralPartialEq", "TrivialClone", "Unpin", "UnsafeUnpin", "UnwindSafe"),
}
# The signature of a check whose statement is a predicate of a `where` clause.
BOUND = "where"
# Rust does not allow an elided lifetime within `impl Trait`, so checks declare this one.
LIFETIME = "'r"
NAMED_LIFETIME: Json = {"params": [{"name": LIFETIME, "kind": {"lifetime": {"outlives": []}}}], "where_predicates": []}


@dataclass(frozen=True)
class Check:
    """One statement, and the function that it needs around it."""

    # What is checked, as `left-out.txt` names it: `PATH.MEMBER`.
    key: str
    statement: str
    # The generics, the arguments and the `where` clause of the function.
    signature: str = "()"


def signature(writer: Writer, generics: list[Json], arguments: list[str]) -> str:
    parameters, predicates = writer.generics(*generics)
    return f"{angle(parameters)}({', '.join(arguments)})" + (f" where {', '.join(predicates)}" if predicates else "")


def arguments_of(generics: Json) -> list[str]:
    """The names of the generic parameters that `::<..>` can give."""
    return [each["name"] for each in declared(generics) if "lifetime" not in each["kind"]]


def turbofish(generics: list[str]) -> str:
    return f"::{angle(generics)}" if generics else ""


def contains_impl(type: Json) -> bool:
    return "'impl_trait'" in repr(type)


class Checker:
    """Makes the checks of one library."""

    def __init__(
        self, workspace: Workspace, names: dict[Origin, str], dependencies: frozenset[str], skip: Callable[[str], None]
    ) -> None:
        """`skip` gets the key of each check that cannot be written, because a bound has no public path."""
        self.workspace, self.names, self.dependencies, self.skip = workspace, names, dependencies, skip

    def checks(self, path: str, item: Item) -> Iterator[Check]:
        writer = Writer(item.crate, self.names, self.dependencies)
        match item.kind:
            case "function":
                yield from self._function(f"{path}.type", path, item, writer, [])
            case "constant" | "static":
                yield Check(f"{path}.type", has_type(writer, f"&{path}", item.inner["type"]))
            case "type_alias":
                yield from self._alias(path, item, writer)
            case "struct" | "enum":
                yield from (self._struct if item.kind == "struct" else self._enum)(path, item, writer)
                yield from self._impls(path, item, writer)
            case "trait":
                yield from self._trait(path, item, writer)

    def _alias(self, path: str, item: Item, writer: Writer) -> Iterator[Check]:
        own, target = own_type(path, item), item.inner["type"]
        around = signature(writer, [item.inner["generics"]], [])
        yield Check(f"{path}.type", has_type(writer, f"any::<&{own}>()", target), around)
        # If the alias is the only name of a type, its methods are checked through the alias.
        origin = origin_of(item.crate, target["resolved_path"]["id"]) if "resolved_path" in target else None
        if (
            origin
            and origin in self.workspace.items
            and origin not in self.names
            and not declared(item.inner["generics"])
        ):
            aliased = self.workspace.items[origin]
            given = (target["resolved_path"]["args"] or {"angle_bracketed": {"args": []}})["angle_bracketed"]["args"]
            with suppress(UnnameableError):
                types = [writer.type(each["type"]) for each in given]
                replaced = dict(zip(arguments_of(aliased.inner["generics"]), types, strict=True))
                through = replace(writer, crate=aliased.crate, replaced=replaced, aliases={origin: own})
                yield from self._impls(path, aliased, through)

    def _struct(self, path: str, item: Item, writer: Writer) -> Iterator[Check]:
        fields, is_complete = fields_of(item)
        own = f"any::<&{own_type(path, item)}>()"
        around = signature(writer, [item.inner["generics"]], [])
        if is_complete:
            pattern = ", ".join(f"{field.name}: _" for field in fields)
            yield Check(f"{path}.closed", f"let {path} {{ {pattern} }} = {own};", around)
        for field in fields:
            statement = has_type(writer, f"&{own}.{field.name}", field.inner)
            yield Check(f"{path}.{field.name}", statement, around)

    def _enum(self, path: str, item: Item, writer: Writer) -> Iterator[Check]:
        variants = item.children(item.inner["variants"])
        own = f"any::<&{own_type(path, item)}>()"
        around = signature(writer, [item.inner["generics"]], [])
        if not item.is_non_exhaustive and len(variants) == len(item.inner["variants"]):
            patterns = " | ".join(f"Closed::{variant.name} {{ .. }}" for variant in variants)
            statement = f"{{ use {path} as Closed; match {own} {{ {patterns} => {{}} }} }}"
            yield Check(f"{path}.closed", statement, around)
        for variant in variants:
            fields, is_complete = fields_of(variant)
            rest = [] if is_complete else [".."]
            shape = variant.inner["kind"]
            if "struct" in shape:
                bindings = [field.name for field in fields]
                pattern = f" {{ {', '.join(bindings + rest)} }}"
            else:
                bindings = [f"f{field.name}" for field in fields]
                pattern = f"({', '.join(bindings + rest)})" if "tuple" in shape else ""
            types = "".join(f" {has_type(writer, name, f.inner)}" for name, f in zip(bindings, fields, strict=True))
            yield Check(
                f"{path}.{variant.name}", f"if let {path}::{variant.name}{pattern} = {own} {{{types} }}", around
            )

    def _impls(self, path: str, item: Item, outer: Writer) -> Iterator[Check]:
        for impl in item.children(item.inner["impls"]):
            trait, generics = impl.inner["trait"], impl.inner["generics"]
            trait_name = trait and origin_of(impl.crate, trait["id"])[0].rsplit("::", 1)[1]
            if impl.inner["blanket_impl"] or impl.inner["is_negative"] or trait_name in IGNORED_TRAITS:
                continue
            try:
                own = outer.type(impl.inner["for"])
                writer = replace(outer, replaced={**outer.replaced, "Self": own})
                if trait:
                    yield self._trait_impl(f"{path}.{trait_name}", own, impl, writer)
                    continue
            except UnnameableError:
                self.skip(f"{path}.{trait_name}")
                continue
            for member in impl.children(impl.inner["items"]):
                key, callee = f"{path}.{member.name}", f"<{own}>::{member.name}"
                if member.kind == "function":
                    yield from self._function(key, callee, member, writer, [generics])
                else:
                    statement = has_type(writer, f"&{callee}", member.inner["type"])
                    yield Check(key, statement, signature(writer, [generics], []))

    def _trait_impl(self, key: str, own: str, impl: Item, writer: Writer) -> Check:
        associated = []
        for member in impl.children(impl.inner["items"]):
            if member.kind == "assoc_type":
                with suppress(UnnameableError):
                    associated.append(f"{member.name} = {writer.type(member.inner['type'])}")
        trait = replace(writer, elided=LIFETIME).path(impl.inner["trait"], associated)
        generics = [NAMED_LIFETIME, impl.inner["generics"]] if LIFETIME in trait else [impl.inner["generics"]]
        if signature(writer, generics, []) == "()" and "'_" not in own and "&" not in own:
            return Check(key, f"{own}: {trait}", BOUND)
        around = signature(writer, generics, [f"x: {own}"])
        head, where, predicates = around.partition(" where ")
        return Check(key, "x", f"{head} -> impl {trait}{where}{predicates}")

    def _function(self, key: str, callee: str, item: Item, writer: Writer, outer: list[Json]) -> Iterator[Check]:
        inputs, output = item.inner["sig"]["inputs"], item.inner["sig"]["output"] or {"tuple": []}
        generics = [*outer, item.inner["generics"]]
        in_body = replace(writer, may_infer=True)
        try:
            # An argument `impl Trait` has no type that could be named, so it is an argument of the check, too.
            opaque = [f"a{i}: {writer.type(type)}" for i, (_, type) in enumerate(inputs) if contains_impl(type)]
            around = signature(writer, generics, opaque)
        except UnnameableError:
            self.skip(key)
            return
        given = (
            f"like(&a{i})" if contains_impl(type) else f"any::<{in_body.type(type)}>()"
            for i, (_, type) in enumerate(inputs)
        )
        call = f"{callee}{turbofish(arguments_of(item.inner['generics']))}({', '.join(given)})"
        if item.inner["header"]["is_async"]:
            # Programs spawn these futures. Whether a generic one is `Send` depends on its arguments.
            call = f"send({call}).await" if around == "()" else f"{call}.await"
        if not contains_impl(output):
            yield Check(key, has_type(writer, f"&{call}", output), around)
            return
        try:
            takes = signature(
                writer, [NAMED_LIFETIME, *generics], [f"_: {replace(writer, elided=LIFETIME).type(output)}"]
            )
            names = [name for each in generics for name in arguments_of(each) if name not in writer.replaced]
            yield Check(key, f"{{ fn takes{takes} {{}} takes{turbofish(names)}({call}); }}", around)
        except UnnameableError:
            yield Check(key, f"{call};", around)

    def _trait(self, path: str, item: Item, outer: Writer) -> Iterator[Check]:
        own, members = own_type(path, item), item.children(item.inner["items"])
        given = [{"type": {"generic": name}} for name in arguments_of(item.inner["generics"])]
        trait = {"id": item.json["id"], "args": {"angle_bracketed": {"args": given, "constraints": []}}}
        bounds = [{"trait_bound": {"trait": trait, "generic_params": [], "modifier": "none"}}]
        implementor = {"params": [{"name": "X", "kind": {"type": {"bounds": bounds}}}], "where_predicates": []}
        generics = [item.inner["generics"], implementor]
        caller = replace(outer, replaced={"Self": "X"})
        for member in members:
            if member.kind == "function":
                key, callee = f"{path}.{member.name}", f"<X as {own}>::{member.name}"
                yield from self._function(key, callee, member, caller, generics)
        if item.inner["is_dyn_compatible"] and all(member.kind == "function" for member in members):
            yield Check(f"{path}.dyn", f"any::<&dyn {own}>();", signature(outer, generics[:1], []))
        try:
            yield Check(f"{path}.impl", implementation(own, item, outer))
        except UnnameableError:
            self.skip(f"{path}.impl")


def implementation(own: str, trait: Item, writer: Writer) -> str:
    """An implementation of a trait with only its required members, as a program would write it."""
    parameters, predicates = writer.generics(trait.inner["generics"])
    types, members = ["X"], []
    if trait.inner["bounds"]:
        predicates.append(f"Self: {writer.bounds(trait.inner['bounds'])}")
    for member in trait.children(trait.inner["items"]):
        if member.kind == "assoc_type":
            types.append(f"X{member.name}")
            predicates.append(f"X{member.name}: {writer.bounds(member.inner['bounds'])}")
            members.append(f"type {member.name} = X{member.name};")
        elif member.kind == "assoc_const":
            members.append(f"const {member.name}: {writer.type(member.inner['type'])} = panic!();")
        elif not member.inner["has_body"]:
            members.append(required_method(member, writer))
    clause = f" where {', '.join(predicates)}" if predicates else ""
    head = f"impl{angle(parameters + types)} {own} for Own<({', '.join(types)},)>{clause}"
    return f"{{ struct Own<T>(T); {head} {{ {' '.join(members)} }} }}"


def required_method(method: Item, writer: Writer) -> str:
    inputs, output = method.inner["sig"]["inputs"], method.inner["sig"]["output"] or {"tuple": []}
    arguments = [f"{name if name == 'self' else '_'}: {writer.type(type)}" for name, type in inputs]
    head, where, predicates = signature(writer, [method.inner["generics"]], arguments).partition(" where ")
    returned = writer.type(output)
    body = "async { any() }" if returned.startswith("impl Future") else "any()"
    qualifier = "async " if method.inner["header"]["is_async"] else ""
    return f"{qualifier}fn {method.name}{head} -> {returned}{where}{predicates} {{ {body} }}"


def has_type(writer: Writer, reference: str, type: Json) -> str:
    return f"of({reference}).is::<{replace(writer, may_infer=True).type(type)}>();"


def own_type(path: str, item: Item) -> str:
    return path + angle(each["name"] for each in declared(item.inner["generics"]))


def fields_of(item: Item) -> tuple[list[Item], bool]:
    """The public fields of a struct or variant, and whether a program can list all fields."""
    shape = item.inner["kind"]
    if isinstance(shape, str):
        return [], not item.is_non_exhaustive
    [value] = shape.values()
    ids, has_private = (value, False) if "tuple" in shape else (value["fields"], value["has_stripped_fields"])
    fields = item.children(ids)
    return fields, len(fields) == len(ids) and not has_private and not item.is_non_exhaustive
