package main

import (
	"context"
	"path/filepath"
	"time"
)

func deployVictoriaMetrics(ctx context.Context, l *lab, binary string) (*deployment, error) {
	listen := l.address(0, 0)
	d := &deployment{lab: l, writes: []string{"http://" + listen + "/api/v1/write"}, reads: &server{http: "http://" + listen}}
	if err := d.launch(ctx, "victoriametrics", listen, binary,
		"-storageDataPath="+filepath.Join(l.dir, "data"), "-httpListenAddr="+listen, "-opentelemetry.usePrometheusNaming", "-loggerLevel=WARN"); err != nil {
		return nil, err
	}
	return d, d.await(ctx, "/-/ready", "")
}

// compactVictoriaMetrics merges all parts. It measures samples and index, but not the caches beside them.
func compactVictoriaMetrics(ctx context.Context, d *deployment, _ time.Time, samples int) (float64, error) {
	if err := settleVictoriaMetrics(ctx, d.reads); err != nil {
		return 0, err
	}
	size, err := diskUsage(filepath.Join(d.lab.dir, "data", "data"), "")
	return float64(size) / float64(samples), err
}
