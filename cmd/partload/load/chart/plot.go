// Package chart draws charts as SVG without scripts or outside assets. It escapes all text.
package chart

import (
	"encoding/xml"
	"fmt"
	"math"
	"strings"
)

// Plot is a chart of curves or columns with a shared x axis. The page that shows it must include PlotStyle.
type Plot struct {
	Title         string
	Width, Height int
	Span          float64 // the maximum of the x axis, which starts at 0
	Ticks         []Tick
	Log           bool // use a logarithmic y axis
	Series        []Series
	Bands         []Band
}

// Tick is a label on an axis.
type Tick struct {
	At    float64
	Label string
}

// Series is a sequence of values. Value i is drawn between i*Step and (i+1)*Step. A NaN leaves a gap.
type Series struct {
	Name    string
	Class   string // first, second or bad
	Columns bool
	Step    float64
	Values  []float64
}

// Band shades a range of the x axis.
type Band struct {
	From, To     float64
	Class        string // fault or healing
	Label, Title string
}

// PlotStyle is the style sheet of plots. Text inherits its colour from the page.
const PlotStyle = `
svg { width: 100%; height: auto; display: block; margin-top: 8px }
svg text { font-size: 11px; fill: currentColor }
svg .title { font-size: 12px; font-weight: 600 }
svg path { fill: none; stroke: currentColor; stroke-width: 1.2; stroke-linecap: round; stroke-linejoin: round }
svg .columns { fill: currentColor; stroke: none }
svg .grid { stroke: #8c959f; stroke-opacity: .3 }
svg .first { color: #3b82d0 } svg .second { color: #c9760c } svg .bad { color: #e0393e }
svg .fault { fill: #e0393e; fill-opacity: .16 } svg .healing { fill: #8c959f; fill-opacity: .16 }
svg .dots { stroke-width: 4.5 }
.narrow { display: none }
@media (max-width: 640px) { .broad { display: none } .narrow { display: block } }
`

// Margins of a plot, in pixels.
const plotLeft, plotRight, plotTop, plotBottom = 46, 18, 34, 22

// narrowWidth is the width of a plot on a phone.
const narrowWidth = 340

// Figure returns HTML with the plot in two widths, of which PlotStyle shows one. Scaling a wide plot would make its text
// too small for a phone.
func (p Plot) Figure() string {
	narrow, most := p, narrowWidth/70+1
	narrow.Width, narrow.Height, narrow.Ticks = narrowWidth, 170, nil
	for i := 0; i < len(p.Ticks); i += (len(p.Ticks) + most - 1) / most {
		narrow.Ticks = append(narrow.Ticks, p.Ticks[i])
	}
	return `<div><div class="broad">` + p.SVG() + `</div><div class="narrow">` + narrow.SVG() + `</div></div>`
}

// SVG draws the plot.
func (p Plot) SVG() string {
	var s strings.Builder
	fmt.Fprintf(&s, `<svg viewBox="0 0 %d %d" role="img" aria-label="%s"><text class="title" y="13">%[3]s</text>`, p.Width, p.Height, escape(p.Title))
	legend := 13
	if p.Width <= narrowWidth {
		legend = 27 // below the title
	}
	fmt.Fprintf(&s, `<text x="%d" y="%d" text-anchor="end">`, p.Width-plotRight, legend)
	for _, series := range p.Series {
		fmt.Fprintf(&s, `<tspan class="%s" dx="10">%s</tspan>`, escape(series.Class), escape(series.Name))
	}
	s.WriteString("</text>")
	for _, b := range p.Bands {
		p.drawBand(&s, b)
	}
	levels, y := p.scale()
	for _, v := range levels {
		fmt.Fprintf(&s, `<path class="grid" d="M%d %.0fH%d"/><text x="%d" y="%.0f" text-anchor="end">%.6g</text>`, plotLeft, y(v), p.Width-plotRight, plotLeft-6, y(v)+4, v)
	}
	for _, t := range p.Ticks {
		fmt.Fprintf(&s, `<text x="%.0f" y="%d" text-anchor="middle">%s</text>`, p.x(t.At), p.Height-6, escape(t.Label))
	}
	for _, series := range p.Series {
		p.drawSeries(&s, series, y)
		p.drawDots(&s, series, y)
	}
	return s.String() + "</svg>"
}

func (p Plot) x(v float64) float64 {
	return plotLeft + min(1, v/p.Span)*float64(p.Width-plotLeft-plotRight)
}

func (p Plot) drawBand(s *strings.Builder, b Band) {
	fmt.Fprintf(s, `<rect class="%s" x="%.1f" y="%d" width="%.1f" height="%d"><title>%s</title></rect>`,
		escape(b.Class), p.x(b.From), plotTop, max(1, p.x(b.To)-p.x(b.From)), p.Height-plotTop-plotBottom, escape(b.Title))
	if b.Label != "" {
		fmt.Fprintf(s, `<text x="%.0f" y="%d">%s</text>`, p.x(b.From), plotTop-4, escape(b.Label))
	}
}

func (p Plot) drawSeries(s *strings.Builder, series Series, y func(float64) float64) {
	if series.Columns {
		series.Class += " columns"
	}
	fmt.Fprintf(s, `<path class="%s" d="`, escape(series.Class))
	for i, v := range series.Values {
		from, to := p.x(float64(i)*series.Step), p.x(float64(i+1)*series.Step)
		switch {
		case math.IsNaN(v) || series.Columns && v == 0:
		case series.Columns:
			floor := float64(p.Height - plotBottom)
			fmt.Fprintf(s, "M%.1f %.0fV%.0fh%.1fV%.0fz", from, floor, min(y(v), floor-1), max(1, 0.9*(to-from)), floor)
		case i == 0 || math.IsNaN(series.Values[i-1]):
			fmt.Fprintf(s, "M%.0f %.0fh2", (from+to)/2-1, y(v))
		default:
			fmt.Fprintf(s, "L%.0f %.0f", (from+to)/2, y(v))
		}
	}
	s.WriteString(`"/>`)
}

// drawDots marks the values of a curve that has few, and those that have no neighbour to be joined with.
func (p Plot) drawDots(s *strings.Builder, series Series, y func(float64) float64) {
	const few = 20
	if series.Columns {
		return
	}
	has := func(i int) bool { return i >= 0 && i < len(series.Values) && !math.IsNaN(series.Values[i]) }
	fmt.Fprintf(s, `<path class="%s dots" d="`, escape(series.Class))
	for i, v := range series.Values {
		if has(i) && (len(series.Values) <= few || !has(i-1) && !has(i+1)) {
			fmt.Fprintf(s, "M%.0f %.0fh0", p.x((float64(i)+0.5)*series.Step), y(v))
		}
	}
	s.WriteString(`"/>`)
}

// scale returns the values that get a grid line, and a function that maps a value to its y coordinate.
func (p Plot) scale() (levels []float64, y func(float64) float64) {
	least, most := math.Inf(1), 0.0
	for _, series := range p.Series {
		for _, v := range series.Values {
			if v > 0 {
				least, most = min(least, v), max(most, v)
			}
		}
	}
	if most == 0 {
		least, most = 1, 1
	}
	step := 2 * gridStep(most)
	first, next, warp := 0.0, func(v float64) float64 { return v + step }, func(v float64) float64 { return v }
	if p.Log {
		first, next, warp = math.Pow(10, math.Floor(math.Log10(least))), func(v float64) float64 { return 10 * v }, math.Log10
	}
	last := next(first)
	for levels = []float64{first, last}; last < most; levels = append(levels, last) {
		last = next(last)
	}
	return levels, func(v float64) float64 {
		return plotTop + (warp(last)-warp(max(v, first)))/(warp(last)-warp(first))*float64(p.Height-plotTop-plotBottom)
	}
}

// TimeTicks returns ticks at round times for an axis of the given length. most limits their number.
func TimeTicks(seconds float64, most int) (ticks []Tick) {
	step, unit, name := 1.0, 1.0, "s"
	for _, step = range []float64{1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21600, 86400, 604800} {
		if seconds/step <= float64(most) {
			break
		}
	}
	if step >= 3600 {
		unit, name = 3600, "h"
	} else if step >= 60 {
		unit, name = 60, "min"
	}
	for at := 0.0; at <= seconds; at += step {
		ticks = append(ticks, Tick{at, fmt.Sprintf("%g %s", at/unit, name)})
	}
	return ticks
}

// gridStep returns a round step that gives three to eight grid lines up to top.
func gridStep(top float64) float64 {
	if top <= 0 {
		return 1
	}
	step := math.Pow(10, math.Floor(math.Log10(top)))
	switch {
	case top/step < 2:
		return step / 4
	case top/step < 5:
		return step / 2
	default:
		return step
	}
}

func escape(s string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(s)) // writing to a Builder cannot fail
	return b.String()
}
