#!/bin/bash
# Measures how many requests per second an agent answers, and compares it with etcd. The request is `GET
# /v1/health/service/web`, for ten instances. etcd has the same bytes under ten keys with one prefix. wrk asks both in
# turn, on this machine, with the same number of connections.
#
# Usage: benches/speed.sh [TIDINGS]; TIDINGS is the command under test, by default target/release/tidings.
# Variables: SECONDS_EACH (10), CONNECTIONS (64) and RATE_MIN (20000), the lowest rate that passes. Missing programs are
# installed with apt, as root. If that fails the test is skipped, or fails with TIDINGS_REQUIRE_PEERS=1.
#
# etcd answers from its own state (serializable reads), as an agent does. It is asked in two ways. wrk uses its JSON
# gateway, whose responses are a third longer because of base64, and which converts each request to gRPC. h2load uses
# gRPC directly, with one request at a time on each connection, as wrk does. The gateway is also measured with its
# default, which is to return the newest state of the cluster.
#
# The clients use the same processors as the servers, so a rate is that of both together. On a machine that does other
# work, only the ratio of two rates means anything.
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
tidings=${1:-${TIDINGS:-$here/../target/release/tidings}}
[ -x "$tidings" ] || { echo "no command at $tidings; cargo build --release, or name one" >&2; exit 2; }
seconds=${SECONDS_EACH:-10}
connections=${CONNECTIONS:-64}
rate_min=${RATE_MIN:-20000}
first=${TIDINGS_TEST_PORT:-18700}
agent=$first
etcd=$((first + 10))
work=$(mktemp -d)
pids=()

cleanup() {
    local pid
    for pid in "${pids[@]}"; do kill -9 "$pid" 2>/dev/null || true; done
    rm -rf "$work"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

# beside LOG COMMAND ...: starts a command in the background. It is killed at the end.
beside() {
    local log=$1
    shift
    "$@" >"$log" 2>&1 </dev/null &
    pids+=($!)
    # Without this, bash would print a message when the command is killed.
    disown
}

. "$here/../tests/system/harness/need.sh"
need wrk wrk h2load nghttp2-client etcd etcd-server

beside "$work/agent.log" "$tidings" node --name a --cluster speed --bind "127.0.0.1:$((first + 1))" \
    --http "127.0.0.1:$agent" --output jsonl
beside "$work/etcd.log" etcd --name speed --data-dir "$work/etcd" --log-level error \
    --listen-client-urls "http://127.0.0.1:$etcd" --advertise-client-urls "http://127.0.0.1:$etcd" \
    --listen-peer-urls "http://127.0.0.1:$((etcd + 1))" --initial-advertise-peer-urls "http://127.0.0.1:$((etcd + 1))" \
    --initial-cluster "speed=http://127.0.0.1:$((etcd + 1))"

# Registers ten instances, and stores the JSON that the agent returns for each as a value in etcd.
python3 - "$agent" "$etcd" "$work" <<'PY'
import base64, json, sys, time, urllib.request

agent, etcd = (f"http://127.0.0.1:{port}" for port in sys.argv[1:3])


def ask(url, body=None, method=None):
    request = urllib.request.Request(url, data=body and json.dumps(body).encode(), method=method)
    with urllib.request.urlopen(request, timeout=5) as answer:
        return answer.read()


def within_time(ask):
    deadline = time.monotonic() + 30
    while True:
        try:
            return ask()
        except Exception:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def b64(text):
    return base64.b64encode(text.encode()).decode()


within_time(lambda: ask(agent + "/readyz"))
within_time(lambda: ask(etcd + "/v3/kv/range", {"key": b64("web/")}))
for n in range(10):
    service = {"ID": f"web-{n}", "Name": "web", "Address": f"10.0.0.{n + 1}", "Port": 8080, "Tags": ["v1", "canary"],
               "Meta": {"owner": "speed"}, "Check": {"TTL": "1h", "Status": "passing"}}
    ask(agent + "/v1/agent/service/register", service, "PUT")
health = agent + "/v1/health/service/web"
answer = ask(health)
entries = [json.dumps(entry, separators=(",", ":")) for entry in json.loads(answer)]
assert len(entries) == 10, answer
for entry in entries:
    key = json.loads(entry)["Service"]["ID"]
    ask(etcd + "/v3/kv/put", {"key": b64("web/" + key), "value": b64(entry)})
told = ask(etcd + "/v3/kv/range", {"key": b64("web/"), "range_end": b64("web0"), "serializable": True})
values = [base64.b64decode(kv["value"]).decode() for kv in json.loads(told)["kvs"]]
assert sorted(values) == sorted(entries), "etcd has what the agent says"
# A RangeRequest in protobuf (key, range_end, serializable), in a frame of gRPC.
message = b"\x0a\x04web/\x12\x04web0\x38\x01"
with open(sys.argv[3] + "/range", "wb") as file:
    file.write(b"\0" + len(message).to_bytes(4, "big") + message)
with open(sys.argv[3] + "/bytes", "w") as file:
    file.write(str(sum(map(len, values))))
print(f"ten instances: {len(answer)} bytes of JSON from the agent; etcd holds {sum(map(len, values))} bytes in ten values, "
      f"and answers with {len(told)} bytes of JSON")
PY

for kind in default serializable; do
    [ $kind = serializable ] && more=', "serializable": true' || more=
    cat >"$work/$kind.lua" <<LUA
wrk.method = "POST"
wrk.headers["Content-Type"] = "application/json"
wrk.body = '{"key": "$(printf web/ | base64)", "range_end": "$(printf web0 | base64)"$more}'
LUA
done

declare -A rates
# note NAME RATE WORDS: prints a rate, and keeps the higher one of both rounds. Other work on the machine only lowers
# it.
note() {
    echo "  $1: $2 a second, $3"
    [ "$2" -le "${rates[$1]:-0}" ] || rates[$1]=$2
}

# by_wrk NAME WRK-ARGUMENTS ...: measures with wrk, after a second to warm up.
by_wrk() {
    local name=$1
    shift
    wrk -t 2 -c "$connections" -d 1 "$@" >/dev/null
    wrk -t 2 -c "$connections" -d "$seconds" --latency "$@" >"$work/wrk.txt"
    if grep -E "Non-2xx|Socket errors" "$work/wrk.txt" >&2; then
        echo "$name: wrong answers" >&2
        exit 1
    fi
    note "$name" "$(sed -n 's/^Requests\/sec: *\([0-9]*\).*/\1/p' "$work/wrk.txt")" \
        "$(sed -n 's/^Transfer\/sec: *//p' "$work/wrk.txt") a second, p50 $(sed -n 's/^ *50% *//p' "$work/wrk.txt"), p99 $(
            sed -n 's/^ *99% *//p' "$work/wrk.txt")"
}

by_grpc() {
    h2load -t 2 -c "$connections" -m 1 --warm-up-time 1 -D "$seconds" -d "$work/range" -H "content-type: application/grpc" \
        -H "te: trailers" "http://127.0.0.1:$etcd/etcdserverpb.KV/Range" >"$work/h2load.txt"
    # An error of gRPC has the HTTP status 200 too, but no data. So the number of received bytes is checked.
    python3 - "$work" <<'PY' || { cat "$work/h2load.txt" >&2; exit 1; }
import re, sys

text, least = (open(f"{sys.argv[1]}/{name}").read() for name in ("h2load.txt", "bytes"))
done = int(re.search(r"status codes: (\d+) 2xx, 0 3xx, 0 4xx, 0 5xx", text)[1])
data = int(re.search(r"traffic: .*\((\d+)\) total.*\((\d+)\) data", text)[2])
assert done > 0 and data / done >= int(least) * 0.95, (done, data, least)
PY
    note "$1" "$(sed -n 's/^finished in [^,]*, \([0-9]*\).*/\1/p' "$work/h2load.txt")" \
        "$(sed -n 's/^finished in .* req\/s, //p' "$work/h2load.txt"), mean $(
            sed -n 's/^time for request: *[^ ]* *[^ ]* *\([^ ]*\).*/\1/p' "$work/h2load.txt")"
}

echo "$(nproc) processors, $connections connections that are kept, $seconds s each"
for _ in 1 2; do
    by_wrk tidings "http://127.0.0.1:$agent/v1/health/service/web"
    by_wrk etcd-gateway-default -s "$work/default.lua" "http://127.0.0.1:$etcd/v3/kv/range"
    by_wrk etcd-gateway -s "$work/serializable.lua" "http://127.0.0.1:$etcd/v3/kv/range"
    by_grpc etcd-grpc
done

own=${rates[tidings]}
for other in etcd-gateway-default etcd-gateway etcd-grpc; do
    tenths=$((own * 10 / rates[$other]))
    echo "tidings $own beside $other ${rates[$other]}: $((tenths / 10)).$((tenths % 10)) times"
done
[ "$own" -ge "$rate_min" ] || { echo "tidings is too slow: $rate_min a second are wanted" >&2; exit 1; }
echo "tidings is fast enough"
