#!/usr/bin/env bash
# Compares 1,000 watchers at an agent and at a single ZooKeeper from Debian, three times in turn. The changes for tidings
# are written at another agent. Both keep their data in memory, so no disk is measured.
# Usage: benches/zookeeper_watchers/run.sh [TIDINGS], by default target/release/tidings.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
work="$(mktemp -d -p /dev/shm)"
watchers="$(mktemp)"
servers=()
trap 'kill "${servers[@]}" 2>/dev/null || true; rm -rf "$work" "$watchers"' EXIT
if [ -z "${IS_ISOLATED:-}" ]; then
    # shellcheck source=../../tests/system/harness/need.sh
    . "$here/../../tests/system/harness/need.sh"
    need go golang-go ip iproute2
    [ -e /usr/share/java/zookeeper.jar ] || need zookeeper-server zookeeper
    [ -d /usr/share/gocode/src/github.com/samuel/go-zookeeper ] || need zk-for-go golang-github-samuel-go-zookeeper-dev
    IS_ISOLATED=1 unshare --net --map-root-user "$0" "$@"
    exit
fi
ip link set lo up
ulimit -n 8192
(cd "$here" && GO111MODULE=off GOPATH=/usr/share/gocode CGO_ENABLED=0 go build -o "$watchers")

# measure NAME WRITE_ADDRESS: watches at the server that was started last, and then stops all.
measure() {
    sleep 3
    printf '%s: ' "$1"
    "$watchers" "$2" 127.0.0.2:2181 "${servers[-1]}"
    kill "${servers[@]}"
    wait
    servers=()
}

for round in 1 2 3; do
    for n in 1 2; do
        "${1:-$here/../../target/release/tidings}" node --name "n$n" --cluster watchers --bind "127.0.0.$n:7900" \
            --join 127.0.0.1:7900 --http "127.0.0.$n" --zookeeper "127.0.0.$n" --data-dir "$work/$round-$n" \
            >"$work/log" 2>&1 </dev/null &
        servers+=($!)
    done
    measure tidings 127.0.0.1:2181
    printf 'dataDir=%s\nclientPort=2181\ntickTime=2000\nmaxClientCnxns=0\n' "$work/$round" >"$work/zoo.cfg"
    java -cp /usr/share/java/zookeeper.jar -Dzookeeper.admin.enableServer=false \
        org.apache.zookeeper.server.ZooKeeperServerMain "$work/zoo.cfg" >"$work/log" 2>&1 &
    servers=($!)
    measure ZooKeeper 127.0.0.2:2181
done
