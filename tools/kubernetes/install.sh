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
prefix=$1/$2
[ "$(cat "$prefix/installed" 2>/dev/null)" != "${packages[*]}" ] || exit 0
command -v micromamba >/dev/null || {
	echo "install micromamba, which installs ${packages[*]}" >&2
	exit 1
}
micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge "${packages[@]}"
echo "${packages[*]}" >"$prefix/installed"
