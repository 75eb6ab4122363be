#!/usr/bin/env bash
# Builds the server and runs it through the scenarios of benchmarks/scenarios,
# those named or all: restart rollover idle history beside-queries neighbour limits
# cluster-write cluster-idle. "history" needs the real Prometheus, of tools/prometheus or as built before in
# PROMETHEUS=FILE. "fleet", "raw-reads", "real-pace", "months" and "backfill", which build VictoriaMetrics, "wide", and "explosion", which needs root,
# run only if they are named. So do "cold" and "archive-write", which install MinIO.
# So does "day", which takes hours and leaves its results in ./day.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

tmp=$(mktemp -d "${TMPDIR:-/tmp}/quorate-scenarios.XXXXXX")
trap 'rm -rf "$tmp"' EXIT
go build -o "$tmp/" ./cmd/quorate ./benchmarks/scenarios
for name in "${@:-restart rollover idle history beside-queries neighbour limits cluster-write cluster-idle}"; do
	for scenario in $name; do
		printf '## %s\n\n' "$scenario"
		more=()
		if [ "$scenario" = history ]; then
			if [ -z "${PROMETHEUS:-}" ]; then
				tools/prometheus/build.sh "$tmp"
				PROMETHEUS=$tmp/prometheus
			fi
			more=(--prometheus "$PROMETHEUS")
		elif [ "$scenario" = months ] || [ "$scenario" = backfill ]; then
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
