#!/usr/bin/env bash
# Builds the real Cortex, with which benchmarks compare, into a directory:
#
#   tools/cortex/build.sh DIR
#
# The tags are those of its releases. go.mod repeats the replacements of its module.
set -euo pipefail

if [ $# -ne 1 ]; then
	echo "usage: $0 DIR" >&2
	exit 2
fi
mkdir -p "$1"
dir=$(cd "$1" && pwd)
cd "$(dirname "${BASH_SOURCE[0]}")"
CGO_ENABLED=0 go build -tags netgo,slicelabels -o "$dir/" github.com/cortexproject/cortex/cmd/cortex
