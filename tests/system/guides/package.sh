#!/usr/bin/env bash
# package.sh TIDINGS FOLDER: writes a Debian package with this program, and with the units and scripts of a release.
set -euo pipefail
contrib="$(dirname "${BASH_SOURCE[0]}")/../../../contrib"
files="$(mktemp -d)"
trap 'rm -rf "$files"' EXIT

chmod 755 "$files"
install -D "$1" "$files/usr/bin/tidings"
install -D -m 644 -t "$files/usr/lib/systemd/system" "$contrib"/systemd/*.service
install -D -t "$files/DEBIAN" "$contrib"/debian/*
printf '%s\n' "Package: tidings" "Version: 0.3.0" "Architecture: all" "Maintainer: none" "Description: a test" \
    >"$files/DEBIAN/control"
dpkg-deb --root-owner-group -Znone --build "$files" "$2/tidings_0.3.0_amd64.deb" >/dev/null
