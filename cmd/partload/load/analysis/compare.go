package analysis

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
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
}

// Compare tests the operations that both sides have. Samples are whole runs if each side
// has enough of them, else blocks of their timelines.
func Compare(a, b []*report.Report, block time.Duration) Comparison {
	c := Comparison{Samples: "blocks of " + block.String(), Warnings: doubts(a, b)}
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
	return c
}

func doubts(a, b []*report.Report) (warnings []string) {
	all := slices.Concat(a, b)
	if slices.ContainsFunc(all, func(r *report.Report) bool {
		return r.Workload != a[0].Workload || r.Clients != a[0].Clients || r.PartSize != a[0].PartSize || r.Settings["rate"] != a[0].Settings["rate"]
	}) {
		warnings = append(warnings, "the runs differ in workload, clients, part size or rate")
	}
	if slices.ContainsFunc(all, func(r *report.Report) bool { return r.HarnessLimited }) {
		warnings = append(warnings, "the harness was the limit in some run")
	}
	return warnings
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
