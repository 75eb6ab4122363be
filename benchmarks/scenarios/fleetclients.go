package main

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"golang.org/x/sync/errgroup"
)

// clientPasses is how often the clients ask a system for each panel. The systems take turns between the passes.
const clientPasses = 3

// variantsOf returns so many different panels. Each leaves out the pods of another workload, so no two
// share a selector. Those are workloads after the one that a panel names.
func variantsOf(panels []fleetQuery, r fleetRange, n int) ([]fleetQuery, error) {
	variants, promQL := make([]fleetQuery, n), parser.NewParser(parser.Options{})
	for i := range variants {
		q := panels[i%len(panels)]
		expression, err := promQL.ParseExpr(q.expression(r))
		if err != nil {
			return nil, fmt.Errorf("panel %q: %w", q.name, err)
		}
		others, err := labels.NewMatcher(labels.MatchNotRegexp, "pod", fmt.Sprintf("app-%d-.*", namedWorkloads+i))
		if err != nil {
			return nil, err
		}
		parser.Inspect(expression, func(node parser.Node, _ []parser.Node) error {
			if selector, ok := node.(*parser.VectorSelector); ok {
				selector.LabelMatchers = append(selector.LabelMatchers, others)
			}
			return nil
		})
		variants[i] = fleetQuery{q.name, expression.String()}
	}
	return variants, nil
}

// printThroughput prints how many answers a second each system gives to many clients, and its peak memory meanwhile.
func (f *fleet) printThroughput(ctx context.Context, l *lab, all lineup, panels []fleetQuery, r fleetRange) error {
	variants, err := variantsOf(panels, r, f.Variants)
	if err != nil {
		return err
	}
	seconds, servers := make([]float64, len(all)), all.readers()
	peaks, err := whileWriting(ctx, all, func(ctx context.Context) error {
		for pass := range clientPasses {
			for i, s := range servers {
				began := time.Now()
				if err := f.askAtOnce(ctx, s, variants, r.inTurn(pass, clientPasses)); err != nil {
					return err
				}
				seconds[i] += time.Since(began).Seconds()
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	l.printf("\n| %d clients, %d panels over %v | answers a second | times as many as the last | peak memory: MB |\n|---|---|---|---|\n", f.Clients, f.Variants, r)
	for i, e := range all {
		l.printf("| %s | %s | %s | %s |\n", e.title, figure(float64(clientPasses*f.Variants)/seconds[i]), figure(seconds[len(all)-1]/seconds[i]), figure(mb(peaks[i])))
	}
	return nil
}

// askAtOnce lets the clients share some panels.
func (f *fleet) askAtOnce(ctx context.Context, s *server, panels []fleetQuery, r fleetRange) error {
	clients, ctx := errgroup.WithContext(ctx)
	clients.SetLimit(f.Clients)
	for _, q := range panels {
		clients.Go(func() error {
			_, _, err := turns{plain: !f.Gzip}.ask(ctx, s, q.path(r))
			return err
		})
	}
	return clients.Wait()
}
