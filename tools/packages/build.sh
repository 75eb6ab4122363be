#!/usr/bin/env bash
# Builds everything that people install into a new or empty directory:
#
#   tools/packages/build.sh DIR
#
# It builds the current commit, without changes that are not committed. The same commit
# and version of Go give the same bytes. Needs Go, git and GNU tar.
set -euo pipefail

if [ $# -ne 1 ]; then
	echo "usage: $0 DIR" >&2
	exit 2
fi
mkdir -p "$1"
dir=$(cd "$1" && pwd)
if [ -n "$(ls -A "$dir")" ]; then
	echo "$dir is not empty" >&2
	exit 1
fi
cd "$(dirname "${BASH_SOURCE[0]}")"
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
umask 022

# What could change a binary or an archive on another machine.
export GOFLAGS='' GOEXPERIMENT='' GOWORK=off GOAMD64=v1 GOARM64=v8.0 CGO_ENABLED=0 LC_ALL=C TZ=UTC
go build -trimpath -o "$tmp/" github.com/goreleaser/nfpm/v2/cmd/nfpm github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod

# Go writes the tag or commit of a clean clone into the binaries.
git clone -q "$(git rev-parse --show-toplevel)" "$tmp/source"
cd "$tmp/source"
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
git ls-files -z | xargs -0 touch -d "@$SOURCE_DATE_EPOCH"

# print_licenses prints the licenses of everything that the binaries contain.
print_licenses() {
	local module folder file
	printf '==> Go\n\n'
	cat "$(go env GOROOT)/LICENSE"
	go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' ./cmd/quorate | sort -u |
		while read -r module folder; do
			for file in "$folder"/{LICEN[CS]E,COPYING,NOTICE}*; do
				[ -f "$file" ] || continue
				printf '\n==> %s: %s\n\n' "$module" "${file##*/}"
				cat "$file"
			done
		done
	printf '\n==> the web console\n\n'
	cat internal/ops/console/dist/licences.txt
}
print_licenses >"$tmp/licenses.txt"

# archive OS ARCH makes the archive of a binary, and the list of its parts.
archive() {
	local name=quorate-$version-$1-$2
	mv "$tmp/$1-$2" "$tmp/$name"
	cp LICENSE "$tmp/licenses.txt" "$tmp/$name/"
	tar -C "$tmp" --sort=name --format=ustar --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -c "$name" |
		gzip -9n >"$dir/$name.tar.gz"
	"$tmp/cyclonedx-gomod" bin -json -std -noserial -notimestamp -version "v$version" -output "$dir/$name.cdx.json" "$tmp/$name/quorate"
}

# package ARCH makes the packages for Linux distributions.
package() {
	local format
	for format in deb rpm; do
		ARCH=$1 VERSION=$version FILES=$tmp/quorate-$version-linux-$1 \
			"$tmp/nfpm" package --config packaging/nfpm.yaml --packager "$format" --target "$dir/"
	done
}

for platform in linux-amd64 linux-arm64 darwin-amd64 darwin-arm64; do
	GOOS=${platform%-*} GOARCH=${platform#*-} go build -trimpath -buildvcs=true -ldflags=-s -o "$tmp/$platform/quorate" ./cmd/quorate
done
version=$(go version -m "$tmp/linux-amd64/quorate" | awk '$1 == "mod" { sub(/^v/, "", $3); print $3 }')

# The build context of the image, and what installs it. The chart has links to the alerts and dashboards.
cp -RL packaging/container packaging/helm packaging/kubernetes "$dir/"
mkdir "$dir/container/data"
go -C tools/packages run ./roots >"$dir/container/ca-certificates.crt"
for arch in amd64 arm64; do
	install -D "$tmp/linux-$arch/quorate" "$dir/container/$arch/quorate"
	archive linux "$arch"
	archive darwin "$arch"
	package "$arch"
done
cd "$dir"
find . -type f ! -name SHA256SUMS -printf '%P\n' | sort | xargs -d '\n' sha256sum >"$tmp/sums"
mv "$tmp/sums" SHA256SUMS
