package logstore

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/raftset/record"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const segmentBytes = 64 << 10

func options(dir string) Options {
	return Options{Dir: dir, SegmentBytes: segmentBytes, Logger: slog.New(slog.DiscardHandler)}
}

// newFiles makes the files of a replica that was never started.
func newFiles(t testing.TB) *Files {
	t.Helper()
	f := &Files{Dir: t.TempDir(), Set: 7, Replica: 3, Publish: durable.WriteFile}
	for _, err := range []error{
		os.Mkdir(filepath.Join(f.Dir, LogDir), 0o700),
		f.SaveVote(Vote{Term: 1}),
		f.SaveMark(Mark{Clean: true}),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return f
}

// openLog opens and starts a replica's log, as a replica with its snapshot at
// an index does.
func (f *Files) openLog(t testing.TB, open Opener, snapshot uint64) (*Log, error) {
	t.Helper()
	l, err := f.OpenLog(Config{
		Open: open, SegmentBytes: segmentBytes, Logger: slog.New(slog.DiscardHandler), TrailingBytes: 1 << 20,
		Snapshot: func() uint64 { return snapshot }, Fail: func(err error) { t.Error(err) },
	})
	if err != nil {
		return nil, err
	}
	if err := l.Scan(func(*raft.Log) error { return nil }); err != nil {
		return nil, err
	}
	return l, l.Start()
}

// entry returns a log entry of some size that differs from those of other
// indexes and terms.
func entry(index, term uint64, size int) *raft.Log {
	return &raft.Log{Index: index, Term: term, Data: bytes.Repeat([]byte{byte(index), byte(term), 'x'}, size/3+1)}
}

// entries returns the entries from first to last, of 3 KB each.
func entries(first, last, term uint64) []*raft.Log {
	var logs []*raft.Log
	for index := first; index <= last; index++ {
		logs = append(logs, entry(index, term, 3000))
	}
	return logs
}

// wantEntries checks that a log holds the given entries, and no others.
func wantEntries(t testing.TB, log raft.LogStore, want ...*raft.Log) {
	t.Helper()
	var from, to uint64
	if len(want) > 0 {
		from, to = want[0].Index, want[len(want)-1].Index
	}
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if first != from || last != to || err1 != nil || err2 != nil {
		t.Fatalf("the log is [%d, %d] (%v, %v), want [%d, %d]", first, last, err1, err2, from, to)
	}
	for _, w := range want {
		var got raft.Log
		if err := log.GetLog(w.Index, &got); err != nil {
			t.Fatalf("entry %d: %v", w.Index, err)
		}
		if got.Index != w.Index || got.Term != w.Term || got.Type != w.Type || !got.AppendedAt.Equal(w.AppendedAt) ||
			!bytes.Equal(got.Data, w.Data) || !bytes.Equal(got.Extensions, w.Extensions) {
			t.Fatalf("entry %d reads %+v\nwant %+v", w.Index, got, w)
		}
	}
}

// fixRecord gives fuzzed bytes a valid frame, so that the fuzzer reaches the
// payload.
func fixRecord(data []byte, magic string, version byte) []byte {
	r := record.Begin(magic, version)
	if n := len(r); len(data) > n+record.CRCLen {
		r = append(r, data[n:len(data)-record.CRCLen]...)
	}
	return record.Seal(r)
}
