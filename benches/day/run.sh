#!/usr/bin/env bash
# Plays a day of production against tidings and against Consul; docs/reference/performance.md has the method.
#
#   benches/day/run.sh [--write] [--only tidings|consul]
#
# Needs root, Linux and Python 3.15, and takes seven minutes after the build. The logs stay in target/day. These
# variables name programs that are built already:
#
#   DAY_TIDINGS   the tidings command
#   DAY_CALLER    the example day-caller
#   DAY_CONSUL    Consul; by default the one in PATH, or else that of conda-forge, which needs micromamba
set -euo pipefail
here="$(dirname "${BASH_SOURCE[0]}")"
target="$(realpath -m "${CARGO_TARGET_DIR:-$here/../../target}")"

# In memory, so that no system waits for a disk.
work="$(mktemp -d -p /dev/shm)"
trap 'rm -rf "$work"' EXIT
trap 'exit 2' INT TERM
export TIDINGS_REQUIRE_PEERS=1
# shellcheck source=../../tests/system/harness/need.sh
. "$here/../../tests/system/harness/need.sh"
[ "$(id -u)" = 0 ] || lack "only root can make network namespaces"
need python3 python3 ip iproute2 nft nftables >&2

build() {
    cargo build --locked --release --manifest-path "$here/../../Cargo.toml" "$@"
}
# Apart, so that the features of the example's dependencies do not get into the command.
[ -n "${DAY_TIDINGS:-}" ] || build -p tidings-agent --bin tidings
[ -n "${DAY_CALLER:-}" ] || build -p tidings-benches --example day-caller

consul="${DAY_CONSUL:-$(command -v consul || true)}"
if [ -z "$consul" ]; then
    consul="$target/day/conda/bin/consul"
    [ -x "$consul" ] || micromamba create --quiet --yes --prefix "$target/day/conda" --override-channels \
        --channel conda-forge consul >&2 || lack "cannot install Consul with micromamba: set DAY_CONSUL"
fi

PYTHONPATH="$(realpath "$here/../../tests/system")"
export PYTHONPATH
TMPDIR="$work" python3 -B "$here/main.py" "${DAY_TIDINGS:-$target/release/tidings}" \
    "${DAY_CALLER:-$target/release/examples/day-caller}" "$consul" "$target/day" "$@"
