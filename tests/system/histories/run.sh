#!/bin/sh
# Shows with real agents that an acknowledged write stays true. Needs root. README.md describes the test.
#
#   run.sh random [--seed FIRST] [--count N] [--jobs N]   random histories; --help has more options
#   run.sh cases [--list] [--jobs N] [NAME ...]           the minimal cases, by default all
#   run.sh worlds [--seed FIRST] [--count N] [--jobs N]   random worlds of machines, in which lookups must be right
#   run.sh worlds --networks ...                          the same, with networks that differ and change
#
# TIDINGS is the agent, by default from a release build. PYTHON may name a Python that has kazoo already.
# TIDINGS_EMBEDDED is the library's example languages-service, for the worlds.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT INT TERM
# shellcheck source=../harness/need.sh
. "$here/../harness/need.sh"
[ "$(id -u)" = 0 ] || lack "network namespaces need root"
need ip iproute2 nft nftables cc gcc
main="$here/main.py"
if [ "${1:-}" = worlds ]; then
    shift
    need dnsmasq dnsmasq-base
    main="$here/worlds/main.py"
    PYTHON="${PYTHON:-python3}"
    if [ -z "${TIDINGS_EMBEDDED:-}" ]; then
        cargo build --locked --quiet --manifest-path "$here/../../../Cargo.toml" --example languages-service
        export TIDINGS_EMBEDDED="${CARGO_TARGET_DIR:-$here/../../../target}/debug/examples/languages-service"
    fi
fi
if [ -z "${PYTHON:-}" ]; then
    PYTHON="$work/python/bin/python"
    { python3 -m venv "$work/python" && "$PYTHON" -m pip -q install kazoo==2.11.0; } || lack "cannot install kazoo"
fi
if [ -z "${TIDINGS:-}" ]; then
    cargo build --locked --quiet --release --manifest-path "$here/../../../Cargo.toml" -p tidings-agent --bin tidings
    export TIDINGS="${CARGO_TARGET_DIR:-$here/../../../target}/release/tidings"
fi

TMPDIR="$work" PYTHONPATH="$here/.." "$PYTHON" -B "$main" "$@"
