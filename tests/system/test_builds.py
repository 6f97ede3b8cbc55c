"""The builds that `.ci/run` leaves out."""

import tomllib

import pytest
from harness.commands import run
from harness.packages import ROOT


def features_of(folder):
    manifest = tomllib.loads((ROOT / folder / "Cargo.toml").read_text())
    return [(manifest["package"]["name"], feature) for feature in manifest["features"]]


@pytest.mark.step("features")
@pytest.mark.parametrize(("package", "feature"), features_of("crates/tidings") + features_of("."))
def test_a_feature_compiles_alone(package, feature):
    run("cargo", "check", "--locked", "--quiet", "--package", package, "--no-default-features", "--features", feature)


@pytest.mark.step("fuzz-targets")
def test_the_fuzz_targets_compile(monkeypatch):
    # Nothing is linked, so libFuzzer is not built: that would need a C++ compiler.
    monkeypatch.setenv("CUSTOM_LIBFUZZER_PATH", "./libunused.a")
    fuzz = ["--locked", "--manifest-path", "fuzz/Cargo.toml"]
    run("cargo", "check", *fuzz)
    # This target has code that exists only with the flag of cargo-fuzz. In RUSTFLAGS, that flag would build all
    # dependencies again.
    run("cargo", "rustc", *fuzz, "--profile", "check", "--bin", "config", "--", "--cfg", "fuzzing")
