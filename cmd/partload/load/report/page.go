package report

import (
	"cmp"
	_ "embed"
	"html/template"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/partstore/partstore/cmd/partload/load/chart"
)

//go:embed page.html
var pageTemplate string

// The widths of a plot that fills a row, and of one that fills half a row.
const wide, half = 1100, 540

// section is a group of plots under one heading.
type section struct {
	Title string
	Plots []chart.Plot
}

// WriteHTML writes the report as one page that needs no other file and has no script.
func (r *Report) WriteHTML(w io.Writer) error {
	page := template.Must(template.New("").Funcs(template.FuncMap{
		"svg": func(p chart.Plot) template.HTML { return template.HTML(p.Figure()) },
	}).Parse(pageTemplate))
	return page.Execute(w, map[string]any{
		"R": r, "Style": template.CSS(chart.PlotStyle), "Circumstances": r.circumstances(),
		"Overview": slices.Concat(r.latencyByRate(), r.throughput(), r.overTime(All, wide)), "Sections": r.sections(),
	})
}

func (r *Report) sections() []section {
	ops, latency, nodes := section{Title: "By operation"}, section{Title: "Latency"}, section{Title: "By node"}
	for _, name := range slices.Sorted(maps.Keys(r.Operations)) {
		if o := r.Operations[name]; o.Count+o.ErrorCount() > 0 {
			ops.Plots = append(ops.Plots, r.overTime(name, half)...)
			latency.Plots = append(latency.Plots, o.histogram(name), o.percentiles(name))
		}
	}
	for i := range r.Endpoints {
		nodes.Plots = append(nodes.Plots, r.overTime(NodeLine(i+1), half)...)
	}
	return []section{ops, nodes, latency}
}

// timePlot returns a plot with the time axis of a line and the faults, and the timeline at the plot's resolution. It returns
// false if the line has no points.
func (r *Report) timePlot(name string, width int) (chart.Plot, Timeline, bool) {
	// At a low rate, a step should have several operations, or the curves would only show which second had one.
	const perStep, leastSteps = 4, 5
	line := r.Timeline.Lines[name]
	sum := line.Sum()
	sparse := min(int(math.Ceil(perStep*float64(len(line))/float64(max(1, sum.Count+sum.Errors)))), len(line)/leastSteps)
	t := r.Timeline.Coarser(max(1+3*len(line)/width, sparse))
	span := t.Step * float64(len(t.Lines[name]))
	p := chart.Plot{Width: width, Height: 110 + width/14, Span: span, Ticks: chart.TimeTicks(span, width/70), Bands: r.bands(width == wide)}
	return p, t, span > 0
}

func (t Timeline) series(line, label, class string, value func(Point) float64) chart.Series {
	s := chart.Series{Name: label, Class: class, Step: t.Step, Columns: class == "bad"}
	for _, p := range t.Lines[line] {
		s.Values = append(s.Values, value(p))
	}
	return s
}

// throughput plots the MiB/s of a run that moved data. If it moved data in both directions, uploads get their own curve.
func (r *Report) throughput() []chart.Plot {
	plot, t, ok := r.timePlot(All, wide)
	all, uploaded := t.Lines[All].Sum().Bytes, t.Lines[Writes].Sum().Bytes
	if !ok || all == 0 {
		return nil
	}
	speed := func(p Point) float64 { return float64(p.Bytes) / (1 << 20) / t.Step }
	plot.Title, plot.Series = "throughput, MiB/s", []chart.Series{t.series(All, "total", "first", speed)}
	if uploaded > 0 && uploaded < all {
		plot.Series = append(plot.Series, t.series(Writes, "uploads", "second", speed))
	}
	return []chart.Plot{plot}
}

// overTime plots the rate and the latency of a line, with the faults.
func (r *Report) overTime(name string, width int) []chart.Plot {
	rate, t, ok := r.timePlot(name, width)
	if !ok {
		return nil
	}
	latency := rate
	rate.Title, rate.Series = name+", per second", []chart.Series{
		t.series(name, "done", "first", func(p Point) float64 { return float64(p.Count) / t.Step }),
		t.series(name, "errors", "bad", func(p Point) float64 { return float64(p.Errors) / t.Step }),
	}
	latency.Title, latency.Log, latency.Series = name+", ms", true, []chart.Series{
		t.series(name, "p50", "first", func(p Point) float64 { return cmp.Or(p.P50, math.NaN()) }),
		t.series(name, "p99", "second", func(p Point) float64 { return cmp.Or(p.P99, math.NaN()) }),
	}
	return []chart.Plot{rate, latency}
}

func (r *Report) bands(numbered bool) (bands []chart.Band) {
	nextLabel := 0.0 // the earliest time at which a label does not overlap the previous one
	for i, f := range r.Faults {
		b := chart.Band{From: f.Began, To: f.Mended, Class: "fault", Title: f.Do + " " + f.Nodes}
		if numbered && f.Began >= nextLabel {
			b.Label, nextLabel = strconv.Itoa(i+1), f.Began+r.Seconds/60
		}
		bands = append(bands, b)
		if numbered && f.ToClean != nil {
			bands = append(bands, chart.Band{From: f.Mended, To: f.Mended + *f.ToClean, Class: "healing", Title: "not yet clean"})
		}
	}
	return bands
}

// histogram plots the counts by latency, from 0.1 ms to 100 s.
func (o Operation) histogram(name string) chart.Plot {
	const decades, each = 6, 10
	counts := make([]float64, decades*each)
	for microseconds, n := range o.Latency.buckets {
		counts[max(0, min(len(counts)-1, int(each*math.Log10(float64(microseconds)/100))))] += float64(n)
	}
	return chart.Plot{
		Title: name + ", count by latency", Width: half, Height: 150, Span: decades, Ticks: ticks("0.1 ms", "1 ms", "10 ms", "100 ms", "1 s", "10 s", "100 s"),
		Series: []chart.Series{{Class: "first", Columns: true, Step: 1.0 / each, Values: counts}},
	}
}

// percentiles plots latency and service time over the number of nines.
func (o Operation) percentiles(name string) chart.Plot {
	const nines, step = 4, 0.1
	series := func(name, class string, h Histogram) chart.Series {
		s := chart.Series{Name: name, Class: class, Step: step}
		for x := step / 2; x < nines; x += step {
			s.Values = append(s.Values, cmp.Or(h.at(100-100*math.Pow(10, -x)), math.NaN()))
		}
		return s
	}
	return chart.Plot{
		Title: name + ", ms by percentile", Width: half, Height: 150, Span: nines, Log: true, Ticks: ticks("0", "90", "99", "99.9", "99.99"),
		Series: []chart.Series{series("service time", "first", o.Service), series("from due time", "second", o.Latency)},
	}
}

func ticks(labels ...string) (all []chart.Tick) {
	for i, label := range labels {
		all = append(all, chart.Tick{At: float64(i), Label: label})
	}
	return all
}
