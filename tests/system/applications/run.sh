#!/usr/bin/env bash
# Runs real applications for Java and Go as provider and consumer at two agents, and at the original registry where a
# package has it. Prints a table of the failed calls and of the time until a consumer knows of each event.
# docs/reference/applications.md describes the method.
#
#   tests/system/applications/run.sh [ROW ...]   runs these rows, by default all; a ROW may be a pattern such as 'go-*'
#       --list          lists the rows
#       --jobs N        plays N at a time; a row has one play with tidings, and one with its original
#       --only SIDE     plays only with `tidings` or with the `original`, and keeps the last result of the other side
#       --no-run        judges the last results
#       --write         puts the table of all last results into that page
#
# TIDINGS names the command. The programs, results and logs are kept in `applications` in the target directory.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
target="$(realpath -m "${CARGO_TARGET_DIR:-$here/../../../target}")"
TIDINGS="$(realpath -m "${TIDINGS:-$target/release/tidings}")"
export TIDINGS APPLICATIONS="$target/applications" PYTHONPATH="$here/.."

work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
trap 'exit 2' INT TERM
# shellcheck source=../harness/need.sh
. "$here/../harness/need.sh"
need python3 python3
if [[ " $* " != *" --list "* && " $* " != *" --no-run "* ]]; then
    [ -x "$TIDINGS" ] || { echo "no command at $TIDINGS; cargo build --release, or set TIDINGS" >&2; exit 2; }
    need ip iproute2 nft nftables unshare util-linux
    unshare --net true 2>/dev/null || lack "network namespaces are not allowed here"
fi

python3 -uB "$here/main.py" "$@"
