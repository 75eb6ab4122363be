package tsdbshard

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/internal/base/cursor"
	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/tsdbshard/chunk"
)

const (
	// leastRunBytes is the smallest run. Blocks that are smaller together are left to the page cache.
	leastRunBytes = 8 << 20
	// runBufferBytes is how much of a run is read at once.
	runBufferBytes = 64 << 10
	// spillFiles is the number of files over which the order is spread. Each is removed when it has
	// been read, so they shrink while the canonical block grows.
	spillFiles = 16
	// spillHeadBytes are the length and the CRC-32C before a record.
	spillHeadBytes = 8 + 4
)

// errSpill does not wrap ErrDamaged, because the replica is sound.
var errSpill = errors.New("it does not hold what was written to it")

// reorderedRows reads the rows of a view's blocks, which ascend by ref, in another order. It reads each
// page once, by an external merge sort: a run is a range of refs, sorted in memory and spilled to
// temporary files. A ref tells its run, so the merge needs no heap. Memory grows with the square root
// of the blocks' size, and is 16 MiB for 4 GiB.
type reorderedRows struct {
	view *View
	g    *gatherer
	// lasts has the last ref of each run. Later refs are read from their blocks.
	lasts   []uint32
	files   []spillFile
	perFile int // places of the order
	place   int // of the next series

	runs   []*bufio.Reader // in the current file
	record []byte
}

// spillFile has the records of a range of places, run after run.
type spillFile struct {
	file durable.File // nil while it is closed
	path string       // empty if it does not exist
	ends []int64      // of the runs
	size int64
}

// runRecord is the record of a series in the memory of a run.
type runRecord struct{ place, from, to int }

// sort prepares the reading of all refs in an order. close must follow, also after an error.
func (r *reorderedRows) sort(order []uint32, yield func() error) error {
	v, cfg, total := r.view, &r.view.shard.cfg, bytesOf(r.view.files)
	runBytes := cmp.Or(cfg.runBytes, max(leastRunBytes, int(math.Sqrt(float64(total)*runBufferBytes))))
	if total <= int64(runBytes) {
		return nil
	}
	rows, err := rowsOf(v.files)
	if err != nil {
		return err
	}
	places := make([]uint32, len(order))
	for place, ref := range order {
		places[ref] = uint32(place)
	}
	r.files, r.perFile = make([]spillFile, spillFiles), len(order)/spillFiles+1
	w := runWriter{rows: rows, run: make([]byte, 0, runBytes+runBytes/8), out: bufio.NewWriterSize(nil, writeBufferBytes), yield: yield}
	for ref := uint32(0); ref < v.next && cfg.hasRoom(int64(runBytes)); {
		for w.run, w.records = w.run[:0], w.records[:0]; ref < v.next && len(w.run) < runBytes; ref++ {
			if err := w.add(v, r.g, ref, int(places[ref])); err != nil {
				return err
			}
		}
		if err := r.spill(&w); err != nil {
			return err
		}
		r.lasts = append(r.lasts, ref-1)
	}
	for i := range r.files {
		err = errors.Join(err, r.files[i].close())
	}
	return err
}

// runWriter collects the records of one run after the other.
type runWriter struct {
	rows    []*fileRows
	run     []byte
	records []runRecord
	out     *bufio.Writer
	yield   func() error
	// Scratch space.
	parts     []part
	exemplars []exemplarRow
}

// add adds what the blocks have of the next ref.
func (w *runWriter) add(v *View, g *gatherer, ref uint32, place int) (err error) {
	gone := v.tombstones.of(ref)
	w.parts = w.parts[:0]
	for _, r := range w.rows {
		if !r.more || r.Ref() != ref {
			continue
		}
		if w.parts, err = r.take(g, w.parts, gone); err != nil {
			return err
		}
	}
	if w.exemplars, err = v.appendFlushedExemplars(w.exemplars[:0], ref, gone); err != nil {
		return err
	}
	from := len(w.run)
	w.run = appendSpilled(w.run, ref, w.parts, w.exemplars)
	w.records = append(w.records, runRecord{place: place, from: from, to: len(w.run)})
	return w.yield()
}

// spill sorts a run and appends it to the files.
func (r *reorderedRows) spill(w *runWriter) (err error) {
	slices.SortFunc(w.records, func(a, b runRecord) int { return a.place - b.place })
	cfg, records := &r.view.shard.cfg, w.records
	for i := range r.files {
		f := &r.files[i]
		for w.out.Reset(f.file); len(records) > 0 && records[0].place/r.perFile == i; records = records[1:] {
			if f.file == nil {
				if f.file, f.path, err = cfg.Disk.CreateTemporary(filepath.Join(cfg.Dir, reorderedPrefix())); err != nil {
					return err
				}
				w.out.Reset(f.file)
			}
			n, err := w.out.Write(w.run[records[0].from:records[0].to])
			if err := cmp.Or(err, w.yield()); err != nil {
				return err
			}
			f.size += int64(n)
		}
		if err := w.out.Flush(); err != nil {
			return err
		}
		f.ends = append(f.ends, f.size)
	}
	return nil
}

// appendNext appends the samples and exemplars of the next ref in the order, without those that its
// tombstones delete. Their bytes are valid until the next call.
func (r *reorderedRows) appendNext(parts []part, exemplars []exemplarRow, ref uint32, gone tombstoneList) (_ []part, _ []exemplarRow, err error) {
	place := r.place
	r.place++
	if run, _ := slices.BinarySearch(r.lasts, ref); run < len(r.lasts) {
		if err := r.read(place/r.perFile, run, ref); err != nil {
			return nil, nil, fmt.Errorf("temporary file %s: %w", r.files[place/r.perFile].path, err)
		}
		return readSpilled(parts, exemplars, r.record)
	}
	for _, f := range r.view.files {
		if parts, err = f.appendParts(r.g, parts, ref, gone); err != nil {
			return nil, nil, err
		}
	}
	exemplars, err = r.view.appendFlushedExemplars(exemplars, ref, gone)
	return parts, exemplars, err
}

// read reads the next record of a run, and checks that it is that of a ref.
func (r *reorderedRows) read(file, run int, ref uint32) error {
	if r.files[file].file == nil {
		if err := r.moveTo(file); err != nil {
			return err
		}
	}
	r.record = slices.Grow(r.record[:0], spillHeadBytes)[:spillHeadBytes]
	if _, err := io.ReadFull(r.runs[run], r.record); err != nil {
		return err
	}
	n, sum := binary.LittleEndian.Uint64(r.record), binary.LittleEndian.Uint32(r.record[8:])
	if n > uint64(r.files[file].size) {
		return errSpill
	}
	r.record = slices.Grow(r.record[:0], int(n))[:n]
	if _, err := io.ReadFull(r.runs[run], r.record); err != nil {
		return err
	}
	if n == 0 || sum != spillChecksum(ref, r.record) {
		return errSpill
	}
	return nil
}

// moveTo opens a file, and removes those before it.
func (r *reorderedRows) moveTo(file int) error {
	if err := r.remove(r.files[:file]); err != nil {
		return err
	}
	f := &r.files[file]
	opened, err := r.view.shard.cfg.Disk.Open(f.path)
	if err != nil {
		return err
	}
	f.file = opened
	from := int64(0)
	for run, end := range f.ends {
		if run == len(r.runs) {
			r.runs = append(r.runs, bufio.NewReaderSize(nil, runBufferBytes))
		}
		r.runs[run].Reset(io.NewSectionReader(opened, from, end-from))
		from = end
	}
	return nil
}

// close removes the files that are left.
func (r *reorderedRows) close() error { return r.remove(r.files) }

func (r *reorderedRows) remove(files []spillFile) (err error) {
	for i := range files {
		f := &files[i]
		if err = errors.Join(err, f.close()); f.path == "" {
			continue
		}
		if failed := r.view.shard.cfg.Disk.Remove(f.path); !errors.Is(failed, fs.ErrNotExist) { // a Restore removes it too
			err = errors.Join(err, failed)
		}
		f.path = ""
	}
	return err
}

func (f *spillFile) close() (err error) {
	if f.file != nil {
		f.file, err = nil, f.file.Close()
	}
	return err
}

// spillChecksum begins with the ref, so that the record of another series fails too.
func spillChecksum(ref uint32, body []byte) uint32 {
	return crc32.Update(ref, crc32.MakeTable(crc32.Castagnoli), body)
}

// appendSpilled appends the record of a series. No other process reads it.
func appendSpilled(dst []byte, ref uint32, parts []part, exemplars []exemplarRow) []byte {
	head := len(dst)
	dst = binary.AppendUvarint(append(dst, make([]byte, spillHeadBytes)...), uint64(len(parts)))
	for i := range parts {
		c := &parts[i].Chunk
		dst = binary.AppendUvarint(append(dst, byte(c.Kind)), uint64(c.Rows))
		dst = binary.AppendVarint(binary.AppendVarint(dst, c.MinTime), c.MaxTime-c.MinTime)
		dst = cursor.AppendBytes(cursor.AppendBytes(cursor.AppendBytes(dst, c.Times), c.Starts), c.Values)
	}
	for _, e := range exemplars {
		dst = cursor.AppendBytes(binary.AppendUvarint(binary.AppendVarint(dst, e.t), e.bits), e.labels)
	}
	body := dst[head+spillHeadBytes:]
	binary.LittleEndian.PutUint64(dst[head:], uint64(len(body)))
	binary.LittleEndian.PutUint32(dst[head+8:], spillChecksum(ref, body))
	return dst
}

// readSpilled appends the content of a record's body, which it aliases.
func readSpilled(parts []part, exemplars []exemplarRow, body []byte) ([]part, []exemplarRow, error) {
	c := cursor.Cursor{B: body}
	for range c.Count(1) {
		parts = append(parts, part{})
		p := &parts[len(parts)-1]
		p.Kind, p.Rows, p.MinTime = chunk.Kind(c.U8()), int(c.Uvarint()), c.Varint()
		p.MaxTime, p.Times, p.Starts, p.Values = p.MinTime+c.Varint(), c.Bytes(), c.Bytes(), c.Bytes()
	}
	for len(c.B) > 0 && !c.Bad {
		exemplars = append(exemplars, exemplarRow{t: c.Varint(), bits: c.Uvarint(), labels: c.Bytes()})
	}
	return parts, exemplars, c.Finish(errSpill, "record of a temporary file")
}
