#!/usr/bin/env bash
# Runs the commands of README.md, docs/guides/ and docs/interfaces/consul.md as they are written there. Four
# machines boot systemd, each with its own network and a copy of this system's files that is dropped at the end. Podman
# runs the containers. .ci/full manifests tests what the guide for Kubernetes uses.
#
# Usage: tests/system/guides/guides.sh; TIDINGS is the command under test, by default target/debug/tidings. Takes a minute. Needs root.
# Missing programs are installed with apt. If that fails the test is skipped, or fails with TIDINGS_REQUIRE_PEERS=1.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)

# Commands that do not run here, as GUIDE: HEADING and the number of the code block below it, and the reason.
not_run=(
    "consul: Consul API 1 = .ci/full conformance tests these routes"
    "README: Run and test 1 = .ci/run runs all tests, and the demo is one of them"
    "README: Run and test 3 = tests/system/install/install_from_source.sh runs it"
    "README: As a node 1 = tests/repository/docs/mod.rs runs it"
    "README: As a node 2 = tests/repository/docs/mod.rs runs it, except open, which needs a browser"
    "README: In the simulator 1 = sim/tests/simulator/tune.rs asks the same with fewer members, and .ci/full as it stands"
    "install: Installing tidings 1 = tests/system/install/install.sh runs contrib/release.sh"
    "install: Packages for other languages 1 = .ci/full packages runs it"
    "install: Packages for other languages 2 = .ci/full packages runs it"
    "install: Packages for other languages 3 = .ci/full packages runs it"
    "install: From source 1 = tests/system/install/install_from_source.sh runs it"
    "install: From source 2 = tests/system/install/install_from_source.sh runs it"
    "three-machines: Run a program 2 = .ci/full machines runs it"
    "register: In the agent's configuration 2 = .ci/full machines runs it"
    "operate: Deploy a new version 1 = .ci/full machines runs it"
    "operate: Patch or reboot a machine 1 = .ci/full machines runs it"
    "operate: Patch or reboot a machine 2 = .ci/full machines runs it"
    "embedding: On your laptop 1 = .ci/full embedding runs it"
    "embedding: Make a key 1 = .ci/full embedding runs it"
    "embedding: Start on each machine 1 = .ci/full embedding runs it"
    "embedding: Look at the cluster 1 = .ci/full embedding runs it"
    "python: Install 1 = an optimised build takes minutes; .ci/bindings builds a wheel without that, and installs it"
    "python: Serve and call 3 = bindings/python/tests/test_processes.py lets these examples call each other"
    "python: The command \`uvicorn\` 1 = .ci/full rollouts deploys uvicorn under tidings run, with two workers"
    "node: Several workers 2 = .ci/full rollouts starts and reloads a server with pm2"
    "node: Install 1 = an optimised build takes minutes; .ci/bindings builds the package without that"
    "node: Install 2 = it needs the archive of the block before"
    "node: Serve and call 3 = bindings/node/tests/processes.test.mjs lets these examples call each other"
    "node: Test your service 1 = .ci/full runtimes tests the usual mocks with this variable"
    "python: Test your service 1 = .ci/full runtimes runs pytest with this variable"
    "upgrade: Kubernetes 1 = tests/system/kubernetes/kubernetes_guide.py runs it"
    "kubernetes: Prepare 1 = tests/system/kubernetes/kubernetes_guide.py runs it"
    "kubernetes: An agent on each node 1 = tests/system/kubernetes/kubernetes_guide.py runs it"
    "kubernetes: An agent in the pod 1 = tests/system/kubernetes/kubernetes_guide.py runs it"
    "kubernetes: Import Services 1 = tests/system/kubernetes/kubernetes_guide.py runs it"
)

# The newest version of Debian with a package for Consul is 11.
install_consul() {
    local apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/bullseye" -o Dir::Etc::SourceParts=/dev/null
        -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work" -o APT::Sandbox::User=root)
    mkdir -p "$work/lists/partial"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian bullseye main" \
        >"$work/bullseye"
    "${apt[@]}" update && (cd "$work" && "${apt[@]}" download consul) &&
        dpkg-deb --fsys-tarfile "$work"/consul_*.deb |
        tar --extract --directory /usr/local/bin --strip-components=3 ./usr/bin/consul
}

if [ -z "${INSIDE:-}" ]; then
    tidings=${TIDINGS:-$root/target/debug/tidings}
    [ -x "$tidings" ] || { echo "no command at $tidings; cargo build, or set TIDINGS" >&2; exit 2; }
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT INT TERM
    . "$here/../harness/need.sh"
    need ip iproute2 unshare util-linux systemd-nspawn systemd-container sudo sudo dig bind9-dnsutils curl curl \
        openssl openssl /usr/bin/python3 python3 jq jq podman podman crun crun /usr/lib/podman/netavark netavark \
        /usr/lib/podman/aardvark-dns aardvark-dns iptables iptables
    command -v consul >/dev/null || install_consul >"$work/consul.log" 2>&1 ||
        lack "Consul cannot be installed: $(tail -1 "$work/consul.log")"
    unshare --net --mount true 2>/dev/null || lack "namespaces are not allowed here"
    # All processes in the new PID namespace end with the first of them, and all mounts with the last.
    INSIDE=1 work=$work tidings=$(realpath "$tidings") timeout 600 \
        unshare --net --mount --pid --fork --kill-child --mount-proc bash "$here/guides.sh"
    exit
fi
cd "$root"

# --- the guides --------------------------------------------------------------------------------------------------

readonly GUIDES=("$root"/{README,docs/interfaces/consul,docs/guides/*}.md)

# block GUIDE HEADING [N]: prints the N-th code block below a heading, by default the first.
block() {
    awk -v guide="/$1.md" -v heading="$2" -v wanted="${3:-1}" '
        FNR == 1 { is_guide = substr(FILENAME, length(FILENAME) - length(guide) + 1) == guide }
        !is_guide { next }
        /^ *```/ { inside = !inside; if (inside && found) blocks++; next }
        !inside && /^#+ / { found = substr($0, index($0, " ") + 1) == heading }
        inside && found && blocks == wanted { print; printed = 1 }
        END { exit !printed }' "${GUIDES[@]}" || echo "$1.md has no block ${3:-1} below $2" >>"$work/missing"
    echo "$1: $2 ${3:-1}" >>"$work/run"
}

# settings GUIDE HEADING: prints commands that write the settings of a code block to the file that its first line names.
# They replace settings with the same names.
settings() {
    local text file names
    text="$(block "$@")"
    file="$(sed -n '1s/^# //p' <<<"$text")"
    names="$(sed -n 's/^\([a-z_]*\) = .*/\1/p' <<<"$text" | paste -sd '|')"
    printf 'sed -Ei "/^(%s) = /d" %s\ncat >>%s <<"SETTINGS"\n%s\nSETTINGS\n' "$names" "$file" "$file" "$text"
}

# --- the machines ------------------------------------------------------------------------------------------------

mount -t tmpfs tmpfs "$work"
# Programs leave the state of networks and containers in /run.
mount -t tmpfs tmpfs /run
mkdir "$work/shared"
# The files of contrib/release.sh, with the command under test.
dist="$work/shared/dist"
mkdir "$dist"
install "$tidings" "$dist/tidings-0.3.0-x86_64-linux"
"$here/package.sh" "$tidings" "$dist"
ip link add bridge0 type bridge
ip link set bridge0 up
declare -A leader

boot() {
    local n="$1" dir="$work/$1" files="$work/$1/files" nspawn
    mkdir -p "$dir"/{changes,work,files}
    mount -t overlay overlay -o "lowerdir=/,upperdir=$dir/changes,workdir=$dir/work" "$files"
    # The machine starts none of the services that are installed here.
    rm -rf "$files"/etc/systemd/system/*.wants
    : >"$files/etc/machine-id"

    ip netns add "machine$n"
    ip link add "port$n" type veth peer name eth0 netns "machine$n"
    ip link set "port$n" master bridge0 up
    ip -n "machine$n" link set lo up
    ip -n "machine$n" link set eth0 up
    ip -n "machine$n" address add "10.0.0.$n/24" dev eth0
    systemd-nspawn --quiet --boot --directory="$files" --network-namespace-path="/run/netns/machine$n" \
        --bind="$work/shared:/shared" --machine="machine$n" --register=no --keep-unit --link-journal=no \
        --resolv-conf=off --timezone=off --console=pipe <&- >"$dir/log" 2>&1 &
    nspawn=$!
    until leader[$n]="$(pgrep --parent "$nspawn")" &&
        on "$n" 'systemctl is-system-running | grep -E "running|degraded"'; do
        [ "$SECONDS" -lt 60 ] && kill -0 "$nspawn" || { cat "$dir/log" >&2; exit 1; }
        sleep 0.2
    done >/dev/null 2>&1
}

# Part of each script on a machine.
readonly PRELUDE='
set -euo pipefail
mkdir -p /var/guide && cd /var/guide
# until_true COMMAND: repeats a command until it succeeds, for at most 20 s.
until_true() {
    for _ in $(seq 100); do if eval "$1" >/dev/null 2>&1; then return; fi; sleep 0.2; done
    echo "never succeeds: $1" >&2
    eval "$1"
}
# The machines have no SSH server. /shared belongs to all of them.
scp() { cp "$1" "/shared/$2$1"; }
'

# on N SCRIPT: runs a script on a machine.
on() {
    nsenter --target "${leader[$1]}" --all env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/var/guide \
        bash -c "$PRELUDE$2" </dev/null
}

step() { echo "== $1 (after ${SECONDS}s)"; }

# --- the tests ---------------------------------------------------------------------------------------------------

step "three machines boot"
for n in 1 2 3; do
    boot "$n"
    on "$n" 'dpkg --install /shared/dist/*.deb >/dev/null'
done

step "first-cluster.md"
on 1 "
$(block first-cluster 'Start two programs')
until_true 'tidings get web | grep passing && tidings get api | grep passing'
$(block first-cluster 'Find them')
$(block first-cluster 'Kill one')
until_true 'tidings get web | grep member_unreachable'
{
$(block first-cluster 'Kill one' 2) || true
} | grep 'unreachable: '
tidings explain \$(uname -n)-8080 | grep '^Why: '
$(block first-cluster 'End it')
wait"

step "register.md, find.md and operate.md"
on 1 "
tidings dev >/dev/null &
until_true 'tidings members'
$(block register 'Run a program')
until_true 'tidings get shop | grep passing'
$(block register 'At run time')
tidings register name=web,addr=:8080
$(block find 'On the command line')
$(block find 'Over HTTP' | sed 's/INDEX/0/; s/^curl/curl --fail/')
$(block find 'Over DNS') | grep 8080
tidings register name=shop,addr=:8080,id=shop@b:8080
$(block operate 'Take an instance out')
until_true 'tidings history shop | grep \"after a drain\"'
kill \$(jobs -p)
wait"

step "messaging.md"
# A person types these commands, so each one in the background is ready before the next begins.
typed() { block "$@" | sed 's/&$/\& sleep 1/'; }
on 1 "
tidings dev >/dev/null &
until_true 'tidings members'
{
$(typed messaging 'Try it')
$(typed messaging 'Over HTTP')
} >said
until_true '[ \$(grep -c user:17 said) -ge 3 ]'
grep 'load .*0.7' said
[ \$(grep -c 'load average' said) = 2 ]
cd \$(mktemp -d)
printf '%s\n' '#!/bin/sh' 'echo reloaded' >reload
printf '%s\n' '#!/bin/sh' 'exec python3 -m http.server 8080' >web
chmod +x reload web
$(block messaging 'Queries') &
until_true 'tidings query web/reload --service web | grep reloaded'
kill \$(jobs -p)
wait"

step "three-machines.md"
# One agent has run with the settings of the package.
on 2 "$(block install 'Debian and Ubuntu' | sed 1d)"
on 1 "$(block three-machines 'Make a key')"
for n in 2 3; do on "$n" "mv /shared/10.0.0.$n:cluster.key cluster.key"; done
names=(none one two three)
for n in 1 2 3; do
    on "$n" "
$(block three-machines 'Make a key' 2)
$(settings three-machines Configure | sed "s/\"one\"/\"${names[$n]}\"/")
$(block three-machines Start)" &
    starts[n]=$!
done
for n in 1 2 3; do wait "${starts[$n]}"; done
for n in 1 2 3; do
    on "$n" "
until_true 'tidings members | grep -c reachable | grep 3'
$(block three-machines Start 2)"
done
# The same service on two machines, so that one of them can restart.
for n in 2 3; do
    on "$n" "
systemd-run --quiet python3 -m http.server 8080
$(block three-machines 'Register a service' | sed "s/10.0.0.2/10.0.0.$n/g")"
done
for n in 1 2 3; do
    on "$n" "
until_true 'tidings get web | grep -c passing | grep 2'
$(block three-machines 'Register a service' 2)"
done

step "operate.md: a reload"
# The unit logs at the level info, but only by default.
on 1 "
journalctl --unit tidings | grep ' INFO ' >/dev/null
echo 'log_level = \"debug\"' >>/etc/tidings/tidings.toml
systemctl reload tidings
until_true 'journalctl --unit tidings | grep \"changed: log_level\"'
sed -i /^log_level/d /etc/tidings/tidings.toml
systemctl reload tidings"

step "upgrade.md"
on 1 'while [ ! -e /shared/upgraded ]; do tidings get web --check; sleep 0.05; done' &
caller=$!
for n in 2 3; do
    on "$n" "
$(block backup Save)
$(block upgrade Machines)
$(block upgrade Machines 2)
until_true 'tidings get web | grep -c passing | grep 2'"
done
touch "$work/shared/upgraded"
wait "$caller"

step "backup.md"
on 2 "
systemctl stop tidings
rm -r /etc/tidings/* /var/lib/tidings /var/lib/private/tidings
$(block backup Restore)
until_true 'tidings get web | grep -c passing | grep 2'
until_true 'tidings registrations | grep web'"

step "secure.md"
on 1 "
$(block secure 'Make a certificate')
$(block secure 'Make a token')
$(settings secure 'Turn on HTTPS')
$(block secure 'Turn on HTTPS' 2)
cp ca.crt token /shared"
on 2 "
cp /shared/ca.crt /shared/token .
$(block secure 'Use it')"
on 1 "
served() { openssl s_client -connect 10.0.0.1:8500 </dev/null 2>/dev/null | openssl x509 -noout -serial; }
old=\$(served)
$(block secure 'Make a certificate' | sed -n '/-days 365 /,$p' | sed '1s/^/true \&\& /')
$(block secure Renew)
until_true '[ \"\$(served)\" != \"'\$old'\" ]'"

step "install.md"
boot 5
on 5 "
ln -s /shared/dist .
$(block install 'The program')
rm /usr/local/bin/tidings
hash -r
$(block install 'Debian and Ubuntu')
systemctl disable --now tidings"

step "consul.md"
on 5 "
mkdir /etc/consul.d
cat >/etc/consul.d/agent.hcl <<'HCL'
node_name = \"node-1\"
server = true
bootstrap = true
bind_addr = \"10.0.0.5\"
data_dir = \"/var/lib/consul\"
enable_local_script_checks = true
service {
  name = \"db\"
  port = 5432
  check { args = [\"sh\", \"-c\", \"test -d \\\"\${DIR:-/etc}\\\"\"], interval = \"1s\" }
}
HCL
cat >/etc/consul.d/web.json <<'JSON'
{ \"service\": { \"name\": \"web\", \"port\": 8080, \"tags\": [\"v2\", \"main\"],
    \"check\": { \"http\": \"http://127.0.0.1:8080/\", \"interval\": \"1s\" } } }
JSON
systemd-run --quiet python3 -m http.server 8080
systemd-run --quiet consul agent -config-dir /etc/consul.d
until_true 'consul catalog services | grep web'
$(block consul 'Try it in a minute' | sed '$d')
until_true 'tidings services | grep web'
kill \$!
wait \$! || true
unset TIDINGS_HTTP_ADDR
{ sleep 1; curl --silent 127.0.0.1:8500/v1/agent/services >/dev/null; } &
{
$(block consul 'Do you use only services?' | sed 's/timeout 60/timeout 3/') || true
} | grep agent/services
tidings keygen --output cluster.key
$(block three-machines 'Make a key' 2)
$(settings consul "1. Start an agent beside Consul's")
$(block consul "1. Start an agent beside Consul's" 2)
until_true 'tidings get web | grep passing && tidings get db | grep passing'
$(block consul '2. Switch the programs') | grep web
$(block consul '3. Move the services of files')
$(block consul '3. Move the services of files' 2)
until_true 'tidings registrations | grep -c passing | grep 2'
list() { curl -s 127.0.0.1:\$1/v1/health/service/web?passing | jq -c 'map(.Service.Tags | sort)'; }
until_true '[ \$(list 8500) = \$(list 8510) ]'
curl -sf -X PUT -d '{\"Name\": \"moved\"}' 127.0.0.1:8510/v1/agent/service/register
until_true 'consul catalog services | grep moved'"

step "container.md"
# Podman takes the commands of Docker. Its images are made of files of this system, and everything that it writes is in
# $work.
mkdir "$work/podman" "$work/image"
cat >"$work/podman/containers.conf" <<CONF
[containers]
cgroups = "disabled"
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "$work/podman/tmp"
[network]
network_config_dir = "$work/podman/networks"
CONF
cat >"$work/podman/storage.conf" <<CONF
[storage]
driver = "overlay"
graphroot = "$work/podman/images"
runroot = "$work/podman/run"
CONF
export CONTAINERS_CONF=$work/podman/containers.conf CONTAINERS_STORAGE_CONF=$work/podman/storage.conf
docker() { podman "$@"; }
libraries_of() { (for program; do ldd "$program"; done) | grep -o '/[^ ]*' | sort -u; echo /etc/ld.so.cache; }
install "$tidings" "$work/image/tidings"
mkdir -p "$work/image/data/var/lib/tidings"
chown 65532:65532 "$work/image/data/var/lib/tidings"
tar --create --dereference --absolute-names --transform "s,$work/image/tidings,/usr/bin/tidings," \
    --transform "s,$work/image/data,," "$work/image/data" "$work/image/tidings" \
    $(libraries_of "$tidings") |
    podman import --change 'ENTRYPOINT ["/usr/bin/tidings"]' --change 'USER 65532' - tidings:0.3.0
tar --create --dereference --absolute-names /usr/bin/python3 /usr/lib/python3.* \
    $(libraries_of /usr/bin/python3 "$tidings") |
    podman import - python:3-slim
cd "$work/image"
ip link set lo up
umount /sys/fs/cgroup/unified 2>/dev/null || true
eval "$(block container 'Start an agent')"
block container 'Add your program' >Dockerfile
eval "$(block container 'Add your program' 2)"
finds_web() { eval "$(block container 'Find it')"; }
for _ in $(seq 100); do finds_web | grep passing && break; sleep 0.2; done
finds_web | grep passing
eval "$(block container 'Stop it')"
if finds_web; then echo "FAILED: web is still there" >&2; exit 1; fi

docker rm --force agent >/dev/null
docker volume rm tidings >/dev/null
mkdir dist
docker save --quiet --output dist/tidings-0.3.0-x86_64-image.tar tidings:0.3.0
eval "$(block install 'Container image')" >/dev/null &
for _ in $(seq 100); do "$tidings" members >/dev/null 2>&1 && break; sleep 0.2; done
"$tidings" members
docker stop --latest
cd "$root"

step "every command was run"
awk '
    FNR == 1 { guide = FILENAME; gsub(/.*\/|\.md$/, "", guide) }
    /^ *```/ { inside = !inside; if (inside && ++blocks && $1 == "```sh") print guide ": " heading " " blocks; next }
    !inside && /^#+ / { heading = substr($0, index($0, " ") + 1); blocks = 0 }' "${GUIDES[@]}" |
    grep -vE '^(failures|regions|tuning): ' | # Examples, whose arguments a Rust test checks.
    grep -v '^identities: ' >"$work/all" # identities.py checks that it runs all of these.
printf '%s\n' "${not_run[@]% = *}" >>"$work/run"
if [ -e "$work/missing" ]; then
    echo "FAILED: $(cat "$work/missing")" >&2
    exit 1
fi
if forgotten="$(grep -vxFf "$work/run" "$work/all")"; then
    echo "FAILED: no test runs the commands of $forgotten" >&2
    exit 1
fi
printf 'not run: %s\n' "${not_run[@]}"
step "guides passed"
