#!/usr/bin/env bash
# Compares contrib/kubernetes/ with the published schemas of Kubernetes, and runs its pods without Kubernetes: see
# tests/system/kubernetes/kubernetes.py.
#
# Usage: tests/system/kubernetes/kubernetes.sh; TIDINGS is the command under test, by default target/debug/tidings. Needs root. Missing
# programs are installed with apt and pip. If that fails the test is skipped, or fails with TIDINGS_REQUIRE_PEERS=1.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
tidings=${TIDINGS:-$here/../../../target/debug/tidings}
[ -x "$tidings" ] || { echo "no command at $tidings; cargo build, or set TIDINGS" >&2; exit 2; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT INT TERM
. "$here/../harness/need.sh"
need ip iproute2 unshare util-linux dig bind9-dnsutils curl curl python3 python3
python3 -m venv "$work/python" >/dev/null 2>&1 || { need ensurepip python3-venv && python3 -m venv "$work/python"; }
"$work/python/bin/pip" -q install kubernetes-validate==1.37.0 PyYAML==6.0.5 >"$work/pip.log" 2>&1 \
    || lack "kubernetes-validate cannot be installed: $(tail -1 "$work/pip.log")"
unshare --net true 2>/dev/null || lack "network namespaces are not allowed here"
# The pods run as another user, who needs access to the program and to the directories of the pods.
chmod 755 "$work"
install -m 755 "$tidings" "$work/tidings"
timeout 300 unshare --net --mount --pid --fork --kill-child --mount-proc \
    "$work/python/bin/python" "$here/kubernetes.py" "$work" "$here"/../../../contrib/kubernetes/*.yaml
