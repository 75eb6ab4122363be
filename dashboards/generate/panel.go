package main

import (
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// panel is one panel of a dashboard.
type panel struct {
	title string
	// about says what the panel shows and what is normal.
	about   string
	unit    string
	queries []query
	// number shows the current value instead of a graph.
	number  bool
	stacked bool
	// warn and alarm are the values from which on the panel is orange and red. If alarm is
	// lower than warn, lower values are worse. There are none if both are 0.
	warn, alarm float64
	// empty is shown if there is no data. Grafana has a text of its own for that.
	empty string
}

// query is one PromQL query with its legend. In its expression, $nodes stands for the
// matchers of the chosen cluster and nodes, and $cluster_wide for those of the cluster alone.
// Metrics that only the metadata leader exports need the latter.
type query struct{ legend, expr string }

func (q query) expanded() string {
	return strings.NewReplacer(
		"$nodes", `cluster=~"$cluster", instance=~"$instance"`,
		"$cluster_wide", `cluster=~"$cluster"`,
	).Replace(q.expr)
}

// graph returns a panel that shows how values change.
func graph(title, unit, about string, queries ...query) panel {
	return panel{title: title, unit: unit, about: about, queries: queries}
}

// number returns a panel that shows the current value.
func number(title, unit, about, expr string) panel {
	return panel{title: title, unit: unit, about: about, queries: []query{{"", expr}}, number: true}
}

// stack draws the values on top of each other, so that the top is their sum.
func (p panel) stack() panel { p.stacked = true; return p }

// without sets the text that is shown if there is no data.
func (p panel) without(text string) panel { p.empty = text; return p }

// limits sets warn and alarm.
func (p panel) limits(warn, alarm float64) panel { p.warn, p.alarm = warn, alarm; return p }

// quantiles returns the median and the 99th percentile of a histogram.
func quantiles(histogram string) []query {
	var queries []query
	for _, q := range []struct{ legend, quantile string }{{"median", "0.5"}, {"99th percentile", "0.99"}} {
		queries = append(queries, query{q.legend, "histogram_quantile(" + q.quantile + ", sum by (le) (rate(" + histogram + "_bucket{$nodes}[$__rate_interval])))"})
	}
	return queries
}

// source is the data source that the user has chosen.
func source() common.DataSourceRef {
	return common.DataSourceRef{Type: cog.ToPtr("prometheus"), Uid: cog.ToPtr("${datasource}")}
}

// build returns the panel with an ID that no other panel of its dashboard has.
func (p panel) build(id uint32) cog.Builder[dashboard.Panel] {
	if p.number {
		return p.buildTile(id)
	}
	fill, stacking := 5.0, common.StackingModeNone
	if p.stacked {
		fill, stacking = 20, common.StackingModeNormal
	}
	b := timeseries.NewPanelBuilder().Id(id).Title(p.title).Description(p.about).Datasource(source()).Unit(p.unit).
		Height(8).Span(8).Thresholds(p.thresholds()).
		FillOpacity(fill).ShowPoints(common.VisibilityModeNever).
		Stacking(common.NewStackingConfigBuilder().Mode(stacking)).
		Legend(common.NewVizLegendOptionsBuilder().DisplayMode(common.LegendDisplayModeTable).Placement(common.LegendPlacementBottom).ShowLegend(true).Calcs([]string{"lastNotNull", "max"})).
		Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending))
	if p.warn != 0 || p.alarm != 0 {
		b.ThresholdsStyle(common.NewGraphThresholdsStyleConfigBuilder().Mode(common.GraphThresholdsStyleModeDashed))
	}
	if p.empty != "" {
		b.NoValue(p.empty)
	}
	for i, q := range p.queries {
		b.WithTarget(q.build(i).Range())
	}
	return b
}

// buildTile returns a panel with one number. Its query is an instant one: of a range, Grafana shows the
// newest point, however old that is. A missing value is red, because whoever should export it is down.
func (p panel) buildTile(id uint32) cog.Builder[dashboard.Panel] {
	missing := dashboard.NewSpecialValueMap()
	missing.Options.Match = dashboard.SpecialValueMatchNullAndNan
	missing.Options.Result = dashboard.ValueMappingResult{Text: cog.ToPtr("unknown"), Color: cog.ToPtr("red")}
	return stat.NewPanelBuilder().Id(id).Title(p.title).Description(p.about).Datasource(source()).Unit(p.unit).
		Height(4).Span(4).Thresholds(p.thresholds()).Mappings([]dashboard.ValueMapping{{SpecialValueMap: missing}}).
		ColorMode(common.BigValueColorModeValue).GraphMode(common.BigValueGraphModeNone).
		ReduceOptions(common.NewReduceDataOptionsBuilder().Calcs([]string{"last"})).
		Orientation(common.VizOrientationAuto).WithTarget(p.queries[0].build(0).Instant())
}

func (q query) build(i int) *prometheus.DataqueryBuilder {
	return prometheus.NewDataqueryBuilder().Expr(q.expanded()).LegendFormat(q.legend).EditorMode(prometheus.QueryEditorModeCode).
		Datasource(source()).RefId(string(rune('A' + i)))
}

func (p panel) thresholds() cog.Builder[dashboard.ThresholdsConfig] {
	step := func(color string, from float64) dashboard.Threshold {
		return dashboard.Threshold{Color: color, Value: &from}
	}
	base := dashboard.Threshold{Color: "green"}
	var steps []dashboard.Threshold
	switch {
	case p.warn == 0 && p.alarm == 0:
		if p.number {
			base.Color = "text" // green would call any value good
		}
		steps = []dashboard.Threshold{base}
	case p.alarm >= p.warn:
		steps = []dashboard.Threshold{base, step("orange", p.warn), step("red", p.alarm)}
	default:
		base.Color = "red"
		steps = []dashboard.Threshold{base, step("orange", p.alarm), step("green", p.warn)}
	}
	return dashboard.NewThresholdsConfigBuilder().Mode(dashboard.ThresholdsModeAbsolute).Steps(steps)
}
