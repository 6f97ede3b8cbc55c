#!/usr/bin/env bash
# Times a pick in Python and in Node.js, beside a request of their clients for Consul at an agent with three instances.
#
#   benches/bindings/picks.sh TIDINGS WHEEL TARBALL
set -euo pipefail
tidings="$(realpath -e "$1")" wheel="$(realpath -e "$2")" tarball="$(realpath -e "$3")"
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
work="$(mktemp -d)"
trap 'kill "${agent:-}" 2>/dev/null; rm -rf "$work"' EXIT
cd "$work"

python3 -m venv python
python/bin/pip install --quiet "$wheel" py-consul==1.8.0
npm install --silent --no-audit --no-fund --prefix . "$tarball" consul@2.0.1
du -h "$wheel" "$tarball"

export HTTP_PORT=18500 TIDINGS_CLUSTER=picks
"$tidings" node --name agent --bind 127.0.0.1:17900 --http "127.0.0.1:$HTTP_PORT" \
    --default-check=false --service=name=web,addr=127.0.0.1:{1,2,3} >/dev/null &
agent=$!
export TIDINGS_JOIN=127.0.0.1:17900
python/bin/python "$here/picks.py"
NODE_PATH="$work/node_modules" node "$here/picks.cjs"
