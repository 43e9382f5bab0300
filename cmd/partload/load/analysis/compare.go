package analysis

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/report"
)

const (
	// Block is the duration of one sample. Consecutive seconds are not independent enough to be samples.
	Block = 10 * time.Second
	// minSamples is the smallest number of samples per side that can give a p-value below 5%.
	minSamples   = 4
	permutations = 10_000
)

// Verdicts of a comparison.
const (
	Better       = "better"
	Worse        = "worse"
	NoDifference = "no difference"
	TooShort     = "too few samples"
	RunFailed    = "a run failed"
)

// Difference is how B differs from A in one figure.
type Difference struct {
	Operation string  `json:"operation"`
	Figure    string  `json:"figure"`
	A         float64 `json:"a"`
	B         float64 `json:"b"`
	Percent   float64 `json:"percent"`
	Low       float64 `json:"low_percent"` // Low and High are the 95% confidence interval of Percent
	High      float64 `json:"high_percent"`
	P         float64 `json:"p"`
	Verdict   string  `json:"verdict"`
}

// Comparison holds the differences between two sets of runs.
type Comparison struct {
	Samples     string       `json:"samples"` // describes what one sample is
	Differences []Difference `json:"differences"`
	Warnings    []string     `json:"warnings,omitempty"`

	A       Side         `json:"a"`
	B       Side         `json:"b"`
	Unlike  []string     `json:"unlike,omitempty"`           // the settings in which the runs differ
	Beyond  []string     `json:"beyond_tolerance,omitempty"` // set by Tolerate
	Verdict report.Grade `json:"verdict"`
}

// Side sums up the runs on one side of a comparison.
type Side struct {
	Runs       int      `json:"runs"`
	Operations int64    `json:"operations"`
	Errors     int64    `json:"errors"`
	Failed     int64    `json:"failed"`             // abandoned and dropped operations
	Failures   []string `json:"failures,omitempty"` // why runs have the verdict FAILED
}

func sideOf(runs []*report.Report) Side {
	s := Side{Runs: len(runs)}
	for _, r := range runs {
		s.Operations, s.Errors, s.Failed = s.Operations+r.Total().Count, s.Errors+r.Errors, s.Failed+r.Failed+r.Arrivals.Dropped
		if err := r.Err(); err != nil {
			s.Failures = append(s.Failures, strings.ReplaceAll(err.Error(), "\n", ", "))
		}
	}
	return s
}

func (s Side) failedShare() float64 {
	return float64(s.Failed) / float64(max(1, s.Operations+s.Failed))
}

// Tolerate makes the comparison a gate. B may be slower than A by the given share, such as 0.1. It misses that if a whole
// confidence interval lies beyond, if more of its operations fail, or if the runs cannot show either.
func (c *Comparison) Tolerate(share float64) {
	if c.Verdict == report.Failed {
		return
	}
	if c.Unlike != nil {
		c.Beyond = append(c.Beyond, "the runs cannot be compared, because they differ in "+strings.Join(c.Unlike, ", "))
	}
	if c.B.failedShare() > (1+share)*c.A.failedShare() {
		c.Beyond = append(c.Beyond, fmt.Sprintf("%d operations failed, against %d before", c.B.Failed, c.A.Failed))
	}
	for _, d := range c.Differences {
		if d.Verdict == Worse && (d.Low > 100*share || d.High < -100*share) {
			c.Beyond = append(c.Beyond, fmt.Sprintf("%s %s changed by %+.1f%%", d.Operation, d.Figure, d.Percent))
		}
		slower := d.Percent
		if d.Figure == "rate" {
			slower = -slower
		}
		if d.Verdict == TooShort && slower > 100*share {
			c.Beyond = append(c.Beyond, fmt.Sprintf("%s %s changed by %+.1f%%, with too few samples to tell", d.Operation, d.Figure, d.Percent))
		}
	}
	if !slices.ContainsFunc(c.Differences, func(d Difference) bool { return d.Verdict != TooShort }) {
		c.Beyond = append(c.Beyond, "there are too few samples; use four runs, or four blocks, on each side")
	}
	if c.Beyond != nil {
		c.Verdict = report.Missed
	}
}

// Compare tests the operations that both sides have. Samples are whole runs if each side
// has enough of them, else blocks of their timelines.
func Compare(a, b []*report.Report, block time.Duration) Comparison {
	c := Comparison{Samples: "blocks of " + block.String(), A: sideOf(a), B: sideOf(b), Verdict: report.OK}
	if c.Unlike = unlike(slices.Concat(a, b)); c.Unlike != nil {
		c.Warnings = append(c.Warnings, "the runs differ in "+strings.Join(c.Unlike, ", "))
	}
	if slices.ContainsFunc(slices.Concat(a, b), func(r *report.Report) bool { return r.HarnessLimited }) {
		c.Warnings = append(c.Warnings, "the harness was the limit in some run")
	}
	if min(len(a), len(b)) >= minSamples {
		c.Samples, block = "whole runs", 0
	}
	for _, name := range slices.Sorted(maps.Keys(a[0].Operations)) {
		for _, figure := range []string{"rate", "p50", "p99"} {
			x, y := samples(a, name, figure, block), samples(b, name, figure, block)
			if mean(x) > 0 && len(y) > 0 {
				c.Differences = append(c.Differences, Differ(name, figure, x, y))
			}
		}
	}
	if len(c.A.Failures)+len(c.B.Failures) > 0 {
		c.Verdict = report.Failed
		for i := range c.Differences {
			c.Differences[i].Verdict = RunFailed
		}
	}
	return c
}

// unlike returns what differs between runs, and changes their load.
func unlike(runs []*report.Report) (names []string) {
	compare := func(name string, of func(*report.Report) string) {
		if slices.ContainsFunc(runs, func(r *report.Report) bool { return of(r) != of(runs[0]) }) {
			names = append(names, name)
		}
	}
	defined := !slices.ContainsFunc(runs, func(r *report.Report) bool { return r.Mixes == nil }) // not in reports of 0.7
	compare("workload", func(r *report.Report) (text string) {
		if !defined {
			return r.Workload
		}
		for _, m := range r.Mixes {
			text += fmt.Sprintln(m.Weight, m.Text)
		}
		return text
	})
	compare("clients", func(r *report.Report) string { return strconv.Itoa(r.Clients) })
	compare("part size", func(r *report.Report) string { return r.PartSize })
	for _, name := range strings.Fields("rate parts parallel objects range-size payload encrypt faults") {
		compare(name, func(r *report.Report) string { return r.Settings[name] })
	}
	return names
}

// samples returns the value of a figure in each block. A run without blocks gives one value.
func samples(runs []*report.Report, name, figure string, block time.Duration) (values []float64) {
	for _, r := range runs {
		of := blocks(r.Timeline, name, figure, block)
		if o, has := r.Operations[name]; len(of) == 0 && has && (o.Count > 0 || figure == "rate") {
			of = []float64{map[string]float64{"rate": o.PerSecond, "p50": o.P50, "p99": o.P99}[figure]}
		}
		values = append(values, of...)
	}
	return values
}

func blocks(t report.Timeline, name, figure string, block time.Duration) (values []float64) {
	if block == 0 || t.Step < 1 {
		return nil
	}
	t = t.Coarser(int(math.Ceil(block.Seconds() / t.Step)))
	for _, p := range t.Lines[name] {
		if p.Count > 0 || figure == "rate" {
			values = append(values, map[string]float64{"rate": float64(p.Count) / t.Step, "p50": p.P50, "p99": p.P99}[figure])
		}
	}
	return values
}

// Differ tests whether two sets of samples differ. Higher is better for the figure "rate", and lower for all others.
func Differ(name, figure string, a, b []float64) Difference {
	d := Difference{Operation: name, Figure: figure, A: mean(a), B: mean(b), P: 1, Verdict: TooShort}
	d.Percent = 100 * (d.B - d.A) / d.A
	if min(len(a), len(b)) < minSamples {
		return d
	}
	low, high, p := permute(a, b)
	d.Low, d.High, d.P = max(-100, 100*low/d.A), 100*high/d.A, p
	switch {
	case low <= 0 && high >= 0:
		d.Verdict = NoDifference
	case (low > 0) == (figure == "rate"):
		d.Verdict = Better
	default:
		d.Verdict = Worse
	}
	return d
}

// permute runs a two-sided permutation test of mean(b) − mean(a). It also returns the 95% confidence interval, which
// consists of the shifts that the test does not reject.
//
// A permutation swaps some samples of a with the same number from b. It ties with the observed result at exactly one
// shift, the mean difference of the swapped samples, so the ends of the interval are quantiles of those differences. A
// permutation that swaps nothing ties at every shift.
func permute(a, b []float64) (low, high, p float64) {
	rng := rand.New(rand.NewPCG(1, 1)) // the same reports get the same verdict
	var shifts []float64
	for range permutations {
		var fromA, fromB []float64
		for place, i := range rng.Perm(len(a) + len(b)) {
			if i < len(a) && place >= len(a) {
				fromA = append(fromA, a[i])
			} else if i >= len(a) && place < len(a) {
				fromB = append(fromB, b[i-len(a)])
			}
		}
		if fromA != nil {
			shifts = append(shifts, mean(fromB)-mean(fromA))
		}
	}
	slices.Sort(shifts)
	ties := permutations - len(shifts)
	tail := max(0, permutations/40-ties)
	negative, _ := slices.BinarySearch(shifts, 0)
	notPositive, _ := slices.BinarySearch(shifts, math.SmallestNonzeroFloat64)
	extreme := 1 + ties + min(notPositive, len(shifts)-negative)
	return shifts[tail], shifts[len(shifts)-1-tail], min(1, 2*float64(extreme)/(permutations+1))
}

func mean(values []float64) (m float64) {
	for i, v := range values {
		m += (v - m) / float64(i+1)
	}
	return m
}
