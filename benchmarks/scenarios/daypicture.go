package main

import (
	"bytes"
	"image/color"
	"math"
	"os"
	"slices"
	"strconv"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

// dayChart is one of the charts of the picture, which share the time axis.
type dayChart struct {
	title  string
	unit   float64
	curves []dayCurve
	// latency charts have a logarithmic axis, and dots.
	latency bool
}

// dayCurve draws a column of the timeline. Where rows share a point, it has their mean or their peak.
type dayCurve struct {
	column, name string
	mean         bool
}

func dayCharts() []dayChart {
	return []dayChart{
		{title: "Thousand samples per second", unit: 1e3, curves: []dayCurve{{"samples_per_second", "", true}}},
		{title: "Cores", unit: 1, curves: []dayCurve{{"server_cores", "servers", true}, {"generator_cores", "generator", true}}},
		{title: "Memory of the largest node, MiB", unit: 1 << 20, curves: []dayCurve{{"rss_bytes", "", false}}},
		{title: "Disk, GB", unit: 1e9, curves: []dayCurve{{"disk_bytes", "nodes", false}, {"archive_bytes", "archive", false}}},
		{title: "Latency, ms", unit: 1, latency: true, curves: []dayCurve{{"write_p99_ms", "p99 of writes", false}, {"query_max_ms", "slowest query", false}}},
	}
}

const (
	// dayPoints is the most points of a curve.
	dayPoints = 400
	// The sizes of the picture.
	dayWidth, dayChartHeight, dayTitleHeight, dayMargin vg.Length = 660, 104, 22, 16
)

// drawDay draws a timeline as SVG.
func drawDay(timelinePath, picturePath string) error {
	t, err := readTimeline(timelinePath)
	if err != nil {
		return err
	}
	charts := dayCharts()
	plots := make([][]*plot.Plot, len(charts))
	for i, chart := range charts {
		p, err := chart.plot(t, i == 0)
		if err != nil {
			return err
		}
		plots[i] = []*plot.Plot{p}
	}
	plots[len(plots)-1][0].X.Label.Text = "Minutes of the run. Shaded: at the real rate. Elsewhere: as fast as the machine takes the samples."

	svg := vgsvg.New(dayWidth, vg.Length(len(charts))*(dayChartHeight+dayTitleHeight)+2*dayMargin)
	whole := draw.New(svg)
	fillRectangle(whole, color.White, whole.Rectangle)
	tiles := draw.Tiles{Rows: len(charts), Cols: 1, PadTop: dayTitleHeight + dayMargin/2, PadY: dayTitleHeight, PadBottom: dayMargin, PadLeft: dayMargin, PadRight: dayMargin}
	for i, c := range plot.Align(plots, tiles, whole) {
		plots[i][0].Draw(c[0])
		charts[i].drawTitle(whole, plots[i][0].DataCanvas(c[0]).Rectangle)
	}
	var picture bytes.Buffer
	if _, err := svg.WriteTo(&picture); err != nil {
		return err
	}
	// Browsers without the library's font would take one with serifs.
	named := bytes.ReplaceAll(picture.Bytes(), []byte("font-family:Liberation Sans"), []byte("font-family:Liberation Sans,Arial,sans-serif"))
	return os.WriteFile(picturePath, named, 0o644)
}

func (c dayChart) plot(t timeline, namesPhases bool) (*plot.Plot, error) {
	p := plot.New()
	for _, axis := range []*plot.Axis{&p.X, &p.Y} {
		axis.Tick.Label.Font, axis.Label.TextStyle.Font = dayText(9).Font, dayText(10).Font
		axis.Color, axis.Tick.Color, axis.Tick.Length, axis.Padding = color.Gray{150}, color.Gray{150}, 3, 0
		axis.Tick.Marker = plot.TickerFunc(roundTicks)
	}
	p.X.Label.Padding = 6
	grid := plotter.NewGrid()
	grid.Vertical.Color, grid.Horizontal.Color = nil, color.Gray{220}
	p.Add(phaseBands{t, namesPhases}, grid)
	for i, curve := range c.curves {
		points := curve.points(t, c.unit)
		line, dots, err := plotter.NewLinePoints(points)
		if err != nil {
			return nil, err
		}
		line.Color, line.Width = curveColor(i), 1.2
		dots.GlyphStyle = draw.GlyphStyle{Color: curveColor(i), Radius: 1.1, Shape: draw.CircleGlyph{}}
		if c.latency {
			p.Add(unpadded{dots, dots})
		} else {
			p.Add(line)
		}
	}
	p.X.Min, p.X.Max = 0, slices.Max(t.columns["seconds"])/60
	if c.latency {
		p.Y.Min, p.Y.Max = min(1, math.Pow(10, math.Floor(math.Log10(p.Y.Min)))), math.Pow(10, math.Ceil(math.Log10(max(p.Y.Max, 10))))
		p.Y.Scale, p.Y.Tick.Marker = plot.LogScale{}, plot.TickerFunc(decadeTicks)
	} else {
		p.Y.Min, p.Y.Max = 0, p.Y.Max*1.15
	}
	return p, nil
}

// unpadded hides the size of dots from the plot, which would shift its axis for them.
type unpadded struct {
	plot.Plotter
	plot.DataRanger
}

// drawTitle writes the title above the left end of a chart, and the names of its curves above the right.
func (c dayChart) drawTitle(on draw.Canvas, chart vg.Rectangle) {
	at := vg.Point{X: chart.Min.X, Y: chart.Max.Y + 5}
	on.FillText(dayText(11), at, c.title)
	at.X = chart.Max.X
	for i, curve := range slices.Backward(c.curves) {
		if curve.name != "" {
			style := dayText(10)
			style.Color, style.XAlign = curveColor(i), draw.XRight
			on.FillText(style, at, curve.name)
			at.X -= style.Width(curve.name) + 20
		}
	}
}

// points returns the curve by minutes.
func (c dayCurve) points(t timeline, unit float64) (points plotter.XYs) {
	seconds, values := t.columns["seconds"], t.columns[c.column]
	rows := (len(values) + dayPoints - 1) / dayPoints
	for first := 0; first < len(values); first += rows {
		last := min(first+rows, len(values))
		known := slices.DeleteFunc(slices.Clone(values[first:last]), math.IsNaN)
		if len(known) == 0 {
			continue
		}
		y := slices.Max(known)
		if c.mean {
			y = 0
			for _, v := range known {
				y += v / float64(len(known))
			}
		}
		points = append(points, plotter.XY{X: (seconds[first] + seconds[last-1]) / 2 / 60, Y: y / unit})
	}
	return points
}

// phaseBands shades the phases at the real rate.
type phaseBands struct {
	timeline
	named bool
}

// Plot implements plot.Plotter.
func (b phaseBands) Plot(c draw.Canvas, p *plot.Plot) {
	x, _ := p.Transforms(&c)
	band := c.Rectangle
	for i, phase := range b.phases {
		if i+1 < len(b.phases) && b.phases[i+1] == phase {
			continue
		}
		band.Max.X = x(b.columns["seconds"][i] / 60)
		if phase == phaseSeal {
			fillRectangle(c, color.RGBA{250, 228, 180, 255}, band)
		} else if phase.paced() {
			fillRectangle(c, color.RGBA{232, 238, 245, 255}, band)
		}
		if b.named && (phase == phaseMidnight || phase == phaseSeal) {
			style := dayText(10)
			style.XAlign = draw.XCenter
			c.FillText(style, vg.Point{X: (band.Min.X + band.Max.X) / 2, Y: band.Max.Y + 5}, string(phase))
		}
		band.Min.X = band.Max.X
	}
}

func fillRectangle(c draw.Canvas, with color.Color, r vg.Rectangle) {
	c.SetColor(with)
	c.Fill(r.Path())
}

// roundTicks returns about five ticks at multiples of 1, 2 or 5 times a power of ten, from 0 on.
func roundTicks(_, high float64) (ticks []plot.Tick) {
	step := math.Pow(10, math.Floor(math.Log10(high/6)))
	for _, factor := range []float64{1, 2, 5, 10} {
		if high/(step*factor) < 6 {
			step *= factor
			break
		}
	}
	for n := 0.0; n*step <= high; n++ {
		ticks = append(ticks, plot.Tick{Value: n * step, Label: strconv.FormatFloat(n*step, 'g', 6, 64)})
	}
	return ticks
}

// decadeTicks returns a tick for each power of ten.
func decadeTicks(low, high float64) (ticks []plot.Tick) {
	for v := low; v <= high; v *= 10 {
		ticks = append(ticks, plot.Tick{Value: v, Label: strconv.FormatFloat(v, 'g', 6, 64)})
	}
	return ticks
}

// curveColor returns blue or vermilion, which also differ for colour-blind readers.
func curveColor(i int) color.Color {
	return [...]color.RGBA{{0, 114, 178, 255}, {213, 94, 0, 255}}[i]
}

func dayText(size vg.Length) text.Style {
	return text.Style{Color: color.Gray{30}, Font: font.Font{Typeface: "Liberation", Variant: "Sans", Size: size}, Handler: plot.DefaultTextHandler}
}
