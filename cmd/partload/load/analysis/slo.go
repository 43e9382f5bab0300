// Package analysis evaluates reports: whether a run met its objectives, whether two runs differ significantly, and
// whether a run was long enough. An objective that was not measured fails.
package analysis

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/cmd/partload/load/report"
)

// SLO is a list of objectives, all of which a run must meet.
type SLO []term

type term struct {
	text, op, figure, comparison, unit string
	bound                              float64 // the limit, measured in unit
}

// units returns the units allowed for a figure, each with the factor that converts it to the report's unit.
func units(figure string) map[string]float64 {
	switch figure {
	case "p50", "p90", "p95", "p99", "p999", "max", "gap":
		return map[string]float64{"us": 0.001, "ms": 1, "s": 1000, "m": 60_000}
	case "rate":
		return map[string]float64{"": 1, "/s": 1}
	case "mib":
		return map[string]float64{"": 1, "/s": 1, "MiB/s": 1}
	case "errors", "failed":
		return map[string]float64{"": 1, "%": 0.01}
	case "lost", "wrong", "false_404":
		return map[string]float64{"": 1}
	}
	return nil
}

var termForm = regexp.MustCompile(`^(?:(\w+)\.)?(\w+)\s*(<=|>=|==|<|>)\s*(\d*\.?\d+)\s*(\S*)$`)

// ParseSLO reads terms such as "put.p99<80ms,errors<0.1%,lost==0" for a workload with
// these operations.
func ParseSLO(s string, operations []string) (slo SLO, err error) {
	for text := range strings.SplitSeq(s, ",") {
		m := termForm.FindStringSubmatch(strings.TrimSpace(text))
		if m == nil {
			return nil, fmt.Errorf("%q: expected [OPERATION.]FIGURE, one of < <= == >= >, and a number, such as put.p99<80ms", text)
		}
		t := term{text: m[0], op: m[1], figure: m[2], comparison: m[3], unit: m[5]}
		t.bound, err = strconv.ParseFloat(m[4], 64)
		if err := cmp.Or(err, t.check(operations)); err != nil {
			return nil, fmt.Errorf("%q: %w", text, err)
		}
		slo = append(slo, t)
	}
	return slo, nil
}

func (t term) check(operations []string) error {
	switch known := units(t.figure); {
	case known == nil:
		return errors.New("the metrics are p50 p90 p95 p99 p999 max rate mib errors failed gap lost wrong false_404")
	case known[t.unit] == 0:
		return fmt.Errorf("the units of %s are %q", t.figure, slices.Sorted(maps.Keys(known)))
	case t.op != "" && slices.Contains([]string{"lost", "wrong", "false_404"}, t.figure):
		return fmt.Errorf("%s applies to the whole run, not to one operation", t.figure)
	case !slices.ContainsFunc(operations, t.covers):
		return fmt.Errorf("the operations of this workload are %s", strings.Join(operations, " "))
	}
	return nil
}

// covers reports whether the term applies to an operation. For example, put covers put_part and put_object.
func (t term) covers(name string) bool {
	if t.op == "" {
		return name != report.WholeUpload
	}
	return name == t.op || t.op != "list" && strings.HasPrefix(name, t.op+"_")
}

// Evaluate compares a report with the objectives.
func (slo SLO) Evaluate(r *report.Report) (all []report.Objective) {
	for _, t := range slo {
		v := t.measure(r) / units(t.figure)[t.unit]
		met := map[string]bool{"<": v < t.bound, "<=": v <= t.bound, "==": v == t.bound, ">=": v >= t.bound, ">": v > t.bound}
		o := report.Objective{Term: t.text, Met: met[t.comparison], Measured: strconv.FormatFloat(math.Round(v*1000)/1000, 'f', -1, 64) + t.unit}
		if math.IsNaN(v) {
			o.Measured = "not measured"
		}
		all = append(all, o)
	}
	return all
}

// measure returns the term's value in a report. If it was not measured, the result is NaN, which fails every limit.
func (t term) measure(r *report.Report) float64 {
	var ops []report.Operation
	for name, o := range r.Operations {
		if t.covers(name) {
			ops = append(ops, o)
		}
	}
	o := report.Combine(r.Seconds, ops...)
	switch t.figure {
	case "lost", "wrong", "false_404":
		return t.harm(r)
	case "errors":
		return t.failures(o.ErrorCount()+r.Arrivals.Dropped, o.Count)
	case "failed":
		return t.failures(o.Failed+r.Arrivals.Dropped, o.Count)
	case "gap":
		return t.gap(r)
	case "rate":
		return o.PerSecond
	case "mib":
		return o.BytesPerSec / (1 << 20)
	}
	if o.Count == 0 {
		return math.NaN()
	}
	return map[string]float64{"p50": o.P50, "p90": o.P90, "p95": o.P95, "p99": o.P99, "p999": o.P999, "max": o.Max}[t.figure]
}

func (t term) harm(r *report.Report) float64 {
	of := func(h report.Harm) float64 {
		return float64(map[string]int64{"lost": h.Lost, "wrong": h.Wrong, "false_404": h.False404}[t.figure])
	}
	if r.Ledger == nil {
		return of(r.Harm())
	}
	return of(r.Harm()) + of(r.Ledger.Harm)
}

func (t term) failures(bad, good int64) float64 {
	if t.unit == "%" {
		return float64(bad) / float64(bad+good)
	}
	return float64(bad)
}

// gap is the longest time in which none of the term's operations succeeded.
func (t term) gap(r *report.Report) float64 {
	longest := r.LongestGap
	if t.op == "" {
		return longest
	}
	for i := range r.Timeline.Lines[report.All] {
		gap := math.Inf(1)
		for name := range r.Operations {
			if line := r.Timeline.Lines[name]; t.covers(name) && i < len(line) {
				gap = min(gap, line[i].Gap)
			}
		}
		longest = max(longest, gap)
	}
	return longest
}
