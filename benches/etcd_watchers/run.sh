#!/bin/sh
# Compares 1,000 watchers at an agent and at a single etcd from Debian, three times in turn. The changes for tidings are
# written at another agent. Usage: benches/etcd_watchers/run.sh [TIDINGS], by default target/release/tidings.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
tidings=${1:-$here/../../target/release/tidings}
work=$(mktemp -d)
servers=
trap 'kill $servers 2>/dev/null || true; rm -rf "$work"' EXIT INT TERM
. "$here/../../tests/system/harness/need.sh"
need go golang-go etcd etcd-server
[ -d /usr/share/gocode/src/go.etcd.io/etcd/clientv3 ] || need etcd-client-for-go golang-etcd-server-dev
(cd "$here" && GO111MODULE=off GOPATH=/usr/share/gocode CGO_ENABLED=0 go build -o "$work/watchers")
ulimit -n 8192

# measure NAME WRITE_ADDRESS: watches at the server that was started last, and then stops all.
measure() {
    sleep 2
    printf '%s: ' "$1"
    "$work/watchers" "$2" 127.0.0.1:18902 $!
    kill $servers
    wait
    servers=
}

for round in 1 2 3; do
    for n in 1 2; do
        "$tidings" node --name "n$n" --cluster watchers --bind "127.0.0.1:1891$n" --join 127.0.0.1:18911 \
            --http "127.0.0.1:1890$n" --etcd --data-dir "$work/$round-$n" >"$work/log" 2>&1 </dev/null &
        servers="$servers $!"
    done
    measure tidings 127.0.0.1:18901
    etcd --data-dir "$work/$round" --listen-peer-urls http://127.0.0.1:18911 \
        --listen-client-urls http://127.0.0.1:18902 --advertise-client-urls http://127.0.0.1:18902 >"$work/log" 2>&1 &
    servers=$!
    measure etcd 127.0.0.1:18902
done
