#!/usr/bin/env bash
# Installs Helm into DIR/helm/bin, or Kubernetes' control plane with its tools into DIR/kubernetes/bin:
#
#   tools/kubernetes/install.sh DIR helm|kubernetes
#
# They are conda-forge's builds, so this needs micromamba.
set -euo pipefail

case "$#:${2:-}" in
2:helm) packages=(kubernetes-helm=4.2.0) ;;
2:kubernetes) packages=(kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 jq openssl) ;;
*)
	echo "usage: $0 DIR helm|kubernetes" >&2
	exit 2
	;;
esac
exec "$(dirname "${BASH_SOURCE[0]}")/../conda.sh" "$1/$2" "${packages[@]}"
