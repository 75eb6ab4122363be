package packages

import (
	"crypto/x509"
	"strings"
	"testing"
)

// loadImage returns the manual's command that loads the image into Docker.
func loadImage(t *testing.T) string {
	t.Helper()
	return documented(t, "docker load -i bin/packages/quorate-"+version(t)+"-image-amd64.tar")
}

// useImage runs the released image. It then upgrades to one of the Dockerfile, with an archive.
func useImage(t *testing.T, s system) {
	t.Helper()
	image := "quorate:" + version(t)
	start := documented(t, "docker run -d --name quorate -p 127.0.0.1:9240:9240 -v quorate:/var/lib/quorate "+image)
	awaitReady := until(documented(t, "docker exec quorate quorate ctl ready"))
	write, query := firstLinesWithToken(t, "TOKEN=$(docker cp quorate:/var/lib/quorate/tokens/admin - | tar -xO)")
	s.shell(t, loadImage(t)+"\n"+start+awaitReady+write+"\n"+query)
	checkVersion(t, s.shell(t, "docker exec quorate quorate --version"))
	if roots := s.shell(t, "docker cp quorate:/etc/ssl/certs/ca-certificates.crt - | tar -xO"); !x509.NewCertPool().AppendCertsFromPEM([]byte(roots)) {
		t.Error("the image has no root certificates")
	}

	released := describeImage(t, s, image)
	for _, builder := range []string{"DOCKER_BUILDKIT=0 ", "DOCKER_BUILDKIT=1 "} {
		s.shell(t, builder+documented(t, "docker build -t "+image+" bin/packages/container"))
		if built := describeImage(t, s, image); built != released {
			t.Errorf("%sand the Dockerfile give\n%s\nbut the released image has\n%s", builder, built, released)
		}
	}

	s.shell(t, documented(t, "docker stop quorate")+`
		test "$(docker wait quorate)" = 0
		`+documented(t, "docker rm quorate")+`
		cp bin/packages/container/quorate.yml .
		chown 65532 bucket.yml
		chmod 400 bucket.yml
		`+uncommentArchive+"quorate.yml")
	mounts := documented(t, `-v "$PWD/bucket.yml:/etc/quorate/bucket.yml:ro"`) + ` -v "$PWD/quorate.yml:/etc/quorate/quorate.yml"`
	s.shell(t, strings.Replace(start, "-d", "-d --health-interval=1s "+mounts, 1)+awaitReady+query+`
		docker exec quorate quorate ctl backups create test`+until(`docker ps --filter health=healthy | grep quorate`))
}

// describeImage returns the settings of an image, and the owners, modes and hashes of its files.
// It leaves out what Docker's two builders do differently.
func describeImage(t *testing.T, s system, image string) string {
	t.Helper()
	return s.shell(t, `
		docker image inspect `+image+` | jq -S '.[0].Config | del(.Image, .ArgsEscaped, .WorkingDir)'
		cd "$(mktemp -d -p /mnt)"
		docker export "$(docker create `+image+`)" | tar -x
		find . -mindepth 1 \( ! -type d -o -empty \) -printf '%p %U:%G %m\n' | sort
		find . -type f -exec sha256sum {} + | sort`)
}

// loadElsewhere gives the images to other programs than Docker. `kind load image-archive` runs
// containerd's import in its nodes.
func loadElsewhere(t *testing.T, s system) {
	t.Helper()
	s.shell(t, "version="+version(t)+`
		image=docker.io/library/quorate:$version files=bin/packages/quorate-$version-image
		for file in $files-amd64.tar $files.oci.tar; do
			podman load -i $file
			podman rmi $image
			ctr --namespace=k8s.io images import --all-platforms --digests - <$file
			ctr --namespace=k8s.io images list --quiet | grep -Fx $image
			ctr --namespace=k8s.io images remove $image
		done
		skopeo copy --all oci-archive:$files.oci.tar oci:copied
		for binary in bin/packages/container/*/quorate; do
			arch=$(basename "${binary%/*}")
			skopeo --override-arch=$arch inspect --config oci:copied >config.json
			skopeo inspect --config docker-archive:$files-$arch.tar | diff - config.json
			test "$(jq -r .architecture config.json)" = $arch
			layer=$(skopeo --override-arch=$arch inspect oci:copied | jq -r '.Layers[0]')
			tar -xzOf copied/blobs/${layer/://} usr/bin/quorate | cmp - $binary
		done`)
}
