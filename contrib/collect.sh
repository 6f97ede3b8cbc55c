#!/usr/bin/env bash
# Joins the files that were built on several processors into the downloads of one release, with their checksums.
#
#   contrib/collect.sh DIRECTORY BUILT ...
#
# Each BUILT is a directory with the files of contrib/release.sh and contrib/packages.sh. Files with equal names do not
# depend on the processor, but for the npm tarballs: they become one that has all native modules, so that a project's
# lock file works on each processor.
set -euo pipefail

[ $# -ge 2 ] || { echo "usage: contrib/collect.sh DIRECTORY BUILT ..." >&2; exit 2; }
out="$1"
# It must be new, so that no file of an earlier release is published.
mkdir "$out"
unpacked="$(mktemp -d)"
trap 'rm -rf "$unpacked"' EXIT

for built in "${@:2}"; do
    cp "$built"/* "$out"
    tar --extract --file "$built"/tidings-*.tgz --directory "$unpacked"
done
tar --create --gzip --sort=name --owner=0 --group=0 --numeric-owner --file "$out"/tidings-*.tgz \
    --directory "$unpacked" package

cd "$out"
rm -f SHA256SUMS
checksums="$(sha256sum -- *)"
echo "$checksums" >SHA256SUMS
