#!/usr/bin/env bash
# Runs the install command of README.md, into a temporary directory, and tests the programs that it installs. Takes
# about ten minutes unless the release profile is built already. The first failure ends the test with exit code 1.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

root="$(mktemp -d)"
trap 'rm -rf "$root"' EXIT

failed() {
    echo "FAIL $1" >&2
    exit 1
}

# check PROGRAM MEGABYTES_MAX ARGUMENT ...: tests an installed program, which must succeed with these arguments.
check() {
    local program="$root/bin/$1" sections bytes
    [ -x "$program" ] || failed "$1 is not installed"
    sections="$(readelf --sections --wide "$program")"
    [[ "$sections" != *.debug_info* ]] || failed "$1 has debug information"
    bytes="$(stat --format %s "$program")"
    [ "$bytes" -le $(($2 * 1000000)) ] || failed "$1 has $bytes bytes, more than $2 MB"
    "$program" "${@:3}" >/dev/null || failed "$1 ${*:3}"
    echo "ok   $1, $bytes bytes"
}

command="$(grep -m 1 '^cargo install ' README.md)" || failed "README.md has no install command"
grep -qxF "$command" docs/operations/install.md || failed "docs/operations/install.md has another command than: $command"
CARGO_INSTALL_ROOT="$root" sh -c "$command"
check tidings 35 demo
check tidings-sim 15 run single-crash
