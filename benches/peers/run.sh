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
if [ ! -x target/release/tidings-0.1.2 ]; then
    git -C ../.. archive --prefix=release/ d5a7355 | tar -xm -C "$work"
    cargo build --release --target-dir target --manifest-path "$work/release/benches/peers/Cargo.toml" --bin tidings
    mv target/release/tidings target/release/tidings-0.1.2
fi
if [ "${1:-}" = --only-tidings ]; then
    cargo build --release --target-dir target --bin tidings
else
    need serf serf etcd etcd-server /usr/share/zookeeper/bin/zkServer.sh zookeeper
    cargo build --release --target-dir target
fi
python3 -B measure.py "$work" "$@"
python3 -B report.py
