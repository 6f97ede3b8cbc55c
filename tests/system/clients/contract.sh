#!/bin/sh
# Sends an agent valid and invalid requests, made from its OpenAPI document by schemathesis (PyPI). No response may have
# the status 500, but for an unknown region, or be one that the document does not describe.
# Usage: tests/system/clients/contract.sh [DIR]; DIR keeps the installed programs.
#
# Left out are the requests that stop the agent, and the endless stream of events. It is not checked either that every
# valid body is accepted, because the document has some rules only in words: the syntax of a filter, for example. A
# response may take as long as its request asks the agent to wait, which is a minute at most.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
tidings=${TIDINGS:-$here/../../../target/debug/tidings}
[ -x "$tidings" ] || { echo "no command at $tidings; cargo build, or set TIDINGS" >&2; exit 2; }
work=$(mktemp -d)
kept=${1:-$work/installed}
mkdir -p "$kept"
kept=$(cd "$kept" && pwd)
[ -d "$kept/schemathesis" ] || { python3 -m venv "$kept/schemathesis" && "$kept/schemathesis/bin/pip" -q install schemathesis==4.32.5; }
# The requests make the agent join and check invented addresses, so it runs in a network of its own.
if [ -z "${IS_ISOLATED:-}" ]; then
    trap 'rm -rf "$work"' EXIT INT TERM
    . "$here/../harness/need.sh"
    need ip iproute2 unshare util-linux
    unshare --net true 2>/dev/null || lack "network namespaces are not allowed here"
    IS_ISOLATED=1 unshare --net "$0" "$kept"
    exit
fi
ip link set lo up
port=${TIDINGS_TEST_PORT:-18500}
node=

cleanup() {
    [ -z "$node" ] || kill -9 "$node" 2>/dev/null || true
    rm -rf "$work"
}
trap cleanup EXIT INT TERM

"$tidings" node --name contract --cluster contract --bind "127.0.0.1:$((port + 100))" --http "127.0.0.1:$port" \
    --service name=web,addr=127.0.0.1:8080 --output jsonl >"$work/node.jsonl" 2>"$work/node.log" </dev/null &
node=$!
kill -0 "$node" 2>/dev/null || { echo "the agent has ended:" >&2; cat "$work/node.log" >&2; exit 1; }
# schemathesis writes files to the current directory, and reads its settings there. The status 431, for headers that are
# too large, is an allowed refusal.
cd "$work"
cat >schemathesis.toml <<'TOML'
[checks]
negative_data_rejection.expected-statuses = [400, 401, 403, 404, 405, 406, 409, 413, 415, 422, 428, 429, 431, "5xx"]
TOML
# The one intended 500, which the document describes at the parameter dc. The other checks of that response still count.
cat >intended.py <<'PY'
import schemathesis

@schemathesis.hook
def filter_failure(context, failure, case, response):
    is_intended = "dc" in (case.query or {}) and b'"code":"unknown_region"' in response.content
    return not (failure.code == "ST101" and is_intended)
PY
SCHEMATHESIS_HOOKS=intended "$kept/schemathesis/bin/schemathesis" run "http://127.0.0.1:$port/v2/openapi.json" --url "http://127.0.0.1:$port" \
    --wait-for-schema 30 --exclude-path /v2/leave --exclude-path /v2/drain --exclude-path /v2/events \
    --exclude-operation-id subscribe --exclude-operation-id handle_queries --exclude-operation-id query \
    --checks all --exclude-checks positive_data_acceptance --max-examples "${EXAMPLES:-30}" --seed "${SEED:-1}" \
    --request-timeout 70 --max-response-time 65
kill -0 "$node"
