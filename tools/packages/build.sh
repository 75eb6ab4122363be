#!/usr/bin/env bash
# Builds everything that people install into a new or empty directory:
#
#   tools/packages/build.sh DIR
#
# In a clone, it builds the current commit, without changes that are not committed. Without git, it
# builds the files as they are. The same commit and version of Go give the same bytes, also from a
# source archive. Needs Go, and GNU's tar and coreutils. PLATFORMS may name fewer platforms than all.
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
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
umask 022

# What could change a binary or an archive on another machine.
export GOFLAGS='-trimpath -buildvcs=false' GOEXPERIMENT='' GOWORK=off GOAMD64=v1 GOARM64=v8.0 CGO_ENABLED=0 LC_ALL=C TZ=UTC

all='linux-amd64 linux-arm64 darwin-amd64 darwin-arm64'
read -ra platforms <<<"${PLATFORMS:-$all}"
for platform in "${platforms[@]}"; do
	if [[ " $all " != *" $platform "* ]]; then
		echo "PLATFORMS has $platform, which is none of: $all" >&2
		exit 2
	fi
done

mkdir "$tmp/source"
if [ -e .git ] && command -v git >/dev/null; then
	git diff --quiet HEAD || echo "$0: leaving out the changes that are not committed" >&2
	git archive HEAD
else
	tar -c --exclude={./.git,./bin,./data,node_modules} .
fi | tar -x --no-same-owner -C "$tmp/source"
cd "$tmp/source"
version=$(tools/packages/version.sh)
day=$(sed -n "s/^## $version (\(.*\))$/\1/p" CHANGELOG.md)
SOURCE_DATE_EPOCH=$(date -d "${day:?CHANGELOG.md has no date for $version}" +%s)
export SOURCE_DATE_EPOCH

go -C tools/packages build -o "$tmp/" ./image ./roots github.com/goreleaser/nfpm/v2/cmd/nfpm github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod
go run ./tools/manual bin/manual
chmod -R u=rwX,go=rX .
find . -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +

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

# pack DIR FILE... prints a tar file that depends only on the files' names, modes and contents.
pack() {
	tar -C "$1" --sort=name --format=ustar --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -c "${@:2}"
}

# package OS ARCH makes the archive of a binary and the list of its parts, and for Linux the deb and the rpm.
package() {
	local name=quorate-$version-$1-$2 format
	cp LICENSE "$tmp/licenses.txt" "$tmp/$name/"
	pack "$tmp" "$name" | gzip -n >"$dir/$name.tar.gz"
	"$tmp/cyclonedx-gomod" bin -json -std -noserial -notimestamp -version "v$version" -output "$dir/$name.cdx.json" "$tmp/$name/quorate"
	[ "$1" = linux ] || return 0
	for format in deb rpm; do
		ARCH=$2 VERSION=$version FILES=$tmp/$name "$tmp/nfpm" package --config packaging/nfpm.yaml --packager "$format" --target "$dir/"
	done
	install -D "$tmp/$name/quorate" "$dir/container/$2/quorate"
	image_archs+=("$2")
}

# print_dependencies prints the versions of Go, of the binaries' modules and of the console's npm packages.
print_dependencies() {
	go env GOVERSION
	go version -m "$tmp"/quorate-*/quorate | awk '$1 == "dep" { print $2, $3 }' | sort -u
	awk -F '"' '
		sub(/^.*node_modules\//, "", $2) { name = $2 }
		$2 == "version" { version = $4 }
		$2 == "dev" { name = "" }
		/^    }/ && name { print "npm:" name, version }
	' internal/ops/console/package-lock.json
}

# The build context of the image, and what installs it. The chart has links to the alerts and dashboards.
cp -RL packaging/container packaging/helm packaging/kubernetes "$dir/"
cp LICENSE "$tmp/licenses.txt" "$dir/container/"
mkdir "$dir/container/data"
"$tmp/roots" >"$dir/container/ca-certificates.crt"

image_archs=()
for platform in "${platforms[@]}"; do
	echo "building quorate $version for $platform"
	GOOS=${platform%-*} GOARCH=${platform#*-} go build -ldflags=-s -o "$tmp/quorate-$version-$platform/quorate" ./cmd/quorate
	package "${platform%-*}" "${platform#*-}"
done
prefix=$dir/quorate-$version
if [ ${#image_archs[@]} -gt 0 ]; then
	"$tmp/image" "$dir/container" "$version" "$prefix-image" "$tmp/layout" "${image_archs[@]}"
	pack "$tmp/layout" oci-layout index.json blobs >"$prefix-image.oci.tar"
fi
pack "$dir/helm" quorate | gzip -n >"$prefix.tgz" # a packaged chart is no more than that
pack "$dir" kubernetes | gzip -n >"$prefix-kubernetes.tar.gz"
print_dependencies >"$prefix-dependencies.txt"

cd "$dir"
find . -type f -printf '%P\n' | sort | xargs -d '\n' sha256sum >"$tmp/sums"
mv "$tmp/sums" SHA256SUMS
echo "quorate $version is in $dir"
