"""A plugin of pytest that chooses tests by their steps, and orders them."""

from collections.abc import Generator

import pytest
from runner.steps import KINDS, ONLY_FOR_RELEASE, STEPS, Step


def step_of(item: pytest.Item) -> Step:
    marker = item.get_closest_marker("step")
    if not marker or marker.args[0] not in STEPS:
        raise pytest.UsageError(f"{item.nodeid} needs the marker `step`, with a name from runner/steps.py")
    return STEPS[marker.args[0]]._replace(**marker.kwargs)


def chosen_steps(config: pytest.Config) -> set[str]:
    names = config.getoption("step")
    # A test that has failed is repeated whatever its step is.
    left_out = set() if config.getoption("release") or config.getoption("lf") else ONLY_FOR_RELEASE
    chosen = named_steps(names, left_out) if names else set(STEPS) - left_out
    return chosen - named_steps(config.getoption("without"), set())


def named_steps(names: list[str], left_out: set[str]) -> set[str]:
    chosen = set()
    for name in names:
        if name in STEPS:
            chosen.add(name)
        elif name not in KINDS:
            raise pytest.UsageError(f"there is no step '{name}'; .ci/full --list names all steps")
        elif steps := {step.name for step in KINDS[name]} - left_out:
            chosen |= steps
        else:
            raise pytest.UsageError(f"all steps of the kind '{name}' run only before a release; add --release")
    return chosen


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--step", action="append", metavar="NAME", help="run only this step, or this kind of steps")
    parser.addoption("--without", action="append", default=[], metavar="NAME", help="leave this step or kind out")
    parser.addoption("--release", action="store_true", help="also the steps that run only before a release")


def pytest_configure(config: pytest.Config) -> None:
    # Reports a wrong name once, before the workers start.
    chosen_steps(config)


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
    chosen = chosen_steps(config)
    # By itself, pytest runs everything if no failure is among the chosen tests.
    failed = config.cache.get("cache/lastfailed", {}) if config.getoption("lf") else None
    kept = {item for item in items if step_of(item).name in chosen and (failed is None or item.nodeid in failed)}
    config.hook.pytest_deselected(items=[item for item in items if item not in kept])
    items[:] = sorted((item for item in items if item in kept), key=position)
    # Now -k and the record remove tests, which then need no setup.
    yield
    if config.getoption("setuponly"):
        items[:] = {preparation(item): item for item in items}.values()


def preparation(item: pytest.Item) -> tuple[str, ...]:
    """Equal for tests whose fixtures install and build the same."""
    assert isinstance(item, pytest.Function)
    parameters = item.callspec.params if hasattr(item, "callspec") else {}
    definitions = item._fixtureinfo.name2fixturedefs
    shared = [f"{name}={value}" for name, value in parameters.items() if definitions[name][-1].scope != "function"]
    return str(item.path), step_of(item).name, *sorted(set(item.fixturenames) - set(parameters)), *shared


def position(item: pytest.Item) -> tuple[bool, bool, int]:
    """A test that runs alone keeps its worker waiting for all others. An installation replaces the built programs."""
    step = step_of(item)
    return step.runs_alone, step.name.startswith("install"), list(STEPS).index(step.name)
