package tsdbblock

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/oklog/ulid/v2"
	"golang.org/x/sync/errgroup"
)

const (
	// listedAtOnce is the number of blocks whose metadata are read at the same time.
	listedAtOnce = 16
	// mostMetaBytes limits meta.json, which names every source of a block.
	mostMetaBytes = 64 << 20

	tenantMark = "tenant-deletion-mark.json"
	// markersFolder is where Cortex marks deleted tenants. Mimir does so in their own folders.
	markersFolder = "__markers__"
)

// ListDirectory returns the blocks at a path: a block, a directory of blocks, or one with a folder for each
// tenant. It reads only the folder of tenant, if there is one.
func ListDirectory(ctx context.Context, dir, tenant string, logger *slog.Logger) ([]*Block, error) {
	if _, err := os.Stat(filepath.Join(dir, MetaFile)); !errors.Is(err, fs.ErrNotExist) {
		b := &Block{Name: dir, place: directory(dir)}
		err := b.load(ctx)
		b.Marked = false // whoever names a block wants it
		return []*Block{b}, err
	}
	folders, err := directory(dir).folders(ctx)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(folders, "wal") && !slices.Contains(folders, "chunks_head") {
		return list(ctx, directory(dir), folders, tenant)
	}
	if !slices.ContainsFunc(folders, isULID) {
		return nil, fmt.Errorf("%s is a TSDB directory without blocks: its samples are in the head (wal, chunks_head), which cannot be imported; import a snapshot by Prometheus' admin API, which has them in a block", dir)
	}
	logger.Warn("the head is not imported: it has the samples that are not yet in a block, about the last 2 to 3 hours (a snapshot by Prometheus' admin API has them in a block)", "path", dir)
	return list(ctx, directory(dir), folders, tenant)
}

// List is ListDirectory for a bucket.
func (b *Bucket) List(ctx context.Context, tenant string) ([]*Block, error) {
	folders, err := b.folders(ctx)
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", b.URL, err)
	}
	return list(ctx, b, folders, tenant)
}

func isULID(name string) bool {
	_, err := ulid.ParseStrict(name)
	return err == nil
}

func newBlock(p place, tenant, id string) *Block {
	b := &Block{Tenant: tenant, place: p, folder: path.Join(tenant, id)}
	b.Name, b.Meta.ULID = p.name(b.folder), ulid.MustParseStrict(id)
	return b
}

func list(ctx context.Context, p place, folders []string, tenant string) (blocks []*Block, err error) {
	slices.Sort(folders)
	for _, name := range folders {
		if isULID(name) {
			blocks = append(blocks, newBlock(p, "", name))
		}
	}
	ofTenants := len(blocks) == 0
	if ofTenants {
		if blocks, err = listTenants(ctx, p, folders, tenant); err != nil {
			return nil, err
		}
	}
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(listedAtOnce)
	for _, b := range blocks {
		work.Go(func() error { return b.load(ctx) })
	}
	if err := work.Wait(); err != nil {
		return nil, err
	}
	// Folders with blocks of Prometheus are its snapshots, not tenants.
	if ofTenants && !slices.ContainsFunc(blocks, func(b *Block) bool { return b.Thanos != nil }) {
		return nil, fmt.Errorf("%s is neither a TSDB block nor a directory of blocks, and has no tenants' folders with blocks of Cortex or Mimir", p.name(""))
	}
	return blocks, nil
}

// listTenants returns the blocks in the folders of tenants, with their files.
func listTenants(ctx context.Context, p place, folders []string, only string) (blocks []*Block, err error) {
	var markers map[string]int64
	if slices.Contains(folders, markersFolder) {
		if markers, err = p.files(ctx, markersFolder); err != nil {
			return nil, fmt.Errorf("list %s: %w", p.name(markersFolder), err)
		}
	}
	if slices.Contains(folders, only) {
		folders = []string{only}
	}
	for _, tenant := range folders {
		if tenant == "lost+found" || tenant == markersFolder || tenant == "__mimir_cluster" {
			continue
		}
		files, err := p.files(ctx, tenant)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", p.name(tenant), err)
		}
		_, byMimir := files["markers/"+tenantMark]
		_, byCortex := markers[tenant+"/"+tenantMark]
		for _, b := range blocksOf(p, tenant, files) {
			b.TenantDeleted = byMimir || byCortex
			blocks = append(blocks, b)
		}
	}
	return blocks, nil
}

// blocksOf divides the files of a tenant into blocks.
func blocksOf(p place, tenant string, files map[string]int64) (blocks []*Block) {
	byID := map[string]map[string]int64{}
	for name, size := range files {
		id, file, _ := strings.Cut(name, "/")
		if !isULID(id) {
			continue
		}
		if byID[id] == nil {
			byID[id] = map[string]int64{}
		}
		byID[id][file] = size
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		b := newBlock(p, tenant, id)
		b.files = byID[id]
		blocks = append(blocks, b)
	}
	return blocks
}

// load reads the block's metadata, and notes the damage that shows without reading its series.
func (b *Block) load(ctx context.Context) error {
	err := b.inspect(ctx)
	_, local := b.Directory()
	switch {
	case err == nil:
	case errors.Is(err, ErrDamaged):
		b.Damage = err
	case local: // such as a link to a disk that is not mounted
		b.Damage = damaged("%w", err)
	default:
		return fmt.Errorf("block %s: %w", b.Name, err)
	}
	return nil
}

func (b *Block) inspect(ctx context.Context) (err error) {
	if b.files == nil {
		if b.files, err = b.place.files(ctx, b.folder); err != nil {
			return err
		}
	}
	_, b.Marked = b.files[DeletionMark]
	size, finished := b.files[MetaFile]
	if b.Unfinished = !finished; b.Unfinished {
		return nil
	}
	if size > mostMetaBytes {
		return damaged("%s has %d bytes, and may have %d", MetaFile, size, mostMetaBytes)
	}
	meta, err := b.place.read(ctx, path.Join(b.folder, MetaFile), 0, size)
	if err != nil {
		return err
	}
	if err := b.decodeMeta(meta); err != nil {
		return err
	}
	if err := b.checkFiles(); err != nil {
		return err
	}
	size = b.files[indexFile]
	toc, err := b.place.read(ctx, path.Join(b.folder, indexFile), size-tocBytes, tocBytes)
	if err != nil {
		return err
	}
	_, err = decodeTOC(toc, size)
	return err
}
