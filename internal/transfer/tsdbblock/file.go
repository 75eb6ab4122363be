package tsdbblock

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
)

// file is an open file of a block.
type file struct {
	*os.File
	size int64
}

func openFile(path string) (*file, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, damaged("the file %s is missing", filepath.Base(path))
	}
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &file{f, info.Size()}, nil
}

// read returns a part of the file in new memory.
func (f *file) read(offset, length int64) ([]byte, error) {
	if offset < 0 || length < 0 || length > f.size-offset {
		return nil, damaged("the file %s has %d bytes, and so no %d bytes at %d", filepath.Base(f.Name()), f.size, length, offset)
	}
	data := make([]byte, length)
	_, err := f.ReadAt(data, offset)
	return data, err
}

// window reads neighbouring records of a file with few calls. What it returns stays valid.
type window struct {
	file   *file
	offset int64
	data   []byte
}

// bytes returns length bytes at an offset. If it must read them, it reads up to ahead bytes.
func (w *window) bytes(offset, length, ahead int64) (_ []byte, err error) {
	if offset < w.offset || offset-w.offset > int64(len(w.data))-length {
		w.offset = offset
		if w.data, err = w.file.read(offset, max(length, min(ahead, w.file.size-offset))); err != nil {
			w.data = nil
			return nil, err
		}
	}
	return w.data[offset-w.offset:][:length], nil
}

// record returns the content of a record, and where the record ends. A record is a length, extra
// bytes that the length does not count, the rest of the content, and the checksum of the content.
func (w *window) record(offset, extra, ahead int64) (content []byte, end int64, err error) {
	head, err := w.bytes(offset, binary.MaxVarintLen32, ahead)
	if err != nil {
		return nil, 0, err
	}
	length, width := binary.Uvarint(head)
	if width <= 0 || length == 0 {
		return nil, 0, damaged("the file %s has no length at byte %d", filepath.Base(w.file.Name()), offset)
	}
	size := int64(width) + extra + int64(length) + crc32.Size
	whole, err := w.bytes(offset, size, ahead)
	if err != nil {
		return nil, 0, err
	}
	content, intact := checked(whole[width:])
	if !intact {
		return nil, 0, damaged("the file %s has a wrong checksum at byte %d", filepath.Base(w.file.Name()), offset)
	}
	return content, offset + size, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checked cuts off the checksum at the end, and reports whether it matches.
func checked(data []byte) (content []byte, intact bool) {
	content, sum := data[:len(data)-crc32.Size], data[len(data)-crc32.Size:]
	return content, crc32.Checksum(content, castagnoli) == binary.BigEndian.Uint32(sum)
}
