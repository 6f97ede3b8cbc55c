#!/usr/bin/env -S python3 -B
"""Guards the public names and signatures of the package for Python.

  python_api.py                 checks the installed package against `python.txt` of each release
  python_api.py --list FOLDER   prints that list for the sources in FOLDER, which need no native module

Each line of a list must still hold, and further lines never fail. Needs the optional dependencies of the package.
"""

import dis
import importlib
import inspect
import pkgutil
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import UnionType
from typing import Any, Literal, TypeVar, Union, Unpack, get_args, get_origin, get_type_hints, is_typeddict
from unittest.mock import MagicMock

PACKAGE = "tidings"
# Precedes the parameters or keys that a caller must give. A later release may require fewer.
REQUIRES = " requires:"
# Only the package makes these objects, so their constructors are not public.
MADE_BY_PACKAGE = {"Answering", "AsyncRegistration", "Pick", "Registration", "Service", "Stream"}
PUBLIC_MEMBER = re.compile(r"[^_].*|__(init|call|len|contains|getitem|a?(iter|next|enter|exit))__")


def facts() -> set[str]:
    """The list of the package that `import` finds."""
    inner = pkgutil.iter_modules(importlib.import_module(PACKAGE).__path__)
    names = [PACKAGE, *(f"{PACKAGE}.{module.name}" for module in inner if not module.name.startswith("_"))]
    found: set[str] = set()
    for module in map(importlib.import_module, names):
        for name in module.__all__:
            found.update(item_facts(f"{module.__name__}.{name}", getattr(module, name)))
    return found


def item_facts(path: str, item: Any) -> Iterator[str]:
    yield f"{path} exists"
    if is_typeddict(item):
        yield from key_facts(path, item)
        yield requirement(path, set(item.__required_keys__))
    elif inspect.isclass(item):
        yield from class_facts(path, item)
    elif inspect.isfunction(item):
        yield from function_facts(path, item, has_self=False)
    elif get_origin(item):
        yield from (f"{path} includes {one}" for one in alternatives(item))


def class_facts(path: str, item: type) -> Iterator[str]:
    own_bases = [base for base in item.__mro__ if is_own(base)]
    for base in own_bases:
        parents = (public_name(parent) for parent in base.__bases__ if parent is not object)
        yield from (f"{path} extends {parent}" for parent in parents if parent)
        fields = inspect.get_annotations(base, eval_str=True)
        for name in filter(PUBLIC_MEMBER.fullmatch, [*fields, *assigned_by_constructor(base)]):
            yield f"{path}.{name} is an attribute"
            if name in fields:
                yield f"{path}.{name} has the type {type_text(fields[name])}"
    for name in filter(PUBLIC_MEMBER.fullmatch, {name for base in own_bases for name in vars(base)}):
        member = inspect.getattr_static(item, name)
        if isinstance(member, property):
            yield f"{path}.{name} is an attribute"
            yield f"{path}.{name} has the type {type_text(get_type_hints(member.fget)['return'])}"
        elif inspect.isroutine(member) and not (name == "__init__" and item.__name__ in MADE_BY_PACKAGE):
            yield from function_facts(f"{path}.{name}", getattr(item, name), has_self=inspect.isfunction(member))


def assigned_by_constructor(item: type) -> list[str]:
    steps = dis.get_instructions(vars(item)["__init__"]) if "__init__" in vars(item) else []
    return [step.argval for step in steps if step.opname == "STORE_ATTR"]


def function_facts(path: str, function: Callable[..., object], has_self: bool) -> Iterator[str]:
    hints = get_type_hints(function)
    yield f"{path} is {'a coroutine' if inspect.iscoroutinefunction(function) else 'a plain'} function"
    yield f"{path} returns {type_text(hints['return'])}"
    # Only the interpreter calls these.
    if path.endswith("exit__"):
        return
    required: set[str] = set()
    for position, parameter in enumerate(list(inspect.signature(function).parameters.values())[has_self:], 1):
        name = parameter.name
        hint = hints[name]
        if get_origin(hint) is Unpack:
            [keys] = get_args(hint)
            yield from key_facts(path, keys)
            required |= keys.__required_keys__
            continue
        if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            name = "*" if parameter.kind == parameter.VAR_POSITIONAL else "**"
        elif parameter.default is parameter.empty:
            required.add(name)
        if parameter.kind <= parameter.VAR_POSITIONAL:
            yield f"{path}({name}) has position {position}"
        if parameter.kind in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY):
            yield f"{path}({name}) is a keyword"
        yield from (f"{path}({name}) accepts {one}" for one in alternatives(hint))
    yield requirement(path, required)


def key_facts(path: str, keys: type) -> Iterator[str]:
    for name, hint in get_type_hints(keys).items():
        yield f"{path}({name}) is a keyword"
        yield from (f"{path}({name}) accepts {one}" for one in alternatives(hint))


def requirement(path: str, names: set[str]) -> str:
    return " ".join([path + REQUIRES, *sorted(names)])


def type_text(hint: Any) -> str:
    return " | ".join(sorted(alternatives(hint)))


def alternatives(hint: Any) -> set[str]:
    """The parts of a union. Their text depends neither on private names nor on the version of Python."""
    origin = get_origin(hint)
    if origin in (Union, UnionType):
        return {one for part in get_args(hint) for one in alternatives(part)}
    if origin is Literal:
        return set(map(repr, get_args(hint)))
    if origin:
        return {type_text(origin) + type_text(list(get_args(hint)))}
    if isinstance(hint, list):
        return {f"[{', '.join(map(type_text, hint))}]"}
    if isinstance(hint, TypeVar):
        return {"T"}
    if hint in (None, type(None)):
        return {"None"}
    if not inspect.isclass(hint):
        return {repr(hint)}
    if name := public_name(hint):
        return {name}
    return {one for subclass in hint.__subclasses__() for one in alternatives(subclass)} or {hint.__name__}


def public_name(item: type) -> str | None:
    """`None` for a class that the package does not export."""
    if not is_own(item):
        return f"{item.__module__.split('.')[0]}.{item.__name__}".removeprefix("builtins.")
    module = item.__module__.split("._")[0]
    return f"{module}.{item.__name__}" if item.__name__ in sys.modules[module].__all__ else None


def is_own(item: type) -> bool:
    return item.__module__.split(".")[0] == PACKAGE


def holds(fact: str, today: set[str]) -> bool:
    path, is_requirement, _ = fact.partition(REQUIRES)
    if not is_requirement:
        return fact in today
    return any(line.startswith(path + REQUIRES) and set(line.split()) <= set(fact.split()) for line in today)


def check() -> None:
    lists = sorted(Path(__file__).resolve().parent.glob("*/python.txt"))
    if not lists:
        sys.exit("FAILED: no release has python.txt")
    today = facts()
    for file in lists:
        frozen = file.read_text().splitlines()
        if lost := "".join(f"\n  {fact}" for fact in frozen if not holds(fact, today)):
            sys.exit(f"FAILED: users of {file.parent.name} rely on these lines, which no longer hold:{lost}")
        print(f"{file.parent.name}: all {len(frozen)} lines about the package for Python hold")


if __name__ == "__main__":
    match sys.argv[1:]:
        case []:
            check()
        case ["--list", folder]:
            sys.path.insert(0, folder)
            sys.modules[f"{PACKAGE}._native"] = MagicMock()
            print(*sorted(facts()), sep="\n")
        case _:
            sys.exit(__doc__)
