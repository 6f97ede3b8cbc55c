#!/bin/sh
# Tests nginx, Caddy and HAProxy with configuration files that `tidings template` makes from the templates in contrib/.
# A proxy is reloaded only when its file changes, no call fails when a backend is drained, and a killed backend
# disappears from the file. No registration makes a proxy refuse its file.
# Also tests the hosts file, with the system's resolver and with dnsmasq.
#
# Usage: tests/system/servers/template.sh [nginx|caddy|haproxy|hosts] ...; the default is all of them. TIDINGS is the command
# under test, by default target/debug/tidings. Missing programs are installed with apt. If that fails their test is
# skipped, or fails with TIDINGS_REQUIRE_PEERS=1.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
tidings=${TIDINGS:-$here/../../../target/debug/tidings}
[ -x "$tidings" ] || { echo "no command at $tidings; cargo build, or set TIDINGS" >&2; exit 2; }
tidings=$(cd "$(dirname "$tidings")" && pwd)/$(basename "$tidings")
work=$(mktemp -d)
# The workers of nginx run as another user, who must be able to read this directory.
chmod 755 "$work"
trap 'rm -rf "$work"' EXIT INT TERM
. "$here/../harness/need.sh"
export PYTHONDONTWRITEBYTECODE=1

need python3 python3
for server in ${*:-nginx caddy haproxy hosts}; do
    echo "== $server"
    drivers="drive.py odd.py" inside=
    programs="$server $server"
    if [ "$server" = hosts ]; then
        programs="dnsmasq dnsmasq-base dig bind9-dnsutils unshare util-linux"
        drivers=hosts.py inside="unshare --mount"
    fi
    # shellcheck disable=SC2086
    if ! obtain $programs; then
        [ "${TIDINGS_REQUIRE_PEERS:-}" != 1 ] || lack "$why"
        echo "SKIPPED, NOTHING WAS TESTED WITH IT: $why" >&2
        continue
    fi
    for driver in $drivers; do
        # shellcheck disable=SC2086
        timeout 180 $inside python3 "$here/template/$driver" "$server" "$tidings" "$here/../../../contrib/templates" "$work"
    done
done
