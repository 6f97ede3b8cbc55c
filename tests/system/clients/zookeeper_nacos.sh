#!/usr/bin/env bash
# Uses agents with unmodified clients of ZooKeeper, Nacos and Dubbo, and compares an agent with a real ZooKeeper.
# Installs them first. Each test runs in a network namespace of its own.
#
#   tests/system/clients/zookeeper_nacos.sh [DIR [TEST ...]]
#
# DIR keeps the installed programs, by default a temporary directory. A test is a client of drive.py, `refusals`,
# `answers` or `kazoo-suite`. TIDINGS is the command under test, by default target/debug/tidings.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
export TIDINGS="${TIDINGS:-$here/../../../target/debug/tidings}"
[ -x "$TIDINGS" ] || { echo "no command at $TIDINGS; cargo build, or set TIDINGS" >&2; exit 2; }
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
trap 'exit 2' INT TERM
# shellcheck source=../harness/need.sh
. "$here/../harness/need.sh"
kept="$(realpath -m "${1:-$work/installed}")"
tests=("${@:2}")
[ $# -gt 1 ] || tests=(kazoo go curator node dubbo nacos-grpc nacos-http nacos-node refusals answers kazoo-suite)
mkdir -p "$kept"

need go golang-go javac default-jdk-headless ip iproute2 unshare util-linux
unshare --net --map-root-user true 2>/dev/null || lack "network namespaces are not allowed here"
[ -d /usr/share/gocode/src/github.com/samuel/go-zookeeper ] || need zk-for-go golang-github-samuel-go-zookeeper-dev
[ -e /usr/share/java/curator-x-discovery.jar ] || need curator libcurator-discovery-java recipes libcurator-recipes-java
[ -e /usr/share/java/zookeeper.jar ] || need zookeeper-server zookeeper
CLASSPATH="$kept"
for jar in curator-{client,framework,recipes,x-discovery} zookeeper{,-jute} guava slf4j-api jackson-{core,databind,annotations}; do
    CLASSPATH+=":/usr/share/java/$jar.jar"
done
export CLASSPATH NODE_PATH="$kept/node/node_modules" KEPT="$kept" PYTHONPATH="$here/..:$here/../conformance"
cd "$here/zookeeper_nacos"
[ "$kept/Client.class" -nt Client.java ] || javac -nowarn -d "$kept" Client.java
(cd go && GO111MODULE=off GOPATH=/usr/share/gocode CGO_ENABLED=0 go build -o "$kept/zookeeper-go")
if [ ! -d "$kept/nacos1" ]; then
    python3 -m venv "$kept/python"
    "$kept/python/bin/pip" -q install kazoo==2.11.0 nacos-sdk-python==3.2.0 apache-dubbo==3.0.0b1 pytest pyOpenSSL pyjks
    "$kept/python/bin/pip" -q install --no-deps --target "$kept/nacos1" nacos-sdk-python==1.0.0
fi
[ -d "$NODE_PATH" ] || npm install --silent --prefix "$kept/node" node-zookeeper-client@1.1.3 nacos@2.6.3

status=0
for test in "${tests[@]}"; do
    case "$test" in
    answers) script=(answers.py) ;;
    kazoo-suite) script=(kazoo_suite.py) ;;
    *) script=(drive.py "$test") ;;
    esac
    "$kept/python/bin/python" -B "${script[@]}" || { echo "FAILED: $test" >&2; status=1; }
done
exit $status
