package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// coldDays restores days from a bucket that is far away, and queries them in place.
type coldDays struct {
	bucketFlags
	Pods int    `default:"20" help:"Pods of 20 series. The queries read 20 pods that are evenly spread."`
	Days int    `default:"365" help:"Days of samples."`
	Keep string `placeholder:"DIR" help:"Keep the data there, and load them only if they are missing."`
}

const longRetention = "buckets: {retention: 2y}"

// coldQuery is a row of the table.
type coldQuery struct {
	longQuery
	days int
}

func (c *coldDays) queries() []coldQuery {
	var pods []string
	for i := range min(c.Pods, 20) {
		pods = append(pods, strconv.Itoa(i*c.Pods/20))
	}
	some := fmt.Sprintf(`{pod=~"pod-(%s)-.*"}`, strings.Join(pods, "|"))
	return []coldQuery{
		{longQuery{text: "memory_bytes" + some, steps: panel}, 1},
		{longQuery{text: "increase(requests_total" + some + "[$range])", steps: 1}, c.Days},
		{longQuery{text: "sum by(job)(rate(requests_total" + some + "[$window]))", steps: panel}, c.Days},
	}
}

func (c *coldDays) run(ctx context.Context, l *lab) error {
	b, err := c.startBucket(ctx, l)
	if err != nil {
		return err
	}
	defer b.close()
	own := l.part(c.Keep, fmt.Sprintf("%d-pods-%d-days", c.Pods, c.Days))
	defer own.killAll()
	end, err := own.loadOnce(func(end time.Time) error {
		s, _, err := own.startQuorate(ctx, longRetention)
		if err != nil {
			return err
		}
		return errors.Join(dataset{pods: c.Pods, days: c.Days, interval: time.Minute}.load(ctx, end, []*server{s}, s), s.stop())
	})
	if err != nil {
		return err
	}
	local, _, err := own.startQuorate(ctx, longRetention, "archive: "+b.settings("url"))
	if err != nil {
		return err
	}
	began := time.Now()
	_, _ = local.call(ctx, http.MethodPost, local.admin+"/api/v1/admin/archive/reset", nil) // kept data know the last run's bucket
	if err := local.backUp(ctx); err != nil {
		return err
	}
	l.printf("%d days of %d series; %v added to each request. The first backup took %.1f s.\n", c.Days, c.Pods*podSeries, c.Latency, time.Since(began).Seconds())
	return c.compare(ctx, l, b, local, end.Truncate(day))
}

func (c *coldDays) compare(ctx context.Context, l *lab, b *bucket, local *server, end time.Time) error {
	spare := l.part("", "restored")
	defer spare.killAll()
	spare.port += clusterPorts
	settings := []string{longRetention, "restore: " + b.settings("from")}
	began := time.Now()
	s, _, err := spare.startQuorate(ctx, settings...)
	if err != nil {
		return err
	}
	if err := writeToAll(ctx, dataset{pods: 1, interval: time.Minute}.newPod(0, time.Now()).until(time.Now().Add(time.Second)), []*server{s}); err != nil {
		return err
	}
	if _, err := s.query(ctx, "count(last_over_time(up[2d]))", time.Now()); err != nil {
		return err
	}
	l.printf("The restored node took a write and answered a query after %.1f s.\n\n", time.Since(began).Seconds())
	l.printf("| query | days | cold: s | requests | MB | warm / local: ms | ratio |\n|---|---|---|---|---|---|---|\n")
	for _, q := range c.queries() {
		if err := s.stop(); err != nil { // a start empties all caches
			return err
		}
		if s, _, err = spare.startQuorate(ctx, settings...); err != nil {
			return err
		}
		b.take()
		cold, err := turns{most: 1}.medians(ctx, []*server{s}, q.path(q.days, end)+uncached)
		if err != nil {
			return errors.Join(err, s.explain())
		}
		requests, bytes := b.take()
		warm, err := turns{most: 21}.medians(ctx, []*server{s, local}, q.path(q.days, end)+uncached)
		if err != nil {
			return err
		}
		name, rest, _ := strings.Cut(q.text, "{")
		_, rest, _ = strings.Cut(rest, "}")
		l.printf("| `%s{…}%s` | %d | %.2f | %d | %.1f | %.1f / %.1f | %.2f |\n", name, rest, q.days, cold[0]/1e3, requests, mb(bytes), warm[0], warm[1], warm[0]/warm[1])
	}
	return nil
}
