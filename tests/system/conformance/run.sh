#!/usr/bin/env bash
# Gives the same requests to tidings and to a real Consul, etcd or Eureka, and compares the answers. Each table lists
# its intended differences; any other one fails, and so does a listed one that has vanished. The tables beside_consul
# and beside_etcd run a migration with both registries, and take six minutes.
#
#   tests/system/conformance/run.sh [NAME ...]     runs NAME_table.py; by default all tables
#
# TIDINGS names the command. Consul and etcd come from conda-forge with micromamba, unless PATH has the right versions.
# Eureka comes with Maven.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
target="$(realpath -m "${CARGO_TARGET_DIR:-$here/../../../target}")"
export TIDINGS="${TIDINGS:-$target/debug/tidings}"
[ -x "$TIDINGS" ] || { echo "no command at $TIDINGS; cargo build, or set TIDINGS" >&2; exit 2; }

work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
trap 'exit 2' INT TERM
# shellcheck source=../harness/need.sh
. "$here/../harness/need.sh"
need python3 python3 ip iproute2 unshare util-linux dig bind9-dnsutils openssl openssl
unshare --net --map-root-user true 2>/dev/null || lack "network namespaces are not allowed here"

# Other versions answer in other ways, so the lists of differences hold for these.
originals=(consul=1.7.3 etcd=3.4.16)
PATH="$target/conformance/bin:$PATH"
has_originals() {
    [[ "$(consul version)" == *v1.7.3* && "$(etcd --version)" == *3.4.16* ]] && command -v etcdctl
}
if ! has_originals >/dev/null 2>&1; then
    micromamba create --quiet --yes --prefix "$target/conformance" --channel conda-forge "${originals[@]}" ||
        lack "cannot install ${originals[*]} with micromamba: put them into PATH"
    hash -r
fi

tables=("${@/%/_table.py}")
[ $# -gt 0 ] || tables=("$here"/*_table.py)
[[ "${tables[*]}" != *eureka_table.py* ]] || need javac default-jdk-headless mvn maven
status=0
for table in "${tables[@]##*/}"; do
    echo "== $table"
    PYTHONPATH="$here/.." python3 -B "$here/$table" || status=1
done
exit $status
