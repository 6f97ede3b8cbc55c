#!/usr/bin/env bash
# Builds the packages for other languages: the wheel and the npm tarball for this processor, and the starters for Spring
# Boot. docs/guides/install.md says how to install them.
#
#   contrib/packages.sh DIRECTORY
#
# Needs Rust, Python 3.15 with venv, Node.js 26, Java 25 and Maven, or newer ones. The wheel and the tarball need
# about the glibc of the system that builds them, so releases are built on Debian 12.
set -euo pipefail

[ $# = 1 ] || { echo "usage: contrib/packages.sh DIRECTORY" >&2; exit 2; }
for tool in cargo python3 npm javac mvn; do
    command -v "$tool" >/dev/null || { echo "$tool is missing: install it, and run this script again" >&2; exit 1; }
done
mkdir -p "$1"
out="$(realpath "$1")"
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version="$(cargo pkgid -p tidings-agent)"
version="${version##*[#@]}"
SOURCE_DATE_EPOCH="$(git log -1 --format=%ct)"
export SOURCE_DATE_EPOCH
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT

python3 -m venv "$work"
"$work/bin/pip" install --quiet --disable-pip-version-check "$(grep '^maturin==' bindings/python/requirements.txt)"
PATH="$work/bin:$PATH" maturin build --release --manifest-path bindings/python/Cargo.toml --out "$out"

(cd bindings/node && npm ci --no-audit --no-fund && CARGO_PROFILE=release npm pack --pack-destination "$out")

mvn --batch-mode --no-transfer-progress --quiet --file bindings/spring/pom.xml package
cp bindings/spring/boot?/target/tidings-spring-boot?-starter-"$version".jar "$out"
cp bindings/spring/pom.xml "$out/tidings-spring-$version.pom"
