package interchange

import (
	"errors"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestExportGoesOnAfterAnInterruption(t *testing.T) {
	_, source := threeBlocks(t)
	from, to := noon-4*hour, noon+8*hour // 6 windows
	want := unhinted(readBlocks(t, from, to-1, source))
	for _, at := range []int{0, 1, 3, 5} {
		r := serveBlocks(t, source)
		cfg := ExportConfig{Endpoint: r.endpoint(), From: from, To: to, StartTimestamps: true, Dir: t.TempDir()}
		r.answer = failing(at, http.StatusForbidden)
		report, err := Export(t.Context(), cfg)
		if status := (*StatusError)(nil); !errors.As(err, &status) || report.Blocks != at {
			t.Fatalf("failing from request %d: %v, %+v", at, err, report)
		}
		// The files that a kill during a block leaves behind.
		cut := filepath.Join(cfg.Dir, "01ARZ3NDEKTSV4RRFFQ69G5FAV"+unfinishedSuffix)
		if err := os.MkdirAll(filepath.Join(cut, "chunks"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(cfg.Dir, spoolFile), []byte("half"), 0o600); err != nil {
			t.Fatal(err)
		}
		r.answer = nil
		report = exportAll(t, cfg)
		if report.Earlier != at || report.Blocks != 6-at || r.requests != 7 {
			t.Errorf("failing from request %d: %d requests, then %+v", at, r.requests, report)
		}
		got, _ := blocksIn(t, cfg.Dir)
		wantEqual(t, unhinted(readBlocks(t, math.MinInt64, math.MaxInt64, got)), want)
		if _, err := os.Stat(cut); err == nil {
			t.Error("the partial block is still there")
		}
	}
}

// After a kill, the state file and the blocks may differ by one block, and after manual
// changes by more.
func TestExportMakesStateAndBlocksAgree(t *testing.T) {
	_, source := threeBlocks(t)
	r := serveBlocks(t, source)
	cfg := ExportConfig{Endpoint: r.endpoint(), From: noon - 2*hour, To: noon + 4*hour, Dir: t.TempDir()}
	exportAll(t, cfg)
	blocks, _ := blocksIn(t, cfg.Dir)
	want := readBlocks(t, math.MinInt64, math.MaxInt64, blocks)

	// The block was written but not recorded.
	state := newExportState(&ExportConfig{Endpoint: cfg.Endpoint, From: cfg.From, To: cfg.To, Match: everything, BlockSpan: 2 * time.Hour})
	state.Windows[noon-2*hour] = filepath.Base(blocks[0])
	if err := state.save(cfg.Dir); err != nil {
		t.Fatal(err)
	}
	if report := exportAll(t, cfg); report.Blocks != 0 || report.Earlier != 3 {
		t.Errorf("with blocks that are not noted: %+v", report)
	}
	// A recorded block is missing.
	if err := os.RemoveAll(blocks[1]); err != nil {
		t.Fatal(err)
	}
	if report := exportAll(t, cfg); report.Blocks != 1 || report.Earlier != 2 {
		t.Errorf("with a block gone: %+v", report)
	}
	blocks, _ = blocksIn(t, cfg.Dir)
	wantEqual(t, readBlocks(t, math.MinInt64, math.MaxInt64, blocks), want)
}

func TestAnExportWithoutABlockLeavesItsDirectoryToAnother(t *testing.T) {
	_, source := threeBlocks(t)
	r := serveBlocks(t, source)
	r.answer = func(_ int, _ *http.Request, w http.ResponseWriter) bool {
		http.Error(w, "who are you?", http.StatusUnauthorized)
		return true
	}
	cfg := ExportConfig{Endpoint: r.endpoint(), From: noon, To: noon + hour, Dir: t.TempDir()}
	if _, err := Export(t.Context(), cfg); err == nil {
		t.Fatal("an export that was refused succeeded")
	}
	r.answer = nil
	cfg.Endpoint.Tenant = "plum"
	if report := exportAll(t, cfg); report.Blocks == 0 {
		t.Errorf("the report is %+v", report)
	}
}

func FuzzExportState(f *testing.F) {
	f.Add([]byte(`{"version":1,"url":"http://x","match":"up","from":1,"to":2,"span_ms":3,"windows":{"0":"01ARZ3NDEKTSV4RRFFQ69G5FAV","5":""}}`))
	f.Add([]byte(`{"version":1,"windows":{"0":"../x"}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := decodeExportState(data)
		if err != nil {
			return
		}
		s.Windows[7] = ""
		for _, id := range s.Windows {
			if strings.ContainsAny(id, "/.") {
				t.Errorf("%q names another place", id)
			}
		}
	})
}
