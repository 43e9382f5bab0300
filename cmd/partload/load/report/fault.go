package report

import (
	"cmp"
	"math"
	"slices"
)

// Fault describes one fault and its effect on clients. Times are in seconds since the start of the run.
type Fault struct {
	Do      string   `json:"do"`
	Nodes   string   `json:"nodes"`
	Began   float64  `json:"began_seconds"`
	Mended  float64  `json:"mended_seconds"`   // when the fault was undone
	ToClean *float64 `json:"to_clean_seconds"` // counted from when the fault was undone; nil if never seen clean
	Error   string   `json:"error,omitempty"`

	Gap      float64 `json:"without_success_ms"`
	WriteGap float64 `json:"without_write_ms"`
	Slow     float64 `json:"slow_seconds"`
	Errors   int64   `json:"errors"`
}

// The periods around a fault that are evaluated, in seconds.
const (
	usualTime = 30 // the baseline before the fault
	aftermath = 5  // after the cluster is clean, for delayed requests to finish
)

// Mark adds the run's faults, in chronological order, and computes their effect on clients.
func (r *Report) Mark(faults []Fault) {
	t := r.Timeline
	var calm Line
	var end float64
	for i, f := range faults {
		calm = append(calm, t.between(All, end+t.Step/2, f.Began-t.Step)...)
		if end = r.Seconds; f.ToClean != nil {
			end = f.Mended + *f.ToClean + aftermath
		}
		if i+1 < len(faults) {
			end = max(f.Mended, min(end, faults[i+1].Began))
		}
		during := t.between(All, f.Began, end)
		f.Gap, f.Errors = during.Sum().Gap, during.Sum().Errors
		if t.Lines[Writes].Sum().Count > 0 {
			f.WriteGap = t.between(Writes, f.Began, end).Sum().Gap
		}
		f.Slow = t.Step * float64(during.slowerThan(calm[max(0, len(calm)-int(math.Ceil(usualTime/t.Step))):]))
		r.Faults = append(r.Faults, f)
	}
}

// slowerThan counts the points whose p99 is more than twice the baseline, which is the 90th percentile of the p99
// values in usual. For a point without a success, the gap is used instead.
func (l Line) slowerThan(usual Line) (n int) {
	if len(usual) == 0 {
		return 0
	}
	wait := func(p Point) float64 { return cmp.Or(p.P99, p.Gap) }
	sorted := slices.SortedFunc(slices.Values(usual), func(a, b Point) int { return cmp.Compare(wait(a), wait(b)) })
	for _, p := range l {
		if wait(p) > 2*wait(sorted[(len(sorted)-1)*9/10]) {
			n++
		}
	}
	return n
}
