#!/usr/bin/env bash
# Runs the same experiments with real processes on loopback and in the simulator, and prints their medians side by side
# in Markdown. Exits with 0 if every ratio is between 0.7 and 1.4, and with 1 otherwise.
#
#     benches/real-against-simulated.sh [MEMBERS ...]
#
# Takes a quarter of an hour for 20 and 50 members, because each crashed member must first disappear from every view.
#
#   PROFILE   the cargo profile of the simulator and of the benchmark (default bench)
#   TRIALS    how often each experiment is repeated with real members (default 20)
#   CRASHES   how often a real member crashes (default 10)
#   SEEDS     how many clusters are simulated (default 20)
#   AHEAD     yes (default): real members get a higher priority than all other processes (`chrt -f 1`), if that is
#             allowed. Then a running member is not interrupted, as in the simulator. no: normal priority
#   KEEP      a directory in which all results are kept as JSON
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

profile="${PROFILE:-bench}"
trials="${TRIALS:-20}"
seeds="${SEEDS:-20}"
if [ $# -eq 0 ]; then
    set -- 20 50
fi
if [ -n "${KEEP:-}" ]; then
    mkdir -p "$KEEP"
    work="$(cd "$KEEP" && pwd)"
else
    work="$(mktemp -d)"
    trap 'rm -rf "$work"' EXIT
fi
ahead=()
if [ "${AHEAD:-yes}" = yes ]; then
    if chrt -f 1 true 2>/dev/null; then
        ahead=(chrt -f 1)
    else
        echo "not allowed to run ahead: what else runs on this machine counts as well" >&2
    fi
fi

cargo build --locked --quiet --profile "$profile" -p tidings-sim
[ -n "${TIDINGS:-}" ] || cargo build --locked --quiet --release -p tidings-agent
cargo bench --locked --quiet --profile "$profile" -p tidings-benches --bench cluster --no-run

measure() {
    "${ahead[@]}" cargo bench --locked --quiet --profile "$profile" -p tidings-benches --bench cluster -- "$@" >&2
}

simulate() {
    cargo run --locked --quiet --profile "$profile" -p tidings-sim -- "$@"
}

# The programs report missed targets themselves. Here only the measured values count.
real=() simulated=()
for members in "$@"; do
    file="$work/real-$members.json"
    measure join change leave --nodes "$members" --trials "$trials" --json "$file" || echo "not all held" >&2
    real+=("$file")
    file="$work/real-crash-$members.json"
    measure crash --nodes "$members" --trials "${CRASHES:-10}" --json "$file" || echo "not all held" >&2
    real+=("$file")
    for experiment in join change crash leave; do
        file="$work/simulated-$experiment-$members.json"
        simulate experiment "$experiment" --nodes "$members" --network loopback --seeds "$seeds" --json "$file" >&2 ||
            echo "not all held" >&2
        simulated+=("$file")
    done
done
simulate compare --real "${real[@]}" --simulated "${simulated[@]}"
