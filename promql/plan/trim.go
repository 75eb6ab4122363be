package plan

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/quorate/quorate/tsdbshard/histograms"
)

// trim is </ or >/ between a vector and a scalar. It cuts the observations above or below the scalar out of
// each native histogram. It keeps names, and drops floats.
type trim struct{ op parser.ItemType }

func (o trim) evaluate(ctx context.Context, t *task, in [][]row) ([]row, error) {
	rows, limits := in[0], in[1][0].Values
	if slices.ContainsFunc(rows, hasFloats) {
		t.annotate(arithmetic{op: o.op}.incompatibleTypes(t.expr, false, false))
	}
	if err := t.reserve(bytesOf(rows)); err != nil { // trimming adds no bucket
		return nil, err
	}
	out := make([]row, len(rows))
	err := each(ctx, t, len(rows), histogramWork*stepsIn(rows), func(_ *noScratch, i int) error {
		out[i] = t.newRow(rows[i].Labels, lifeOf(&rows[i]))
		copies := histograms.NewArena(len(rows[i].Histograms))
		for j, h := range rows[i].Histograms {
			if step := rows[i].First + j; h != nil && ctx.Err() == nil {
				put(&out[i], step, 0, copies.Copy(h).TrimBuckets(limits[step], o.op == parser.TRIM_UPPER))
			}
		}
		return nil
	})
	return trimAll(out), err
}

func trimsByScalar(e *parser.BinaryExpr) bool {
	trims := e.Op == parser.TRIM_UPPER || e.Op == parser.TRIM_LOWER
	return trims && e.LHS.Type() == parser.ValueTypeVector && e.RHS.Type() == parser.ValueTypeScalar
}
