#!/usr/bin/env bash
# Installs the node_exporter that a benchmark scrapes, as DIR/node_exporter:
#
#   tools/node-exporter/install.sh DIR
#
# It is Debian's build. The package is only unpacked, because installing it needs root and starts a service.
set -euo pipefail

if [ $# -ne 1 ]; then
	echo "usage: $0 DIR" >&2
	exit 2
fi
[ ! -x "$1/node_exporter" ] || exit 0
command -v apt-get >/dev/null || {
	echo "this needs apt-get; or set QUORATE_NODE_EXPORTER to a node_exporter" >&2
	exit 1
}
package=$(mktemp -d)
trap 'rm -rf "$package"' EXIT
(cd "$package" && apt-get download -qq prometheus-node-exporter >&2 && dpkg-deb --extract ./*.deb .)
mkdir -p "$1"
cp "$package/usr/bin/prometheus-node-exporter" "$1/node_exporter"
