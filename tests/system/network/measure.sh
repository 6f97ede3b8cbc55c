#!/usr/bin/env bash
# Tests that `tidings scenario` gets delay, loss and pauses right to within 20 %, and that the simulator runs its file.
# Twelve members in three zones each have a network namespace, a link with delay, and a firewall that drops at random.
#
#   tests/system/network/measure.sh TIDINGS TIDINGS_SIM [TIDINGS_OF_THE_OTHERS]
#
# The eleven members that do not measure may be of another release. Needs root and Linux. Takes a minute, prints a line
# for each case, and exits with 0 if all pass and with 1 otherwise.
set -euo pipefail
[ $# -ge 2 ] || { echo "usage: $0 TIDINGS TIDINGS_SIM [TIDINGS_OF_THE_OTHERS]" >&2; exit 2; }
BINARY="$(realpath "$1")" SIMULATOR="$(realpath "$2")" OTHERS="$(realpath "${3:-$1}")"
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

readonly NET="tdm$$" HOSTS=12 ZONES=(a b c)
# The delay of a host's link in each direction, by zone. A round trip crosses two links twice.
readonly DELAYS_MS=(2 6 14)
# About 350 of 6,000 probes are lost, so chance alone exceeds 20 % in one of several thousand runs.
readonly LOSS_PERCENT=3 MEASURE_S=30
readonly PAUSES=8 PAUSE_MS=400
work="$(mktemp -d)"
failed=0

# Every process in the namespaces was started here, and some have detached themselves.
clean_up() {
    local ns
    disown -a
    for ns in $(ip netns list | awk -v net="$NET-" 'index($1, net) == 1 { print $1 }'); do
        ip netns pids "$ns" | xargs -r kill -KILL 2>/dev/null || true
        ip netns delete "$ns" || true
    done
    rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 1' INT TERM HUP

. tests/system/harness/need.sh
need ip iproute2 nft nftables ping iputils-ping vde_switch vde-switch wirefilter vde-wirefilter
[ "$(id -u)" = 0 ] || { echo "only root can make network namespaces" >&2; exit 1; }

# Other programs on the machine must not add to the delay.
priority=(chrt -f 1)
"${priority[@]}" true 2>/dev/null || priority=(env)

in_host() { ip netns exec "$NET-$1" "${priority[@]}" "${@:2}"; }
address() { echo "10.77.0.$(($1 + 1))"; }
mac() { printf '02:00:00:00:00:%02x' "$1"; }

# make_host NUMBER: its link leads over a bridge of its own, a tap, wirefilter and a second tap to the common bridge.
make_host() {
    local host="$1" other
    ip netns add "$NET-$host"
    ip -n "$NET-sw" -batch - <<LINKS
link add name own$host up type bridge
link add port$host up master own$host type veth peer name eth0 address $(mac "$host") netns $NET-$host
tuntap add near$host mode tap
tuntap add far$host mode tap
link set near$host master own$host up
link set far$host master common up
LINKS
    {
        printf 'link set %s up\n' lo eth0
        echo "address add $(address "$host")/24 dev eth0"
        for other in $(seq 0 $((HOSTS - 1))); do
            echo "neighbour add $(address "$other") lladdr $(mac "$other") dev eth0 nud permanent"
        done
    } | ip -n "$NET-$host" -batch -
    in_host sw vde_switch --daemon --hub --tap "near$host" --sock "$work/hub$host" </dev/null >"$work/hub.log" 2>&1
    in_host sw setsid -f sh -c "sleep infinity | wirefilter -v $work/hub$host:tap://far$host -d ${DELAYS_MS[host % 3]}" \
        </dev/null >"$work/wirefilter$host.log" 2>&1
    in_host "$host" nft -f - <<RULES
table ip lossy {
    chain input {
        type filter hook input priority 0;
        iifname eth0 numgen random mod 100 < $LOSS_PERCENT drop
    }
}
RULES
}

# start_member NUMBER PROGRAM [OPTION ...]
start_member() {
    # Not with in_host: $! must be the process id of the member itself.
    ip netns exec "$NET-$1" "${priority[@]}" "$2" node --cluster measured --name "m$1" --zone "${ZONES[$1 % 3]}" \
        --key-file "$work/key" --bind "$(address "$1"):7900" --join "$(address 0):7900" --output jsonl "${@:3}" \
        </dev/null >"$work/m$1.jsonl" 2>"$work/m$1.err" &
}

verdict() {
    if "${@:2}"; then echo "ok   $1"; else echo "FAIL $1"; failed=1; fi
}

# compare WHAT WRITTEN TRUE UNIT
compare() {
    verdict "$1: $2 $4 in the scenario, $3 $4 in truth" \
        awk -v written="$2" -v true="$3" 'BEGIN { exit !(true > 0 && written >= 0.8 * true && written <= 1.2 * true) }'
}

# written EXPRESSION: evaluates Python, with the tables of the scenario as variables.
written() {
    python3 - "$work/scenario.toml" "$1" <<'PYTHON'
import sys, tomllib

def ms(span):
    return float(span[:-2]) if span.endswith("ms") else float(span[:-1]) * 1000

def percent(share):
    return float(share[:-1])

with open(sys.argv[1], "rb") as file:
    print(f"{eval(sys.argv[2], {'ms': ms, 'percent': percent, 'timeline': [], **tomllib.load(file)}):.4g}")
PYTHON
}

ip netns add "$NET-sw"
ip -n "$NET-sw" link add name common up type bridge
for host in $(seq 0 $((HOSTS - 1))); do make_host "$host"; done

(umask 077; "$BINARY" keygen >"$work/key")
start_member 0 "$BINARY" --http 127.0.0.1:8500
agent=$! agent_started=$SECONDS
for host in $(seq 1 $((HOSTS - 1))); do start_member "$host" "$OTHERS"; done
has_joined() { [ "$(grep -c '"event":"member_up"' "$work/m0.jsonl")" -ge "$HOSTS" ]; }
for _ in $(seq 300); do has_joined || sleep 0.1; done
has_joined || { echo "the members did not join:" >&2; cat "$work"/*.err "$work"/*.log >&2; exit 1; }

for _ in $(seq "$PAUSES"); do
    sleep 1.3
    "${priority[@]}" sh -c "kill -STOP $agent; sleep ${PAUSE_MS}e-3; kill -CONT $agent"
done
sleep 2

# Hosts 3, 4 and 5 are in the zones a, b and c.
pings=()
for zone in 0 1 2; do
    in_host 0 ping -q -i 0.1 -w "$MEASURE_S" "$(address $((zone + 3)))" >"$work/ping$zone" &
    pings+=($!)
done
reports() { cat "$work"/m*.jsonl | grep -c '"event":"member_unreachable"' || true; }
reports_before="$(reports)"
in_host 0 "$BINARY" scenario --for "${MEASURE_S}s" >"$work/scenario.toml"
agent_ran=$((SECONDS - agent_started))
wait "${pings[@]}"
cat "$work/scenario.toml"

verdict "it has $HOSTS members in 3 zones" [ "$(written 'topology["nodes"]') $(written 'len(topology["zones"])')" = "$HOSTS 3" ]
for zone in 0 1 2; do
    # The mean round trip of the simulator: see sim/tests/simulator/measured.rs.
    mean="ms(topology['rtt'][0][$zone]) * (1 + 1.133 * percent(topology['jitter']) / 100)"
    compare "round trip to zone ${ZONES[zone]}" "$(written "$mean")" "$(awk -F/ '/^rtt/ { print $5 }' "$work/ping$zone")" ms
done
compare "loss in each direction" "$(written 'percent(topology["link"]["loss"])')" "$LOSS_PERCENT" %
# Stalls whose lengths are far from that of the pauses come from the machine.
pauses="[step for step in timeline if $PAUSE_MS / 2 < ms(step['lasts']) < $PAUSE_MS * 2]"
per_s="sum(1000 / ms(step['every']) for step in $pauses)"
compare "pauses of the agent" "$(written "$per_s / $HOSTS * $agent_ran")" "$PAUSES" times
frozen_ms="sum(ms(step['lasts']) * 1000 / ms(step['every']) for step in $pauses)"
compare "their length" "$(written "$frozen_ms / ($per_s or 1)")" "$PAUSE_MS" ms
verdict "no member was reported as unreachable during the measurement" [ "$(reports)" = "$reports_before" ]
simulate() { "$SIMULATOR" run "$work/scenario.toml" >"$work/simulated" 2>&1 || { tail "$work/simulated"; false; }; }
verdict "the simulator runs the scenario" simulate
[ "$failed" = 0 ]
