package admin

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/reader"
	"github.com/quorate/quorate/internal/query/cardinality"
	"github.com/quorate/quorate/internal/query/selection"
	"github.com/quorate/quorate/internal/tenant/registry"
	"github.com/quorate/quorate/internal/tenant/retention"
)

func (a *retentionAPI) servePreview(r *http.Request) (any, error) {
	edit, err := parseRetentionEdit(r)
	if err != nil {
		return nil, err
	}
	change, warnings, err := a.preview(r.Context(), r.FormValue("tenant"), edit)
	if err != nil {
		return nil, err
	}
	return warned{change, warnings}, nil
}

// preview counts what an edit would hide and restore now. It fails if a set cannot be counted.
func (a *retentionAPI) preview(ctx context.Context, tenant string, edit registry.RetentionEdit) (c RetentionChange, warnings []string, _ error) {
	before, after, err := a.edited(ctx, tenant, edit)
	if err != nil {
		return c, nil, err
	}
	count := costCounter{reader: a.reader, tenant: before.ID}
	c, count.warnings = a.describe(before, after)
	if c.Hides, err = count.total(ctx, reader.CostQuestion{ShownBy: &before, HiddenBy: &after}); err != nil {
		return c, nil, err
	}
	if c.Restores, err = count.total(ctx, reader.CostQuestion{ShownBy: &after, HiddenBy: &before}); err != nil {
		return c, nil, err
	}
	for _, f := range after.RetentionFilters {
		if err := count.checkEffect(ctx, f, after.RetentionFilters); err != nil {
			return c, nil, err
		}
	}
	return c, count.warnings, nil
}

// costCounter counts the stored series of a tenant, and collects the warnings.
type costCounter struct {
	reader    *reader.Reader
	tenant    quorate.TenantID // 0 if it does not exist yet
	selectors retention.Selectors
	warnings  []string
}

func (c *costCounter) total(ctx context.Context, q reader.CostQuestion) (*cardinality.Cost, error) {
	if c.tenant == 0 {
		return new(cardinality.Cost), nil
	}
	costs, warnings, err := c.reader.CostsOf(ctx, c.tenant, q)
	if err != nil {
		return nil, fmt.Errorf("count the stored series: %w", err)
	}
	for text := range warnings {
		if !slices.Contains(c.warnings, text) {
			c.warnings = append(c.warnings, text)
		}
	}
	return new(costs.Total()), nil
}

// checkEffect warns if one of some filters decides the retention of no stored series.
func (c *costCounter) checkEffect(ctx context.Context, f retention.Filter, all []retention.Filter) error {
	var decided selection.Condition
	for _, other := range all {
		switch matchers, err := c.selectors.Matchers(other.Selector); {
		case err != nil:
			return err
		case other == f:
			decided.Any = append(decided.Any, matchers)
		case other.Keep > f.Keep:
			decided.None = append(decided.None, matchers)
		}
	}
	found, err := c.total(ctx, reader.CostQuestion{Series: decided, UntilFound: true})
	if err != nil || found.Series > 0 {
		return err
	}
	switch found, err = c.total(ctx, reader.CostQuestion{Series: selection.Condition{Any: decided.Any}, UntilFound: true}); {
	case err != nil:
		return err
	case found.Series > 0:
		c.warnings = append(c.warnings, registry.OverruledWarning(f))
	default:
		c.warnings = append(c.warnings, fmt.Sprintf("the filter %v matches no stored series", f))
	}
	return nil
}
