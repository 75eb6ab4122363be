#!/usr/bin/env bash
# Installs the S3 server with which the archive is tested, as DIR/minio/bin/minio:
#
#   tools/minio/install.sh DIR
#
# It is conda-forge's build, so this needs micromamba.
set -euo pipefail

if [ $# -ne 1 ]; then
	echo "usage: $0 DIR" >&2
	exit 2
fi
[ ! -x "$1/minio/bin/minio" ] || exit 0
command -v micromamba >/dev/null || {
	echo "install micromamba, or set QUORATE_MINIO to a MinIO server" >&2
	exit 1
}
micromamba create --yes --quiet --prefix "$1/minio" --channel conda-forge minio-server
