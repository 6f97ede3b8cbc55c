#!/usr/bin/env bash
# Follows the guide for Kubernetes (kubernetes_guide.py) and tests the import (kubernetes_api.py), each with a real API
# server and its controllers.
#
# Usage: tests/system/kubernetes/kubernetes_api.sh [COMMAND]; the command under test is by default TIDINGS, or
# target/debug/tidings. Needs root. Kubernetes, etcd and CoreDNS come from conda-forge with micromamba, unless PATH has
# them. If that fails the test is skipped, or fails with TIDINGS_REQUIRE_PEERS=1.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
target="$(realpath -m "${CARGO_TARGET_DIR:-$here/../../../target}")"
tidings="${1:-${TIDINGS:-$target/debug/tidings}}"
[ -x "$tidings" ] || { echo "no command at $tidings; cargo build, or set TIDINGS" >&2; exit 2; }

work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
trap 'exit 2' INT TERM
# shellcheck source=../harness/need.sh
. "$here/../harness/need.sh"
need python3 python3 ip iproute2 nft nftables unshare util-linux openssl openssl dig bind9-dnsutils
unshare --net true 2>/dev/null || lack "network namespaces are not allowed here"

packages=(kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 coredns=1.8.4)
PATH="$target/kubernetes/bin:$PATH"
if ! hash kube-apiserver kube-controller-manager kubectl etcd coredns 2>/dev/null; then
    micromamba create --quiet --yes --prefix "$target/kubernetes" --override-channels --channel conda-forge \
        "${packages[@]}" || lack "cannot install ${packages[*]} with micromamba: put them into PATH"
    hash -r
fi

PYTHONPATH="$here/.." timeout 900 python3 -B "$here/kubernetes_guide.py" "$tidings"
PYTHONPATH="$here/.." timeout 900 python3 -B "$here/kubernetes_api.py" "$tidings"
