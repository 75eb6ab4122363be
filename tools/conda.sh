#!/usr/bin/env bash
# Installs conda-forge's builds of programs into DIR/bin, unless they are there. Needs micromamba.
#
#   tools/conda.sh DIR PACKAGE=VERSION...
set -euo pipefail

if [ $# -lt 2 ]; then
	echo "usage: $0 DIR PACKAGE=VERSION..." >&2
	exit 2
fi
prefix=$1
shift
[ "$(cat "$prefix/installed" 2>/dev/null)" != "$*" ] || exit 0
command -v micromamba >/dev/null || {
	echo "install micromamba, which installs $*" >&2
	exit 1
}
micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge "$@"
echo "$*" >"$prefix/installed"
