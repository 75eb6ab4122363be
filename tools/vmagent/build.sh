#!/usr/bin/env bash
# Builds the real vmagent, which many use in the place of a Prometheus that only
# scrapes and forwards, into a directory; or another program of its module: vmalert, which
# evaluates rules, or victoria-metrics and vmctl, with which benchmarks compare:
#
#   tools/vmagent/build.sh DIR [PROGRAM]
#
# victoria-metrics needs a C compiler: its releases use cgo for a faster zstd, and a comparison must too.
set -euo pipefail

if [ $# -lt 1 ] || [ $# -gt 2 ]; then
	echo "usage: $0 DIR [PROGRAM]" >&2
	exit 2
fi
program=${2:-vmagent}
mkdir -p "$1"
dir=$(cd "$1" && pwd)
cd "$(dirname "${BASH_SOURCE[0]}")"
cgo=0
[ "$program" != victoria-metrics ] || cgo=1
CGO_ENABLED=$cgo go build -o "$dir/" "github.com/VictoriaMetrics/VictoriaMetrics/app/$program"
