// Command image makes the container image from its build context, without a container engine:
//
//	image CONTEXT VERSION PREFIX LAYOUT ARCH...
//
// It writes PREFIX-ARCH.tar for each architecture in the format of docker save, which every engine
// loads, but which has one architecture for a name. The directory LAYOUT gets all as an OCI index,
// for registries. All times are SOURCE_DATE_EPOCH.
//
// The image must equal what packaging/container/Dockerfile gives. `make test-packages` compares them.
package main

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// user is the user and the group of the server.
const user = 65532

func main() {
	seconds, err := strconv.ParseInt(os.Getenv("SOURCE_DATE_EPOCH"), 10, 64)
	if err != nil || len(os.Args) < 6 {
		fmt.Fprintln(os.Stderr, "usage: SOURCE_DATE_EPOCH=SECONDS image CONTEXT VERSION PREFIX LAYOUT ARCH...")
		os.Exit(2)
	}
	b := builder{context: os.Args[1], version: os.Args[2], created: time.Unix(seconds, 0).UTC()}
	if err := b.write(os.Args[3], os.Args[4], os.Args[5:]); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

type builder struct {
	context, version string
	created          time.Time
}

func (b builder) write(prefix, layoutDir string, archs []string) error {
	// Podman would put a short name below localhost/, where Kubernetes does not look for it.
	tag, err := name.NewTag("docker.io/library/quorate:" + b.version)
	if err != nil {
		return err
	}
	var index v1.ImageIndex = empty.Index
	for _, arch := range archs {
		image, err := b.image(arch)
		if err != nil {
			return err
		}
		if err := tarball.WriteToFile(prefix+"-"+arch+".tar", tag, image); err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}},
		})
	}
	dir, err := layout.Write(layoutDir, empty.Index)
	if err != nil {
		return err
	}
	return dir.AppendIndex(index, layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": tag.String(),
		"io.containerd.image.name":          tag.String(),
	}))
}

func (b builder) image(arch string) (v1.Image, error) {
	files, err := b.files(arch)
	if err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files)), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	created := v1.Time{Time: b.created}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err = mutate.ConfigFile(image, &v1.ConfigFile{
		OS: "linux", Architecture: arch, Created: created, RootFS: v1.RootFS{Type: "layers"}, Config: b.config(),
	})
	if err != nil {
		return nil, err
	}
	return mutate.Append(image, mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "make release"}})
}

func (b builder) config() v1.Config {
	return v1.Config{
		Labels: map[string]string{
			"org.opencontainers.image.title":    "Quorate",
			"org.opencontainers.image.version":  b.version,
			"org.opencontainers.image.licenses": "Apache-2.0",
		},
		Env:          []string{"PATH=/usr/bin"},
		User:         fmt.Sprintf("%d:%[1]d", user),
		Volumes:      map[string]struct{}{"/var/lib/quorate": {}},
		ExposedPorts: map[string]struct{}{"9240/tcp": {}, "9241/tcp": {}},
		Healthcheck:  &v1.HealthConfig{Test: []string{"CMD", "quorate", "ctl", "ready"}, StartPeriod: time.Minute},
		Entrypoint:   []string{"quorate"},
		Cmd:          []string{"--config.file=/etc/quorate/quorate.yml"},
	}
}

// files returns the image's only layer as a tar file.
func (b builder) files(arch string) ([]byte, error) {
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	for _, f := range []struct {
		path, source string // a directory has no source
		mode         int64
		owner        int
	}{
		{"etc/", "", 0o755, 0},
		{"etc/quorate/", "", 0o755, 0},
		{"etc/quorate/quorate.yml", "quorate.yml", 0o644, 0},
		{"etc/ssl/", "", 0o755, 0},
		{"etc/ssl/certs/", "", 0o755, 0},
		{"etc/ssl/certs/ca-certificates.crt", "ca-certificates.crt", 0o644, 0},
		{"licenses/", "", 0o755, 0},
		{"licenses/LICENSE", "LICENSE", 0o644, 0},
		{"licenses/licenses.txt", "licenses.txt", 0o644, 0},
		{"tmp/", "", 0o755, user},
		{"usr/", "", 0o755, 0},
		{"usr/bin/", "", 0o755, 0},
		{"usr/bin/quorate", arch + "/quorate", 0o755, 0},
		{"var/", "", 0o755, user},
		{"var/lib/", "", 0o755, user},
		{"var/lib/quorate/", "", 0o755, user},
	} {
		var content []byte
		if f.source != "" {
			var err error
			if content, err = os.ReadFile(filepath.Join(b.context, f.source)); err != nil {
				return nil, err
			}
		}
		header := &tar.Header{Name: f.path, Mode: f.mode, Uid: f.owner, Gid: f.owner, Size: int64(len(content)), ModTime: b.created}
		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write(content); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return layer.Bytes(), err
}
