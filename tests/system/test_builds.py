"""The builds that `.ci/run` leaves out."""

import os
import re
import tomllib
from pathlib import Path

import pytest
from harness.commands import run
from harness.packages import ROOT

OWN_TLS_MANIFEST = """
bin = [{{ name = "own-tls", path = "main.rs" }}]
package = {{ name = "own-tls", edition = "2024" }}
profile.dev.debug = false

[dependencies]
rustls = "0.23"
tidings = {{ path = "{library}", default-features = false, features = ["aws-lc-rs", "http", "test-cluster"] }}
tokio = {{ version = "1", features = ["full"] }}
"""

OWN_TLS_PROGRAM = """
#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let _own = rustls::ClientConfig::builder();
    let cluster = tidings::test_cluster::TestCluster::start(["a", "b"]).await?;
    let _web = cluster.member("a").register(tidings::Instance::on_port("web", 80)?).await?;
    cluster.settle().await?;
    cluster.member("b").lookup("web")?;
    Ok(())
}
"""


def features_of(folder):
    manifest = tomllib.loads((ROOT / folder / "Cargo.toml").read_text())
    return [(manifest["package"]["name"], feature) for feature in ["", *manifest["features"]]]


@pytest.mark.step("features")
@pytest.mark.parametrize(("package", "feature"), features_of("crates/tidings") + features_of("."))
def test_a_package_compiles_with_at_most_one_feature(package, feature):
    needs_provider = package == "tidings" and feature != "aws-lc-rs"
    features = f"ring,{feature}" if needs_provider else feature
    run("cargo", "check", "--locked", "--quiet", "--package", package, "--no-default-features", "--features", features)


@pytest.mark.step("features")
def test_a_program_with_the_default_provider_of_rustls_runs_with_a_member(tmp_path):
    (tmp_path / "Cargo.toml").write_text(OWN_TLS_MANIFEST.format(library=ROOT / "crates/tidings"))
    (tmp_path / "main.rs").write_text(OWN_TLS_PROGRAM)
    target = os.environ.get("CARGO_TARGET_DIR", ROOT / "target")
    run("cargo", "run", "--quiet", cwd=tmp_path, CARGO_TARGET_DIR=Path(target, "own-tls").resolve())


@pytest.mark.step("rustdoc")
def test_the_api_documentation_has_no_warning():
    doc = ["cargo", "doc", "--locked", "--no-deps", "--all-features", "--workspace"]
    run(*doc, RUSTDOCFLAGS="-D warnings")


@pytest.mark.step("rustdoc")
def test_the_public_names_of_the_library_are_the_listed_ones():
    """`UPDATE_PUBLIC_NAMES=1` writes the list."""
    run("cargo", "doc", "--locked", "--no-deps", "--all-features", "--package=tidings")
    pages = Path(os.environ.get("CARGO_TARGET_DIR", "target"), "doc/tidings")
    items = re.findall(r'<li><a href="([\w/]*?(\w+)\.\w+\.html)">', (pages / "all.html").read_text())
    lines = []
    for page, kind in items:
        name = re.sub(r"\w+\.(\w+)\.html", r"\1", page).replace("/", "::")
        own = re.split(r'id="(?:trait-|synthetic-)implementations"|id="deref-methods', (pages / page).read_text())[0]
        parts = re.findall(r' id="(?:method|tymethod|variant|structfield|associatedconstant)\.(\w+)"', own)
        lines += [f"{name} ({kind})", *(f"{name}::{part}" for part in parts)]
    found, listed = "".join(f"{line}\n" for line in sorted(lines)), Path("tests/public-rust-names.txt")
    if os.environ.get("UPDATE_PUBLIC_NAMES"):
        listed.write_text(found)
    assert found == listed.read_text()


@pytest.mark.step("rustdoc")
def test_the_private_documentation_of_the_command_line_has_no_warning():
    doc = ["cargo", "doc", "--locked", "--no-deps", "--all-features", "--package=tidings-cli"]
    run(*doc, "--document-private-items", RUSTDOCFLAGS="-D warnings")


@pytest.mark.step("fuzz-targets")
def test_the_fuzz_targets_compile(monkeypatch):
    # Nothing is linked, so libFuzzer is not built: that would need a C++ compiler.
    monkeypatch.setenv("CUSTOM_LIBFUZZER_PATH", "./libunused.a")
    run("cargo", "check", "--locked", "--manifest-path", "fuzz/Cargo.toml")
