package hatracker

import (
	"encoding/binary"
	"math"
	"slices"
	"unique"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/cursor"
	"github.com/quorate/quorate/internal/cluster/router"
	"github.com/quorate/quorate/internal/write/haclaim"
)

// docs/internals/format/rpc.md describes the bytes of a question and its answer.

// usualClusterLabel stands in for that of the tenant in questions that are not by target, which cannot carry one.
const usualClusterLabel = "cluster"

// flags packs up to eight conditions into a byte, the first one into the lowest bit.
func flags(conditions ...bool) (b byte) {
	for i, holds := range conditions {
		if holds {
			b |= 1 << i
		}
	}
	return b
}

// encode encodes the question.
func (q *question) encode() []byte {
	const usualClaimBytes = 32
	b := make([]byte, 0, usualClaimBytes*(1+len(q.claims)))
	b = append(binary.AppendUvarint(binary.AppendUvarint(b, uint64(q.tenant)), uint64(q.timing)), flags(q.imported, q.rejected, q.byTarget))
	if q.byTarget {
		b = cursor.AppendBytes(b, q.clusterLabel)
	} else {
		b = append(b, 0, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(q.claims)))
	for i := range q.claims {
		c := &q.claims[i]
		repeats := i > 0 && c.replica == q.claims[i-1].replica
		b = append(binary.AppendUvarint(b, c.hash), flags(c.preferred, c.preferred, repeats))
		if !repeats {
			b = cursor.AppendBytes(b, c.replica.Value())
		}
		b = appendSamples(cursor.AppendBytes(b, c.labels), c.samples)
	}
	return b
}

// readQuestion decodes a question, which aliases b. It is valid until the call of giveBack.
func readQuestion(b []byte) (_ *question, giveBack func(), _ error) {
	in := cursor.Cursor{B: b}
	q := &question{tenant: quorate.TenantID(in.Uvarint()), timing: timing(in.Uvarint())}
	kind := in.U8()
	q.imported, q.rejected, q.byTarget = kind&1 != 0, kind&2 != 0, kind&4 != 0
	if q.byTarget {
		q.clusterLabel = in.String()
	} else {
		q.clusterLabel = usualClusterLabel
		in.Uvarint()
		in.Uvarint()
	}
	const leastClaimBytes = 4
	q.claims, giveBack = borrowClaims(in.Count(leastClaimBytes))
	replica, samples := unique.Make(""), make([]haclaim.Sample, 0, len(q.claims))
	for i := range q.claims {
		hash, bits := in.Uvarint(), in.U8()
		if bits&4 == 0 {
			replica = unique.Make(in.String())
		}
		c := claim{hash: hash, replica: replica, preferred: bits&2 != 0}
		if labels := in.Bytes(); len(labels) > 0 {
			c.labels = labels
		}
		if all := readSamples(samples, &in); len(all) > len(samples) { // if they move, earlier ones stay in the old memory
			c.samples, samples = slices.Clip(all[len(samples):]), all
		}
		q.claims[i] = c
	}
	return q, giveBack, in.Finish(router.ErrMessage, "question of HA deduplication")
}

// encodeAnswer encodes the answer to the question.
func (q *question) encodeAnswer() []byte {
	const usualClaimBytes = 4
	b := make([]byte, 0, usualClaimBytes*len(q.claims))
	for i := range q.claims {
		c := &q.claims[i]
		for j := range c.samples {
			b = append(b, byte(c.samples[j].Fate))
		}
		b = appendSamples(binary.AppendUvarint(append(b, flags(c.standby)), uint64(c.silence)), c.rescued)
	}
	return b
}

// readAnswer decodes the answer into the question, which then aliases b.
func (q *question) readAnswer(b []byte) error {
	in := cursor.Cursor{B: b}
	for i := range q.claims {
		c := &q.claims[i]
		for j := range c.samples {
			if c.samples[j].Fate = haclaim.Fate(in.U8()); c.samples[j].Fate > haclaim.Defer {
				in.Fail()
			}
		}
		c.standby, c.silence, c.rescued = in.U8()&1 != 0, int64(in.Uvarint()), readSamples(nil, &in)
	}
	return in.Finish(router.ErrMessage, "answer of HA deduplication")
}

func appendSamples(b []byte, samples []haclaim.Sample) []byte {
	b = binary.AppendUvarint(b, uint64(len(samples)))
	for i := range samples {
		x := &samples[i]
		b = binary.AppendVarint(binary.AppendVarint(append(b, flags(x.Stale)), x.Time), x.Start)
		b = cursor.AppendBytes(binary.AppendUvarint(b, math.Float64bits(x.Value)), x.Histogram)
	}
	return b
}

// readSamples appends decoded samples to a list.
func readSamples(list []haclaim.Sample, in *cursor.Cursor) []haclaim.Sample {
	const leastSampleBytes = 5
	for range in.Count(leastSampleBytes) {
		x := haclaim.Sample{Stale: in.U8()&1 != 0, Time: in.Varint(), Start: in.Varint(), Value: math.Float64frombits(in.Uvarint())}
		if histogram := in.Bytes(); len(histogram) > 0 {
			x.Histogram = histogram
		}
		list = append(list, x)
	}
	return list
}
