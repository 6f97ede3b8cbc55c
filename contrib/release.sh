#!/usr/bin/env bash
# Writes what is published for Linux on this processor, x86-64 or arm64, to dist/: the static program; a tar archive, a
# Debian package and an OCI image, which also contain the simulator; the verified crates, the licences of everything in
# the programs, and checksums. docs/guides/install.md describes the files.
#
#   contrib/release.sh
#
# Needs Debian or Ubuntu with Rust 1.100, gcc, git, jq, python3, umoci and xz, and a checkout without changes. Takes 20
# to 40 minutes on two cores.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# Some of these are used only after the long builds.
for tool in cargo dpkg-deb gcc git jq python3 umoci xz; do
    command -v "$tool" >/dev/null || { echo "$tool is missing: install it, and run this script again" >&2; exit 1; }
done

processor="$(uname -m)"
case "$processor" in
x86_64) architecture=amd64 xz_filter=--x86 ;;
aarch64) architecture=arm64 xz_filter= ;; # xz before 5.4 cannot unpack its filter for arm64.
*) echo "a release is for x86_64 or aarch64, not $processor: use cargo install" >&2; exit 1 ;;
esac
readonly TARGET="$processor-unknown-linux-gnu"
# The user of the image. Kubernetes accepts only a number for runAsNonRoot.
readonly IMAGE_USER=65532
version="$(cargo pkgid -p tidings-agent)"
version="${version##*[#@]}"
TIDINGS_COMMIT="$(git describe --always --exclude='*' --abbrev=12 --dirty)"
SOURCE_DATE_EPOCH="$(git log -1 --format=%ct)"
export TIDINGS_COMMIT SOURCE_DATE_EPOCH
built="$(realpath -m "${CARGO_TARGET_DIR:-target}")"
stage="$(mktemp -d)"
trap 'rm -rf "$stage"' EXIT
rm -rf dist
mkdir -p dist "$built"

step() { echo "== $1 (after ${SECONDS}s)"; }

# pack DIRECTORY NAME: prints a tar archive that depends only on names and contents.
pack() {
    tar --create --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --directory "$1" "$2"
}

step "crates"
crates=(tidings-{core,registrations} tidings tidings-{demo,agent-runtime,commands,interfaces,cli,agent})
# In a new directory each time: for a known path, cargo takes the crates of an earlier run with the same version.
# A packaged crate lacks the profiles of the workspace, so its test build would write debug information.
CARGO_PROFILE_DEV_DEBUG=false CARGO_INCREMENTAL=0 \
    cargo package --locked --target-dir "$stage" "${crates[@]/#/--package=}"
for crate in "${crates[@]}"; do cp "$stage/package/$crate-$version.crate" dist/; done
rm -rf "${stage:?}"/*

step "programs"
# For a service of nsswitch.conf that glibc does not contain itself, such as `resolve`, a static program would load a
# library of the machine. That needs the same version of glibc, so names could not be looked up on other systems.
gcc -c -O2 -x c -o "$built/names.o" - <<'C'
#include <nss.h>
__attribute__((constructor)) static void names(void) { __nss_configure_lookup("hosts", "files dns"); }
C
# GNU ld, which arm64 uses, has read glibc before it comes to this object.
names="-C link-arg=$built/names.o -C link-arg=-Wl,-u,__nss_configure_lookup"
# One at a time, as `cargo install` builds them.
for package in tidings-agent tidings-sim; do
    RUSTFLAGS="-C target-feature=+crt-static $names" \
        cargo build --locked --profile dist --target "$TARGET" --package "$package" --bins
done
simulator="$built/$TARGET/dist/tidings-sim"
program="dist/tidings-$version-$processor-linux"
install -m 755 "$built/$TARGET/dist/tidings" "$program"
licences="dist/LICENCES-$processor.txt"
contrib/licences.py "$TARGET" >"$licences"

step "tar archive"
install -D -m 755 "$program" "$stage/tar/tidings-$version/tidings"
install -m 755 "$simulator" "$stage/tar/tidings-$version/tidings-sim"
install -m 644 README.md CHANGELOG.md LICENSE-* "$stage/tar/tidings-$version"
install -m 644 "$licences" "$stage/tar/tidings-$version/LICENCES.txt"
pack "$stage/tar" "tidings-$version" | xz $xz_filter --lzma2=preset=9 >"$program.tar.xz"

step "Debian package"
deb="$stage/deb"
share="$deb/usr/share"
install -D -m 755 "$program" "$deb/usr/bin/tidings"
install -m 755 "$simulator" "$deb/usr/bin/tidings-sim"
install -D -m 644 -t "$deb/usr/lib/systemd/system" contrib/systemd/*.service
install -D -m 644 "$licences" "$share/doc/tidings/copyright"
install -d "$share/man/man1" "$share/bash-completion/completions" "$share/zsh/vendor-completions" \
    "$share/fish/vendor_completions.d"
"$program" completions bash >"$share/bash-completion/completions/tidings"
"$program" completions zsh >"$share/zsh/vendor-completions/_tidings"
"$program" completions fish >"$share/fish/vendor_completions.d/tidings.fish"
"$program" man >"$share/man/man1/tidings.1"
sed -n 's/^tidings\\-\(.*\)(1)$/\1/p' "$share/man/man1/tidings.1" | while read -r command; do
    "$program" man "$command" >"$share/man/man1/tidings-$command.1"
done
gzip -9n "$share/man/man1"/* "$share/doc/tidings/copyright"
install -D -m 755 -t "$deb/DEBIAN" contrib/debian/*
cat >"$deb/DEBIAN/control" <<CONTROL
Package: tidings
Version: $version
Architecture: $architecture
Maintainer: the tidings authors
Installed-Size: $(du -sk "$deb/usr" | cut -f 1)
Depends: passwd, procps
Section: net
Priority: optional
Description: service registry with no central server
 Every process is a member of the cluster. Members tell each other which
 services they offer, notice when one of them fails, and answer each lookup
 from their own memory.
 .
 The simulator tidings-sim runs a whole cluster in simulated time, to try
 settings and faults.
CONTROL
dpkg-deb --root-owner-group -Zxz --build "$deb" "dist/tidings_${version}_$architecture.deb" >/dev/null

step "image"
image="$stage/image"
# insert OWNER SOURCE TARGET: adds a layer with one file or directory of this user. `umoci insert` 0.4.7 would leave the
# end of its archive out.
insert() {
    tar --create --file "$stage/layer.tar" --mtime="@$SOURCE_DATE_EPOCH" --owner="$1" --group="$1" --numeric-owner \
        --transform "s,.*,${3#/}," --directory "$(dirname "$2")" "$(basename "$2")"
    umoci raw add-layer --history.created "$date" --image "$image:tidings:$version" "$stage/layer.tar"
}
date="$(date --utc --date "@$SOURCE_DATE_EPOCH" +%FT%TZ)"
mkdir -p "$stage/data"
umoci init --layout "$image"
umoci new --image "$image:tidings:$version"
insert 0 "$program" /usr/bin/tidings
insert 0 "$simulator" /usr/bin/tidings-sim
insert 0 "$licences" /usr/share/doc/tidings/copyright
insert "$IMAGE_USER" "$stage/data" /var/lib/tidings
umoci config --image "$image:tidings:$version" --created "$date" --history.created "$date" --os linux \
    --architecture "$architecture" --config.user "$IMAGE_USER:$IMAGE_USER" --config.entrypoint /usr/bin/tidings \
    --config.env TIDINGS_DEFAULT_OUTPUT=quiet --config.env XDG_STATE_HOME=/var/lib
umoci gc --layout "$image"
# containerd stores this name as it is, and Docker and Kubernetes then look for the full one.
jq --arg name "docker.io/library/tidings:$version" '.manifests[0].annotations["io.containerd.image.name"] = $name' \
    "$image/index.json" >"$stage/index.json"
mv "$stage/index.json" "$image/index.json"
# `docker load` reads this file; other programs read index.json.
manifest="$(jq --raw-output '.manifests[0].digest | ltrimstr("sha256:")' "$image/index.json")"
jq --arg tag "tidings:$version" 'def file: "blobs/" + (.digest | sub(":"; "/"));
    [{Config: (.config | file), RepoTags: [$tag], Layers: (.layers | map(file))}]' \
    "$image/blobs/sha256/$manifest" >"$image/manifest.json"
pack "$image" . >"dist/tidings-$version-$processor-image.tar"

(cd dist && sha256sum -- * >SHA256SUMS)
step "done"
du -b dist/*
