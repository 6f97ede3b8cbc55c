#!/usr/bin/env bash
# Compares the CPU time of a call by name with that of a plain call, for each client in Python and Node.js.
# Give it optimised packages.
#
#   benches/bindings/calls.sh WHEEL TARBALL
set -euo pipefail
wheel="$(realpath -e "$1")" tarball="$(realpath -e "$2")"
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"

python3 -m venv python
grep -E '^(aiohttp|httpx|httpx2|requests)==' "$here/../../bindings/python/requirements.txt" >clients.txt
python/bin/pip install --quiet "$wheel" --requirement clients.txt
npm install --silent --no-audit --no-fund --prefix . "$tarball" axios@1.23.0

python/bin/python "$here/calls.py"
node "$here/calls.mjs"
