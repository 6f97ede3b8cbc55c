#!/bin/sh
# Measures how soon the agent's web page shows a kill, and a thousand members. Prints a table.
#
#   benches/page/run.sh TIDINGS [DIR]
#
# The test of the page installs the programs, into DIR if that is given, and makes the network namespace.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
TIDINGS=$(realpath -e "${1:?usage: benches/page/run.sh TIDINGS [DIR]}")
shift
export TIDINGS DRIVER="$here/measure.mjs"
exec "$here/../../tests/system/servers/page.sh" "$@"
