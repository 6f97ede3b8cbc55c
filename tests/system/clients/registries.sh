#!/bin/sh
# Uses a cluster of agents with unmodified clients of etcd, Eureka and xDS, and installs them first.
# Usage: tests/system/clients/registries.sh [DIR [TEST ...]]; DIR keeps the installed programs, by default a temporary
# directory. TIDINGS is the command under test, by default target/debug/tidings. If ENVOY names an Envoy program, that
# is tested too.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
export TIDINGS="${TIDINGS:-$here/../../../target/debug/tidings}"
[ -x "$TIDINGS" ] || { echo "no command at $TIDINGS; cargo build, or set TIDINGS" >&2; exit 2; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT INT TERM
. "$here/../harness/need.sh"
kept=${1:-$work/installed}
[ $# -eq 0 ] || shift
mkdir -p "$kept"
kept=$(cd "$kept" && pwd)

need go golang-go protoc protobuf-compiler dig bind9-dnsutils openssl openssl
[ -d /usr/share/gocode/src/go.etcd.io/etcd/clientv3 ] || need etcd-client-for-go golang-etcd-server-dev
(cd "$here/registries/go" && GO111MODULE=off GOPATH=/usr/share/gocode CGO_ENABLED=0 go build -o "$kept/etcd-go")
CARGO_TARGET_DIR="$kept/rust" cargo build --quiet --manifest-path "$here/registries/rust/Cargo.toml"
[ -d "$kept/python" ] || { python3 -m venv "$kept/python" &&
    "$kept/python/bin/pip" -q install grpcio==1.86.1 aetcd==1.0.0 py-eureka-client==0.13.3; }
[ -d "$kept/node/node_modules" ] || npm install --silent --prefix "$kept/node" @grpc/grpc-js@1 @grpc/grpc-js-xds@1

NODE_PATH="$kept/node/node_modules" "$kept/python/bin/python" -B "$here/registries/drive.py" "$kept" "$work" "$@"
