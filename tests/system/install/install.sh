#!/usr/bin/env bash
# Tests what contrib/release.sh has built, on fresh Debian systems without Rust: the static program, the package and the
# image each start a cluster, and bring a simulator that runs.
#
#   tests/system/install/install.sh [DIST]
#
# DIST is the directory with the files; without it, contrib/release.sh makes them. Needs root, Linux, and a mirror of
# Debian. Takes about two minutes, and prints a line for each case. The first failure ends the test with exit code 1.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

readonly NET="tdi$$" PATIENCE_S=30
WORK="$(mktemp -d)"
readonly WORK
members=()
dns=
begun=$SECONDS

end_members() {
    local pid
    for pid in "${members[@]}"; do
        kill -KILL "$pid" 2>/dev/null || true
        wait "$pid" 2>/dev/null || true
    done
    members=()
}
clean_up() {
    local code=$?
    [ "$code" = 0 ] || tail -n 5 "$WORK"/*.log >&2
    [ -z "$dns" ] || kill "$dns"
    end_members
    ip netns delete "$NET" 2>/dev/null || true
    rm -rf "$WORK"
    exit "$code"
}
trap clean_up EXIT
trap 'exit 1' INT TERM HUP

# need.sh expects its directory in $work.
work="$WORK"
. tests/system/harness/need.sh
need debootstrap debootstrap dnsmasq dnsmasq-base ip iproute2 jq jq skopeo skopeo systemd-analyze systemd umoci umoci
[ "$(id -u)" = 0 ] || lack "only root can make network namespaces"

[ $# -gt 0 ] || contrib/release.sh
dist="$(realpath "${1:-dist}")"
(cd "$dist" && sha256sum --quiet --check SHA256SUMS)

passed() {
    echo "ok   $1 ($((SECONDS - begun)) s)"
    begun=$SECONDS
}
failed() {
    echo "FAIL $1" >&2
    exit 1
}

# system NAME RELEASE PACKAGES: installs a small Debian in $WORK/NAME.
system() {
    debootstrap --variant=minbase ${3:+"--include=$3"} "$2" "$WORK/$1" >"$WORK/$1.log" 2>&1
    echo "nameserver 127.0.0.1" >"$WORK/$1/etc/resolv.conf"
}
# within SYSTEM COMMAND ...: runs a command there, in the network of the test.
within() { ip netns exec "$NET" chroot "$WORK/$1" "${@:2}"; }

# start SYSTEM USER COMMAND ...: starts a member.
start() {
    # Not with `within`: $! must be the process id of the member itself.
    ip netns exec "$NET" chroot --userspec="$2" "$WORK/$1" "${@:3}" >"$WORK/${#members[@]}.log" 2>&1 </dev/null &
    members+=($!)
}

# until_found SYSTEM PORT PATTERN COMMAND ...: waits until this command of `tidings`, which asks the agent at this port,
# prints the pattern.
until_found() {
    local deadline=$((SECONDS + PATIENCE_S))
    export TIDINGS_HTTP_ADDR="127.0.0.1:$2"
    until within "$1" tidings "${@:4}" >"$WORK/last.log" 2>&1 && grep -q "$3" "$WORK/last.log"; do
        [ "$SECONDS" -lt "$deadline" ] || failed "tidings ${*:4} never prints $3"
        sleep 0.1
    done
}

# two_more SYSTEM CLUSTER: starts two members beside the first, and waits until all three find the service of one.
two_more() {
    start "$1" nobody tidings dev --name b --cluster "$2" --http 127.0.0.1:8501 --service name=web,addr=127.0.0.1:8080
    start "$1" nobody tidings dev --name c --cluster "$2" --http 127.0.0.1:8502
    for port in 8500 8501 8502; do until_found "$1" "$port" 127.0.0.1:8080 get web; done
}

# simulates SYSTEM: runs a scenario with the simulator of this system.
simulates() {
    within "$1" tidings-sim run single-crash >"$WORK/last.log" 2>&1 || failed "tidings-sim does not run in $1"
}

ip netns add "$NET"
ip -n "$NET" link set lo up
ip netns exec "$NET" dnsmasq --keep-in-foreground --conf-file=/dev/null --no-resolv --no-hosts --user=root --pid-file= \
    --listen-address=127.0.0.1 --bind-interfaces --host-record=seed.test,127.0.0.1 >"$WORK/dnsmasq.log" 2>&1 &
dns=$!
# Debian 13 has another glibc than the program, and this package adds a service to its nsswitch.conf.
system old bookworm systemd,procps
system new trixie libnss-myhostname
grep -q '^hosts:.*myhostname' "$WORK/new/etc/nsswitch.conf" || failed "nsswitch.conf names no further service"
passed "two systems"

for system in old new; do
    tar --extract --file "$dist"/tidings-*.tar.xz --directory "$WORK/$system/usr/local/bin" --strip-components=1 \
        --wildcards '*/tidings' '*/tidings-sim'
    within "$system" tidings --version | grep -q '^target: .*static$' || failed "--version does not say: static"
    start "$system" nobody tidings dev --name a --cluster static
    two_more "$system" static
    start "$system" nobody tidings node --name d --cluster static --bind 127.0.0.1:7903 --join dns:seed.test:7900 \
        --http 127.0.0.1:8503
    until_found "$system" 8503 127.0.0.1:8080 get web
    end_members
    simulates "$system"
    rm "$WORK/$system/usr/local/bin/"{tidings,tidings-sim}
    passed "the static program on Debian $(cat "$WORK/$system/etc/debian_version"), with a join by name"
done

cp "$dist"/tidings_*.deb "$WORK/old/tidings.deb"
within old dpkg --install /tidings.deb >"$WORK/dpkg.log" 2>&1
SYSTEMD_LOG_LEVEL=warning systemd-analyze verify --man=no --root="$WORK/old" tidings.service tidings-template.service \
    tidings-run@web.service
# systemd makes this directory.
within old install --directory --owner=tidings --mode=700 /var/lib/tidings
read -ra command < <(sed -n 's/^ExecStart=//p' "$WORK/old/usr/lib/systemd/system/tidings.service")
start old tidings "${command[@]}"
# Otherwise one of the next members may take its port.
until_found old 8500 reachable members
two_more old main
end_members
simulates old
passed "the package, with the command and the user of its unit"

echo "# changed" >>"$WORK/old/etc/tidings/tidings.toml"
dpkg-deb --raw-extract "$WORK/old/tidings.deb" "$WORK/next"
sed -i 's/^Version: .*/&+next/' "$WORK/next/DEBIAN/control"
dpkg-deb --build "$WORK/next" "$WORK/old/tidings.deb" >"$WORK/dpkg.log"
within old dpkg --install /tidings.deb >"$WORK/dpkg.log" 2>&1
within old dpkg --status tidings | grep -q '^Version: .*+next$' || failed "the upgrade is not installed"
grep -q '^# changed$' "$WORK/old/etc/tidings/tidings.toml" || failed "the upgrade changed the settings"
within old dpkg --purge tidings >"$WORK/dpkg.log" 2>&1
rm "$WORK/old/tidings.deb"
left="$(find "$WORK/old" -name '*tidings*')"
[ -z "$left" ] || failed "the package leaves $left"
passed "upgrade and purge"

image="$(echo "$dist"/tidings-*-image.tar)"
name="$(skopeo inspect --config "docker-archive:$image" | jq --raw-output .config.User)"
mkdir "$WORK/oci"
tar --extract --file "$image" --directory "$WORK/oci"
tag="$(jq --raw-output '.manifests[0].annotations["org.opencontainers.image.ref.name"]' "$WORK/oci/index.json")"
umoci unpack --image "$WORK/oci:$tag" "$WORK/bundle"
mv "$WORK/bundle/rootfs" "$WORK/image"
[ "${name%%:*}" -gt 0 ] || failed "the image runs as root"
# Every container has these devices.
mkdir "$WORK/image/dev"
mknod -m 666 "$WORK/image/dev/random" c 1 8
mknod -m 666 "$WORK/image/dev/urandom" c 1 9
start image "$name" "$(jq --raw-output '.process.args[0]' "$WORK/bundle/config.json")" node --name a --cluster image \
    --http 127.0.0.1:8500 --data-dir /var/lib/tidings --service name=web,addr=127.0.0.1:8080
until_found image 8500 127.0.0.1:8080 get web
simulates image
passed "the image, as user $name"
