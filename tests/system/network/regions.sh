#!/bin/sh
# Two regions of real agents in network namespaces, under calls through the library, DNS and xDS. Takes about two
# minutes, and needs root. Usage: tests/system/network/regions.sh [DIR]; DIR keeps the gRPC client. TIDINGS and
# TIDINGS_CALLER are the agent and the example day-caller, by default from a debug build.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT INT TERM
# shellcheck source=../harness/need.sh
. "$here/../harness/need.sh"
kept=${1:-$work}
[ "$(id -u)" = 0 ] || lack "network namespaces need root"
need ip iproute2 nft nftables openssl openssl curl curl
[ -d "$kept/python" ] || { python3 -m venv "$kept/python" && "$kept/python/bin/pip" -q install grpcio==1.86.1; }
debug="${CARGO_TARGET_DIR:-$here/../../../target}/debug"
build() { cargo build --locked --quiet --manifest-path "$here/../../../Cargo.toml" "$@"; }
[ -n "${TIDINGS:-}" ] || build -p tidings-agent --bin tidings
[ -n "${TIDINGS_CALLER:-}" ] || build -p tidings-benches --example day-caller

PYTHONPATH="$here/.." "$kept/python/bin/python" -B "$here/regions/drive.py" "${TIDINGS:-$debug/tidings}" \
    "${TIDINGS_CALLER:-$debug/examples/day-caller}"
