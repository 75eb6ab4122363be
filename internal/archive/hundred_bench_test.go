package archive

import (
	"testing"

	"github.com/quorate/quorate/internal/testing/testcpu"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/metasvc/metatest"
)

// BenchmarkHundredNodes measures a point of the cluster of benchmarks/README.md, without its tails. The
// archive has its metadata already, as in most rounds.
func BenchmarkHundredNodes(b *testing.B) {
	leader, now := metatest.HundredNodes(b)
	folder, last := newFolder(b, metatest.Cluster, new(testserver.Clock)), new(Point)
	round := func(previous *Point) {
		p, err := Compose(leader.Machine.Snapshot(), nil, previous, now.UnixMilli())
		if err == nil {
			err = folder.Prepare(b.Context(), p, last.Ref.Number+1, last.Metadata, now.UTC)
		}
		if err == nil {
			err = folder.Write(b.Context(), p)
		}
		if err != nil {
			b.Fatal(err)
		}
		last = p
	}
	round(nil)
	testcpu.Loop(b, func() { round(last) })
	b.ReportMetric(float64(last.Metadata.Bytes)/1e6, "MB-metadata")
}
