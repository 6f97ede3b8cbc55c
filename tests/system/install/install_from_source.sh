#!/usr/bin/env bash
# Runs the install commands of README.md and docs/guides/install.md, into a temporary directory, and tests the
# programs that they install. The first failure ends the test with exit code 1.
#
#   tests/system/install/install_from_source.sh [path] [git]
#
# `path` installs this checkout, and `git` its last commit, from a file:// URL. By default both run. They share the
# dependencies that are built in CARGO_TARGET_DIR, by default target/. Each takes up to ten minutes.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

readonly PAGE=docs/guides/install.md
# Without this variable, `cargo install --git` builds everything in a temporary directory.
CARGO_TARGET_DIR="$(realpath -m "${CARGO_TARGET_DIR:-target}")"
export CARGO_TARGET_DIR
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT

# The build must find its commit by itself.
unset TIDINGS_COMMIT
commit="$(git rev-parse --short=12 HEAD)"

failed() {
    echo "FAIL $1" >&2
    exit 1
}

# check PROGRAM MEGABYTES_MAX ARGUMENT ...: tests an installed program, which must succeed with these arguments.
check() {
    local program="$CARGO_INSTALL_ROOT/bin/$1" sections bytes
    [ -x "$program" ] || failed "$1 is not installed"
    sections="$(readelf --sections --wide "$program")"
    [[ "$sections" != *.debug_info* ]] || failed "$1 has debug information"
    bytes="$(stat --format %s "$program")"
    [ "$bytes" -le $(($2 * 1000000)) ] || failed "$1 has $bytes bytes, more than $2 MB"
    "$program" "${@:3}" >/dev/null || failed "$1 ${*:3}"
    echo "ok   $1, $bytes bytes"
}

from_path() {
    local command
    command="$(grep -m 1 '^cargo install ' README.md)" || failed "README.md has no install command"
    grep -qxF "$command" "$PAGE" || failed "$PAGE has another command than: $command"
    sh -c "$command"
}

from_git() {
    local command url="file://$PWD"
    command="$(grep -m 1 '^cargo install .*--git URL ' "$PAGE")" || failed "$PAGE has no command with --git URL"
    # Cargo would take the build of an earlier commit from the same URL for this one.
    rm -rf "$CARGO_TARGET_DIR"/release/.fingerprint/tidings-*
    # As for a user without a checkout: in another directory.
    (cd "$work" && URL="$url" sh -c "${command/URL/\"\$URL\"}")
}

[ $# -gt 0 ] || set -- path git
for origin in "$@"; do
    echo "== from $origin"
    export CARGO_INSTALL_ROOT="$work/$origin"
    case "$origin" in
    path) from_path ;;
    git) from_git ;;
    *) failed "an argument must be path or git, not $origin" ;;
    esac
    check tidings 35 demo
    [[ "$("$CARGO_INSTALL_ROOT/bin/tidings" --version)" == *"$commit"* ]] || failed "--version does not name $commit"
    check tidings-sim 15 run single-crash
done
