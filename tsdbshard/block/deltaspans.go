package block

import (
	"math"

	"github.com/quorate/quorate/internal/query/selection"
)

// SamplePages returns the series that each samples page may have, and its time range. It reads nothing.
func (d *Delta) SamplePages() []selection.Span {
	pages := d.dir.sections[pageSamples].pages
	spans, end := make([]selection.Span, len(pages)), d.dir.header.delta.FirstRef+d.dir.summary.Series
	for i := len(pages) - 1; i >= 0; i-- {
		p := &pages[i]
		spans[i] = selection.Span{FirstRef: uint32(p.first), EndRef: end, MinTime: p.mint, MaxTime: p.maxt}
		if end = uint32(p.first); p.continued {
			end++
		}
	}
	return spans
}

// AppendRowSpans appends the time range of each row in the i-th of SamplePages. After an error, dst is unchanged.
func (d *Delta) AppendRowSpans(dst []selection.Span, i int) ([]selection.Span, error) {
	page := currentPage{buffer: &PageBuffer{Overflow: true}}
	p, err := page.samplesPage(d.file, d.cache, i)
	if err != nil {
		return dst, err
	}
	for at, row := range p.rows {
		span := selection.Span{FirstRef: row.number, EndRef: row.number + 1, MinTime: math.MaxInt64, MaxTime: math.MinInt64}
		heads, chunks := p.walkRow(at)
		for range chunks {
			n, _, _, _ := heads.chunk()
			span.MinTime, span.MaxTime = min(span.MinTime, p.shapes[n].mint), max(span.MaxTime, p.shapes[n].maxt)
		}
		dst = append(dst, span)
	}
	return dst, nil
}
