#!/usr/bin/env bash
# Tests a partial partition, and pauses, with real members: nine in three zones, in their own network namespace.
#
#   tests/system/network/partition.sh [BINARY]
#
# BINARY is the tidings command to test; without it, `cargo build` makes one. Needs root, Linux, ip (iproute2) and nft
# (nftables). Takes two minutes, prints a line for each case, and exits with 0 if all pass and with 1 otherwise.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

readonly NET="tdp$$" ZONES="a b c" EACH=3 APART_S=60
WORK="$(mktemp -d)"
readonly WORK
members=()
failed=0

clean_up() {
    local pid
    for pid in "${members[@]}"; do kill -KILL "$pid" 2>/dev/null || true; done
    wait 2>/dev/null || true
    ip netns delete "$NET" 2>/dev/null || true
    rm -rf "$WORK"
}
trap clean_up EXIT
trap 'exit 1' INT TERM HUP

# need.sh expects its directory in $work.
work="$WORK"
. tests/system/harness/need.sh
need ip iproute2 nft nftables
[ "$(id -u)" = 0 ] || { echo "only root can make network namespaces" >&2; exit 1; }

BINARY="${1:-}"
if [ -z "$BINARY" ]; then
    cargo build --quiet --bin tidings
    BINARY="${CARGO_TARGET_DIR:-target}/debug/tidings"
fi
BINARY="$(realpath "$BINARY")"

within() { ip netns exec "$NET" "$@"; }

# told EVENT: how often the members have printed this event, all together.
told() { cat "$WORK"/*.jsonl | grep -c "\"event\":\"$1\"" || true; }

verdict() {
    if [ "$1" = 0 ]; then echo "ok   $2"; else echo "FAIL $2"; failed=1; fi
}

ip netns add "$NET"
within ip link set lo up
number=0
for zone in $ZONES; do
    number=$((number + 1))
    for host in $(seq "$EACH"); do
        service=shared
        if [ "$zone$host" = b2 ]; then service=single; fi
        # Not with `within`: $! must be the process id of the member itself.
        ip netns exec "$NET" "$BINARY" node --cluster parted --name "$zone$host" --zone "$zone" --bind "127.0.$number.$host:7900" \
            --service "name=$service,addr=127.0.$number.$host:80" \
            --join 127.0.3.1:7900,127.0.1.1:7900 --output jsonl >"$WORK/$zone$host.jsonl" 2>"$WORK/$zone$host.err" </dev/null &
        members+=($!)
    done
done
total=$((number * EACH))
for _ in $(seq 100); do
    [ "$(told member_up)" -ge $((total * (total - 1))) ] && break
    sleep 0.1
done
[ "$(told member_up)" -ge $((total * (total - 1))) ] || { echo "the members did not join:" >&2; cat "$WORK"/*.err >&2; exit 1; }
sleep 5

within nft -f - <<'RULES'
table ip apart {
    chain cut {
        type filter hook input priority 0;
        ip saddr 127.0.1.0/24 ip daddr 127.0.2.0/24 counter drop
        ip saddr 127.0.2.0/24 ip daddr 127.0.1.0/24 counter drop
    }
}
RULES
sleep "$APART_S"
dropped="$(within nft list table ip apart | grep -c 'packets [1-9]' || true)"
suspected="$(told member_suspect)" out="$(told member_unreachable)"
within nft delete table ip apart
verdict "$([ "$dropped" = 2 ] && [ "$suspected" -gt 0 ]; echo $?)" "zones a and b lost each other ($suspected suspicions)"
verdict "$([ "$out" = 0 ]; echo $?)" "no member was reported as unreachable for it ($out times)"
sleep 5

# pause NAME PID SECONDS: stops a member for two seconds. All that reported it must have it back after SECONDS.
pause() {
    local before gone back
    before="$(told member_reachable)" gone="$(told member_unreachable)"
    kill -STOP "$2"
    sleep 2
    kill -CONT "$2"
    sleep "$3"
    gone=$(($(told member_unreachable) - gone)) back=$(($(told member_reachable) - before))
    verdict "$([ "$back" -ge "$gone" ]; echo $?)" "$1: out of $gone views, and back in $back after $3 s"
    sleep 5
}
pause "pause of the only instance" "${members[4]}" 2
pause "its second pause" "${members[4]}" 2
pause "pause of one of several instances" "${members[5]}" 2
# After a relapse, a member that no service depends on returns when it has been answered steadily.
pause "its second pause" "${members[5]}" 5
exit "$failed"
