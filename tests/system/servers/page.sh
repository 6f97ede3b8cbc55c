#!/bin/sh
# Tests the page at /ui in a headless Chromium, with clusters of real agents, and with a test server that has a
# thousand members. Usage: tests/system/servers/page.sh [DIR]; DIR keeps the installed programs and gets the screenshots, by
# default a temporary directory. TIDINGS is the command under test, by default target/debug/tidings. Chromium is
# installed with apt, playwright-core and axe-core with npm. If that fails the test is skipped, or fails with
# TIDINGS_REQUIRE_PEERS=1. DRIVER names a script to run in place of page/drive.mjs, beside the other files of page/.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
tidings=${TIDINGS:-$here/../../../target/debug/tidings}
[ -x "$tidings" ] || { echo "no command at $tidings; cargo build, or set TIDINGS" >&2; exit 2; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT INT TERM
kept=${1:-$work}
mkdir -p "$kept"
kept=$(cd "$kept" && pwd)

. "$here/../harness/need.sh"

need node nodejs npm npm chromium chromium ip iproute2 nft nftables
[ -d "$kept/node_modules/playwright-core" ] && [ -d "$kept/node_modules/axe-core" ] ||
    npm install --prefix "$kept" --silent --no-audit --no-fund --ignore-scripts \
        playwright-core@1.56.1 axe-core@4.11.0 >"$work/npm.log" 2>&1 ||
    lack "playwright-core and axe-core cannot be installed: $(tail -1 "$work/npm.log")"

cp "$here/page/"*.mjs "$kept/"
[ -z "${DRIVER:-}" ] || cp "$DRIVER" "$kept/drive.mjs"
# The test drops packets, so it gets a network namespace of its own.
[ "$(id -u)" = 0 ] && namespaces=-n || namespaces=-rn
PAGE="$here/../../../src/api/ui" TIDINGS="$tidings" WORK="$work" SHOTS="${SHOTS:-$kept}" \
    CHROMIUM="$(command -v chromium)" \
    unshare "$namespaces" sh -ec 'ip link set lo up; exec timeout 600 node "$0"' "$kept/drive.mjs"
