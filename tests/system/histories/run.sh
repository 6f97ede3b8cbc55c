#!/bin/sh
# Shows with real agents that an acknowledged write stays true. Needs root. README.md describes the test.
#
#   run.sh random [--seed FIRST] [--count N] [--jobs N]   random histories; --help has more options
#   run.sh cases [--list] [--jobs N] [NAME ...]           the minimal cases, by default all
#
# TIDINGS is the agent, by default from a release build. PYTHON may name a Python that has kazoo already.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT INT TERM
# shellcheck source=../harness/need.sh
. "$here/../harness/need.sh"
[ "$(id -u)" = 0 ] || lack "network namespaces need root"
need ip iproute2 nft nftables cc gcc
if [ -z "${PYTHON:-}" ]; then
    PYTHON="$work/python/bin/python"
    { python3 -m venv "$work/python" && "$PYTHON" -m pip -q install kazoo==2.11.0; } || lack "cannot install kazoo"
fi
if [ -z "${TIDINGS:-}" ]; then
    cargo build --locked --quiet --release --manifest-path "$here/../../../Cargo.toml" -p tidings-agent --bin tidings
    export TIDINGS="${CARGO_TARGET_DIR:-$here/../../../target}/release/tidings"
fi

TMPDIR="$work" PYTHONPATH="$here/.." "$PYTHON" -B "$here/main.py" "$@"
