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
	"time"

	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/units"
)

// SLO is a list of objectives, all of which a run must meet.
type SLO []term

type term struct {
	text, op, figure, comparison, unit string
	bound                              float64 // the limit, measured in unit
}

// unitsOf returns the units allowed for a figure, each with the factor that converts it to the report's unit.
func unitsOf(figure string) map[string]float64 {
	switch figure {
	case "p50", "p90", "p95", "p99", "p999", "max", "ttfb_p50", "ttfb_p99", "gap":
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

var timeUnits = map[time.Duration]string{time.Microsecond: "us", time.Millisecond: "ms", time.Second: "s", time.Minute: "m"}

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
		if t.bound, err = strconv.ParseFloat(m[4], 64); err != nil {
			return nil, fmt.Errorf("%.64q: the number is too large", text)
		}
		if d, err := units.ParseDuration("1" + t.unit); err == nil {
			t.unit = cmp.Or(timeUnits[d], t.unit)
		}
		if err := t.check(operations); err != nil {
			return nil, fmt.Errorf("%q: %w", text, err)
		}
		slo = append(slo, t)
	}
	return slo, nil
}

func (t term) check(operations []string) error {
	switch known := unitsOf(t.figure); {
	case known == nil:
		return errors.New("the metrics are p50 p90 p95 p99 p999 max ttfb_p50 ttfb_p99 rate mib errors failed gap lost wrong false_404")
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

// Apply compares a report with the objectives, and stores the results in it. It does the same for each stage of a ramp.
func (slo SLO) Apply(r *report.Report) {
	r.SLO, r.Capacity, r.RampOperation = nil, nil, ""
	for _, t := range slo {
		r.SLO = append(r.SLO, t.evaluate(r))
	}
	ofStages := slices.DeleteFunc(slices.Clone(slo), func(t term) bool { return !slices.Contains(stageFigures, t.figure) })
	capacity, failed := 0.0, false
	for _, s := range r.RisingStages() {
		stage, measured := &report.Report{Operations: s.Operations, Arrivals: report.Arrivals{Dropped: s.Dropped}}, true
		s.Missed = nil
		for _, t := range ofStages {
			// A stage may be too short for a rare operation. But an arrival that fails has no latency either.
			switch o := t.evaluate(stage); {
			case o.Measured == notMeasured && stage.Total().Failed+s.Dropped == 0:
				measured = false
			case !o.Met:
				s.Missed = append(s.Missed, t.text)
			}
		}
		if s.Missed == nil && s.Dropped > 0 {
			s.Missed = []string{"arrivals were dropped"}
		}
		if failed = failed || s.Missed != nil; !failed && measured {
			capacity = s.Rate
		}
		if len(ofStages) > 0 && r.Err() == nil {
			r.Capacity, r.RampOperation = &capacity, ofStages.slowest(r)
		}
	}
}

// slowest returns the operation with the highest p99 among those that have an objective for their latency, or "".
func (slo SLO) slowest(r *report.Report) (name string) {
	for _, next := range slices.Sorted(maps.Keys(r.Operations)) {
		timed := slices.ContainsFunc(slo, func(t term) bool { return t.covers(next) && unitsOf(t.figure)["ms"] > 0 })
		if timed && r.Operations[next].P99 > r.Operations[name].P99 {
			name = next
		}
	}
	return name
}

// stageFigures are those that a stage of a ramp has.
var stageFigures = strings.Fields("p50 p90 p95 p99 p999 max ttfb_p50 ttfb_p99 errors failed")

const notMeasured = "not measured"

func (t term) evaluate(r *report.Report) report.Objective {
	v := t.measure(r) / unitsOf(t.figure)[t.unit]
	if math.IsNaN(v) {
		return report.Objective{Term: t.text, Measured: notMeasured}
	}
	met := map[string]bool{"<": v < t.bound, "<=": v <= t.bound, "==": v == t.bound, ">=": v >= t.bound, ">": v > t.bound}
	return report.Objective{Term: t.text, Met: met[t.comparison], Measured: strconv.FormatFloat(math.Round(v*1000)/1000, 'f', -1, 64) + t.unit}
}

// measure returns the term's value in a report. If it was not measured, the result is NaN, which fails every limit.
func (t term) measure(r *report.Report) float64 {
	var ops []report.Operation
	for name, o := range r.Operations {
		if t.covers(name) {
			ops = append(ops, o)
		}
	}
	o := report.Combine(ops...)
	switch t.figure {
	case "lost", "wrong", "false_404":
		return t.harm(r)
	case "errors":
		return t.failures(o.ErrorCount()+r.Arrivals.Dropped, o.Count)
	case "failed":
		return t.failures(o.Failed+r.Arrivals.Dropped, o.Count)
	case "rate":
		return o.PerSecond
	case "mib":
		return o.BytesPerSec / (1 << 20)
	}
	if o.Count == 0 {
		return math.NaN()
	}
	if t.figure == "gap" {
		return t.gap(r)
	}
	return map[string]float64{
		"p50": o.P50, "p90": o.P90, "p95": o.P95, "p99": o.P99, "p999": o.P999, "max": o.Max,
		"ttfb_p50": cmp.Or(o.FirstByteP50, math.NaN()), "ttfb_p99": cmp.Or(o.FirstByteP99, math.NaN()),
	}[t.figure]
}

func (t term) harm(r *report.Report) float64 {
	of := func(h report.Harm) float64 {
		return float64(map[string]int64{"lost": h.Lost, "wrong": h.Wrong, "false_404": h.False404}[t.figure])
	}
	found := of(r.Harm())
	if r.Ledger != nil {
		found += of(r.Ledger.Harm)
	}
	if found == 0 && t.figure == "lost" && r.Harm().False404 > 0 && r.Ledger == nil {
		return math.NaN() // only a verification tells a loss from a false 404
	}
	if found == 0 && !readsBack(r) && (t.figure != "false_404" || r.Total().Count == 0) {
		return math.NaN()
	}
	return found
}

// readsBack reports whether a run looked at what it had stored: at objects if it made any, and otherwise at parts.
func readsBack(r *report.Report) bool {
	if r.ObjectsRead() > 0 {
		return true
	}
	listed := r.Operations["list_parts"].Count > 0 || r.Ledger != nil && r.Ledger.Listed > 0
	return listed && r.Operations["complete"].Count+r.Operations["put_object"].Count == 0
}

func (t term) failures(bad, good int64) float64 {
	if t.unit == "%" || bad+good == 0 { // which gives NaN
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
