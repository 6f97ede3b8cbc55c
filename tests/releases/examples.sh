#!/usr/bin/env bash
# Compiles the README program and the examples of each release against today's `tidings`: unchanged, in a package of
# their own, and each with only the features that its release documents. `cargo test` compiles them with all features.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

root="$PWD"
export CARGO_TARGET_DIR="${CARGO_TARGET_DIR:-$root/target}"
scratch="$(mktemp -d)"
trap 'rm -rf "$scratch"' EXIT

for frozen in tests/releases/*/rust; do
    release="$(basename "$(dirname "$frozen")")"
    package="$scratch/$release"
    mkdir "$package"
    cp -R "$frozen/programs" "$package"
    manifest="$(<"$frozen/manifest.toml")"
    echo "${manifest/TIDINGS/"$root/crates/tidings"}" >"$package/Cargo.toml"
    # So that the package gets the versions that the workspace uses.
    cp Cargo.lock "$package"
    while read -r -a words; do
        program="${words[0]}" features=("${words[@]:1}")
        echo "== $release: $program, with the features: ${features[*]}"
        # Old names are deprecated, and their warnings are expected.
        cargo rustc --quiet --profile check --manifest-path "$package/Cargo.toml" --bin "$program" \
            --features "${features[*]/#/tidings/}" -- --cap-lints allow </dev/null
    done <"$frozen/programs.txt"
done
echo "== the programs of all releases compile"
