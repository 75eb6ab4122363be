#!/usr/bin/env bash
# Lowers the number of Quorate's pods:
#
#   scale-in.sh NAMESPACE STATEFULSET PODS
#
# It drains the last nodes, waits until their replicas have moved, stops their pods, and removes them
# from the cluster. It deletes no volume. If it is interrupted, run it again, or end the drains with
# `quorate ctl nodes undrain`. Needs kubectl and jq.
set -euo pipefail

if [ $# -ne 3 ] || ! [[ $3 =~ ^[1-9][0-9]*$ ]]; then
	echo "usage: $0 NAMESPACE STATEFULSET PODS" >&2
	exit 2
fi
namespace=$1 name=$2 pods=$3

fail() {
	echo "$*" >&2
	exit 1
}
kube() { kubectl --namespace="$namespace" "$@"; }
ctl() { kube exec "$name-0" -- quorate ctl "$@"; }

# nodes FILTER applies a filter of jq to the list of nodes.
nodes() {
	ctl nodes list -o json | jq -r --argjson pods "$pods" '
		def surplus: (.name | split("-") | last | tonumber) >= $pods;
		def staying: map(select((surplus | not) and .state == "active"));
		def leaving: map(select(surplus and .state != "removed"));
		def zones: map(.zone) | unique | length;
		def id: .name + "/" + .incarnation;'"$1"
}

before=$(kube get "statefulset/$name" -o 'jsonpath={.spec.replicas}')
[ "$pods" -le "$before" ] || fail "$name has $before pods, which is fewer than $pods"
factor=$(ctl policies list -o json | jq 'map(.replicas) | max')
staying=$(nodes 'staying | length')
[ "$staying" -ge "$factor" ] || fail "the replication factor is $factor, but only $staying active nodes would stay"
keeps_zones=$(nodes "(staying | zones) >= ([(staying + leaving | zones), $factor] | min)")
[ "$keeps_zones" = true ] || fail "the first $pods pods are in too few zones; move one of them first (docs/kubernetes.md)"

while :; do
	active=$(nodes 'leaving[] | select(.state != "draining") | id')
	for node in $active; do
		ctl nodes drain "$node"
	done
	busy=$(nodes 'leaving | map(select(.state != "draining" or .replicas > 0 or .meta) | "\(.name) (\(.replicas) replicas)") | join(", ")')
	[ -n "$busy" ] || break
	echo "waiting for $busy"
	sleep 5
done

# The admission policy in guard.yaml asks for a new value of this annotation.
kube patch "statefulset/$name" --type=merge \
	--patch="$(jq -n --argjson pods "$pods" '{metadata: {annotations: {"quorate/drained": (now | todate)}}, spec: {replicas: $pods}}')"
drained=$(nodes 'leaving[] | id')
for node in $drained; do
	kube wait --for=delete --timeout=10m "pod/${node%/*}"
	ctl nodes remove --yes "$node"
done

echo "$name has $pods pods. If your values or kustomization.yaml have a number, set it to $pods."
claims=$(nodes 'map(select(surplus) | "data-" + .name) | unique | join(" ")')
if [ -n "$claims" ]; then
	echo "Removed nodes cannot rejoin, so delete their volumes before you scale out again:"
	echo "  kubectl --namespace=$namespace delete pvc --ignore-not-found $claims"
fi
