#!/bin/sh
# Installs the other systems, builds the members, measures, and writes the results. Needs root. See README.md.
set -eu
cd "$(dirname "$0")"
# In memory, so that etcd and ZooKeeper do not wait for a disk.
work=$(mktemp -d -p /dev/shm)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' INT TERM
TIDINGS_REQUIRE_PEERS=1
. ../../tests/system/harness/need.sh
need python3 python3 ip iproute2 nft nftables protoc protobuf-compiler
# etcd-client imports this file, and protoc comes without it.
need /usr/include/google/protobuf/descriptor.proto libprotobuf-dev
need serf serf etcd etcd-server /usr/share/zookeeper/bin/zkServer.sh zookeeper
cargo build --release --target-dir target
python3 -B measure.py "$work" "$@"
python3 -B report.py
