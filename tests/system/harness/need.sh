# Installs the programs that a test needs. For scripts in tests/system: `. "$here/../harness/need.sh"`. Expects a
# temporary directory in $work.

# lack REASON: ends the script because the test cannot run. That is a skipped test, or a failure with
# TIDINGS_REQUIRE_PEERS=1.
lack() {
    if [ "${TIDINGS_REQUIRE_PEERS:-}" = 1 ]; then
        echo "FAILED: $1" >&2
        exit 1
    fi
    echo "SKIPPED, NOTHING WAS TESTED: $1 (TIDINGS_REQUIRE_PEERS=1 makes this a failure)" >&2
    exit 0
}

# obtain PROGRAM PACKAGE ...: installs the packages of missing programs with apt. If that fails, $why has the reason.
obtain() {
    missing=
    while [ $# -gt 0 ]; do
        command -v "$1" >/dev/null || missing="$missing $2"
        shift 2
    done
    [ -n "$missing" ] || return 0
    [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || { why="cannot install$missing: that needs root and apt-get"; return 1; }
    echo "installing$missing"
    # This policy keeps a new package from starting its own server, which could take a port of the tests.
    started_by_nobody=
    if [ ! -e /usr/sbin/policy-rc.d ]; then
        printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
        chmod 755 /usr/sbin/policy-rc.d
        started_by_nobody=1
    fi
    did=0
    # The package lists of a new machine are empty or old.
    # shellcheck disable=SC2086
    { apt-get -qq update || true; DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends \
        -o Dpkg::Options::=--force-confold $missing; } >"$work/apt.log" 2>&1 </dev/null || did=1
    [ -z "$started_by_nobody" ] || rm -f /usr/sbin/policy-rc.d
    why="cannot install$missing: $(tail -1 "$work/apt.log")"
    return $did
}

# need PROGRAM PACKAGE ...: like obtain, but ends the script if a program cannot be installed.
need() {
    obtain "$@" || lack "$why"
}
