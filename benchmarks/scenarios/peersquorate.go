package main

import (
	"context"
	"errors"
	"time"
)

func deployQuorate(ctx context.Context, l *lab, binary string) (*deployment, error) {
	l.quorate = binary
	s, _, err := l.startQuorate(ctx, append([]string{"log: {level: warn}"}, l.settings...)...)
	if err != nil {
		return nil, err
	}
	return &deployment{lab: l, servers: []*server{s}, writes: writeURLs(s), reads: s}, nil
}

func deployQuorateCluster(ctx context.Context, l *lab, binary string) (*deployment, error) {
	l.quorate = binary
	c, err := l.startCluster(ctx, 3, l.settings...)
	if err != nil {
		return nil, err
	}
	return &deployment{lab: l, servers: c.nodes, writes: writeURLs(c.nodes...), reads: c.nodes[0]}, nil
}

// compactQuorate seals the day, as the server does by itself two hours after midnight.
func compactQuorate(ctx context.Context, d *deployment, start time.Time, _ int) (float64, error) {
	sets, err := d.reads.seal(ctx, start)
	if err != nil {
		return 0, err
	}
	var size, samples int64
	for _, set := range sets {
		size, samples = size+set.Bytes, samples+set.Samples
	}
	if samples == 0 {
		return 0, errors.New("the sealed day has no samples")
	}
	return float64(size) / float64(samples), nil
}
