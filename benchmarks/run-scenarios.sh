#!/usr/bin/env bash
# Builds the server, and runs the named scenarios of benchmarks/scenarios with their defaults:
#
#   benchmarks/run-scenarios.sh fleet months
#
# Without names, it runs four short ones. It builds VictoriaMetrics and installs
# MinIO where a scenario needs them. "explosion" needs root. "day" takes hours, and writes to ./day.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

tmp=$(mktemp -d "${TMPDIR:-/tmp}/quorate-scenarios.XXXXXX")
trap 'rm -rf "$tmp"' EXIT
go build -o "$tmp/" ./cmd/quorate ./benchmarks/scenarios
for name in "${@:-restart beside-queries cluster-write cluster-idle}"; do
	for scenario in $name; do
		printf '## %s\n\n' "$scenario"
		more=()
		if [ "$scenario" = months ] || [ "$scenario" = backfill ]; then
			tools/vmagent/build.sh "$tmp" victoria-metrics
			more=(--victoriametrics "$tmp/victoria-metrics")
		elif [ "$scenario" = cold ] || [ "$scenario" = archive-write ]; then
			[ -n "${QUORATE_MINIO:-}" ] || tools/minio/install.sh "$tmp"
			more=(--minio "${QUORATE_MINIO:-$tmp/minio/bin/minio}")
		fi
		"$tmp/scenarios" --quorate "$tmp/quorate" --dir "$tmp" "$scenario" ${more[@]+"${more[@]}"}
		echo
	done
done
