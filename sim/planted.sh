#!/usr/bin/env bash
# Tests the checks of the simulator. Adds bugs to a copy of the core, one at a time (the patches in sim/planted),
# and runs the simulator on each: a check must notice every bug. Exits with 0 if all were noticed, and with 1 otherwise.
#
#     sim/planted.sh [PATCH ...]
#
# Each bug takes a build and at most SEEDS random trials (default 1000, because some bugs show in only one seed of
# a hundred). It is noticed at the first seed that fails, if that seed holds without the bug.
# A patch named agents-* is tried with the command `agents`, one named rules-* with the experiment `rule-faults`, one
# named messages-* with the experiment `messaging`, one named views-* with `fuzz --only overlapping`, one named
# baseline-* with `baseline` for a few scenarios, and the others with `fuzz`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

seeds="${SEEDS:-1000}"
batch=10
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
# Not the build directory of the repository: cargo would confuse the objects of the copy with its own.
export CARGO_TARGET_DIR="${PLANTED_TARGET_DIR:-$work/target}"
mkdir "$work/tree"
git ls-files -z -- . ':!sim/planted' | xargs -0 cp --parents -t "$work/tree"

build() {
    (cd "$work/tree" && cargo build --locked --quiet --profile sim -p tidings-sim)
}

# Tries the seeds in batches, so that a bug that fails early takes little time. Prints the first line of the failure.
# Fails if the simulator without the bug fails that batch too.
first_failure() {
    local from last said words trial=(fuzz --dir "$work")
    if [[ "$1" == agents* ]]; then
        trial=(agents)
    elif [[ "$1" == rules* ]]; then
        trial=(experiment rule-faults)
    elif [[ "$1" == messages* ]]; then
        trial=(experiment messaging)
    elif [[ "$1" == views* ]]; then
        trial+=(--only overlapping)
    fi
    for ((from = 1; from <= seeds; from += batch)); do
        last=$((from + batch - 1))
        words=("${trial[@]}" --from "$from" --seeds "$batch")
        if [[ "$1" == baseline* ]]; then
            # Its seeds are fixed, so there is one batch.
            ((from == 1)) || return 0
            words=(baseline repeated-crashes steady-changes)
        fi
        if ! said="$("$CARGO_TARGET_DIR/sim/tidings-sim" "${words[@]}" 2>/dev/null)"; then
            if ! "$work/without-bugs" "${words[@]}" >/dev/null; then
                echo "  this fails without any bug too: tidings-sim ${words[*]}" >&2
                return 1
            fi
            grep -m 1 -o 'FAILED.*' <<<"$said" || echo "FAILED within seeds $from to $last"
            return
        fi
    done
}

if [ $# -eq 0 ]; then
    set -- sim/planted/*.patch
fi
build
cp "$CARGO_TARGET_DIR/sim/tidings-sim" "$work/without-bugs"
missed=0
for patch in "$@"; do
    echo "$(basename "$patch" .patch): $(head -n 1 "$patch")"
    git -C "$work/tree" apply "$PWD/$patch"
    caught=
    problem="DOES NOT COMPILE"
    if build; then
        caught="$(first_failure "$(basename "$patch")")"
        problem="NOT CAUGHT by $seeds seeds"
    fi
    git -C "$work/tree" apply --reverse "$PWD/$patch"
    if [ -n "$caught" ]; then
        echo "  caught: ${caught#FAILED }"
    else
        echo "  $problem"
        missed=$((missed + 1))
    fi
done
exit $((missed > 0))
