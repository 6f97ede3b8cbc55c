#!/bin/bash
# Tests Prometheus with three agents. It finds its targets with http_sd, dns_sd (through unbound), eureka_sd and, if
# that is built in, consul_sd. It drops the targets of a killed agent at its next refresh, and scrapes /metrics in both
# formats. promtool checks the metrics, the alerts and the tests of the alerts. The reference parser of OpenMetrics
# reads the page, and every query of the Grafana dashboard is run. Then alerts.py makes the alerts fire.
#
# dns_sd uses only the resolver in /etc/resolv.conf, where no port can be given. So the test runs in its own namespaces
# (network, mounts, processes), with unbound on port 53. Needs root. Missing programs are installed with apt and pip. If
# that fails the test is skipped, or fails with TIDINGS_REQUIRE_PEERS=1.
#
# Usage: tests/system/servers/prometheus.sh [DIR]; DIR keeps the installed programs, by default a temporary directory. TIDINGS is
# the command under test, by default target/debug/tidings. KILLS is how many agents are killed, one after another (3).
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)

if [ -z "${INSIDE:-}" ]; then
    tidings=${TIDINGS:-$root/target/debug/tidings}
    [ -x "$tidings" ] || { echo "no command at $tidings; cargo build, or set TIDINGS" >&2; exit 2; }
    tidings=$(cd "$(dirname "$tidings")" && pwd)/$(basename "$tidings")
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT INT TERM
    kept=${1:-$work/installed}
    mkdir -p "$kept"
    kept=$(cd "$kept" && pwd)
    . "$here/../harness/need.sh"

    # The package is only unpacked. Installing it would start its service.
    if ! command -v prometheus >/dev/null && [ ! -x "$kept/usr/bin/prometheus" ]; then
        { apt-get -qq update || true; (cd "$kept" && apt-get download -q prometheus); } >"$work/apt.log" 2>&1 \
            || lack "prometheus is not installed, and apt has none"
        dpkg-deb -x "$kept"/prometheus_*.deb "$kept"
    fi
    export PATH="$PATH:$kept/usr/bin:/usr/sbin:/sbin"
    command -v promtool >/dev/null || lack "promtool is not installed"
    need unbound unbound ip iproute2 unshare util-linux python3 python3 nft nftables openssl openssl
    if [ ! -x "$kept/python/bin/pip" ]; then
        python3 -m venv "$kept/python" >/dev/null 2>&1 || { need ensurepip python3-venv && python3 -m venv "$kept/python"; } \
            || lack "python3-venv cannot be installed"
    fi
    "$kept/python/bin/pip" -q install prometheus-client==0.23.1 dnspython==2.8.0 >"$work/pip.log" 2>&1 \
        || lack "prometheus-client and dnspython cannot be installed: $(tail -1 "$work/pip.log")"
    unshare --net true 2>/dev/null || lack "network namespaces are not allowed here"
    prometheus --version 2>&1 | head -1

    echo "== alerts"
    promtool check rules "$root/contrib/prometheus/alerts.yml"
    (cd "$root/contrib/prometheus" && promtool test rules alerts_test.yml)

    # All processes in the new PID namespace end with the first of them.
    INSIDE=1 work=$work kept=$kept tidings=$tidings timeout 600 \
        unshare --net --mount --pid --fork --kill-child --mount-proc bash "$here/prometheus.sh"

    echo "== the alerts fire by their causes"
    mkdir "$work/alerts"
    cd "$work/alerts"
    TIDINGS=$tidings timeout 900 unshare --net --mount --pid --fork --kill-child --mount-proc python3 "$here/alerts.py"
    exit
fi

ip link set lo up
echo "nameserver 127.0.0.1" >"$work/resolv.conf"
mount --bind "$work/resolv.conf" "$(readlink -f /etc/resolv.conf)"
# Three addresses that look like three machines.
for n in 1 2 3; do ip addr add "10.99.0.$n/32" dev lo; done
agent=10.99.0.1:8500 dns=127.0.0.1:8600

cat >"$work/unbound.conf" <<CONF
server:
    interface: 127.0.0.1
    port: 53
    username: ""
    chroot: ""
    directory: "$work"
    pidfile: "$work/unbound.pid"
    use-syslog: no
    do-not-query-localhost: no
    domain-insecure: "tidings"
    local-zone: "tidings." nodefault
stub-zone:
    name: "tidings"
    stub-addr: ${dns/:/@}
CONF
unbound -d -p -c "$work/unbound.conf" >"$work/unbound.log" 2>&1 </dev/null &

cat >"$work/prometheus.yml" <<YML
global: {scrape_interval: 1s, scrape_timeout: 1s}
rule_files: [$root/contrib/prometheus/alerts.yml]
scrape_configs:
  - job_name: tidings
    static_configs: [{targets: ["10.99.0.1:8500", "10.99.0.2:8500"]}]
  - job_name: http
    http_sd_configs:
      - {url: "http://$agent/v1/sd/prometheus?service=web&tag=metrics", refresh_interval: 10s}
    relabel_configs:
      - {source_labels: [__meta_tidings_member], target_label: member}
  - job_name: dns
    dns_sd_configs:
      - {names: [_web._tcp.service.tidings], refresh_interval: 10s}
    relabel_configs:
      - {source_labels: [__meta_dns_srv_record_target], target_label: target}
  - job_name: dns_a
    dns_sd_configs:
      - {names: [web.service.tidings], type: A, port: 8500, refresh_interval: 10s}
  - job_name: eureka
    eureka_sd_configs:
      - {server: "http://$agent/eureka", refresh_interval: 10s}
    relabel_configs:
      - {source_labels: [__meta_eureka_app_instance_metadata_tidings_tags], target_label: tags}
YML
# consul_sd has no refresh interval: it waits for changes with blocking queries.
cat >"$work/consul.yml" <<YML
  - job_name: consul
    consul_sd_configs: [{server: "$agent", services: [web]}]
YML
jobs="http dns dns_a eureka"
if cat "$work/prometheus.yml" "$work/consul.yml" >"$work/with-consul.yml" \
    && promtool check config "$work/with-consul.yml" >/dev/null 2>&1; then
    cp "$work/with-consul.yml" "$work/prometheus.yml"
    jobs="$jobs consul"
else
    echo "consul_sd is not built into this Prometheus; tests/agent/http.rs replays its requests"
fi
promtool check config "$work/prometheus.yml" >/dev/null

DNS=$dns REFRESH_S=10 KILLS=${KILLS:-3} TIDINGS=$tidings WORK=$work \
    DASHBOARD=$root/contrib/grafana/tidings.json "$kept/python/bin/python" "$here/prometheus.py" $jobs

echo "== promtool checks the metrics"
promtool check metrics <"$work/metrics.txt"
if grep -E 'level=(warn|error)' "$work/prometheus.log" | grep -v 'notifier'; then
    echo "FAILED: Prometheus complains" >&2
    exit 1
fi
echo "prometheus passed"
