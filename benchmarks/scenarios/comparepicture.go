package main

import (
	"bytes"
	"image/color"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// drawComparison draws a panel of bars for some rows of the table. The file's name gives the format.
func drawComparison(file string, table []comparedRow, outcomes []outcome) error {
	var panels []*plot.Plot
	for _, r := range table {
		if r.panel == "" {
			continue
		}
		p, err := barPanel(r, outcomes)
		if err != nil {
			return err
		}
		panels = append(panels, p)
	}
	columns := min(2, len(panels))
	rows := (len(panels) + columns - 1) / columns
	canvas, err := draw.NewFormattedCanvas(660, vg.Length(rows*(44+15*len(outcomes))), strings.TrimPrefix(filepath.Ext(file), "."))
	if err != nil {
		return err
	}
	page := draw.New(canvas)
	page.SetColor(color.White) // for pages with a dark theme
	page.Fill(page.Rectangle.Path())
	tiles := draw.Tiles{Rows: rows, Cols: columns, PadX: 16, PadY: 16, PadTop: 10, PadBottom: 10, PadLeft: 10, PadRight: 10}
	for i, p := range panels {
		p.Draw(tiles.At(page, i%columns, i/columns))
	}
	var picture bytes.Buffer
	if _, err := canvas.WriteTo(&picture); err != nil {
		return err
	}
	return os.WriteFile(file, picture.Bytes(), 0o644)
}

// barPanel draws a row of the table as a bar for each system, on a linear scale from zero.
func barPanel(r comparedRow, outcomes []outcome) (*plot.Plot, error) {
	sans := func(size vg.Length) font.Font { return font.Font{Typeface: "Liberation", Variant: "Sans", Size: size} }
	p := plot.New()
	var names []string
	var figures plotter.XYLabels
	for i, o := range slices.Backward(outcomes) {
		at := float64(len(outcomes) - 1 - i)
		bar, err := plotter.NewBarChart(plotter.Values{r.value(o)}, 11)
		if err != nil {
			return nil, err
		}
		bar.Horizontal, bar.XMin, bar.LineStyle.Width = true, at, 0
		bar.Color = color.RGBA{R: 0xa9, G: 0xb1, B: 0xba, A: 0xff}
		if o.program == "" {
			bar.Color = color.RGBA{R: 0x1f, G: 0x6f, B: 0xeb, A: 0xff}
		}
		p.Add(bar)
		names = append(names, o.title)
		figures.XYs = append(figures.XYs, plotter.XY{X: r.value(o), Y: at})
		figures.Labels = append(figures.Labels, figure(r.value(o)))
	}
	labels, err := plotter.NewLabels(figures)
	if err != nil {
		return nil, err
	}
	labels.Offset = vg.Point{X: 4, Y: 1}
	for i := range labels.TextStyle {
		labels.TextStyle[i].Font, labels.TextStyle[i].YAlign = sans(9), text.YCenter
	}
	p.Add(labels)
	p.NominalY(names...)
	p.HideX()
	p.Y.Tick.Label.Font = sans(9)
	p.Title.Text, p.Title.TextStyle.Font, p.Title.Padding = r.panel, sans(11), 6
	return p, nil
}
