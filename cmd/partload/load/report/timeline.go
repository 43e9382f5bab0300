package report

import (
	"math"
	"slices"
	"strconv"
)

// Timeline holds the results of a run in time steps of equal length.
type Timeline struct {
	Step float64 `json:"step_seconds"`
	// Lines has the keys All and Writes, the name of each operation, and the NodeLine of each endpoint. A node's line
	// measures single requests, without waits and retries.
	Lines map[string]Line `json:"lines"`
}

// Lines that every timeline has.
const (
	All    = "all"
	Writes = "writes"
)

// NodeLine names the line of an endpoint, counted from 1.
func NodeLine(node int) string { return "node " + strconv.Itoa(node) }

// Line has a point for each complete step.
type Line []Point

// Point summarizes the operations that ended within one step.
type Point struct {
	Count  int64   `json:"count,omitempty"`
	Bytes  int64   `json:"bytes,omitempty"`
	Errors int64   `json:"errors,omitempty"`
	P50    float64 `json:"p50_ms,omitempty"`
	P99    float64 `json:"p99_ms,omitempty"`
	Gap    float64 `json:"gap_ms,omitempty"` // the longest time since the last success
}

// Sum merges the points into one. Points have no histograms, so P50 is the weighted mean of their P50s, and P99 is
// their highest P99.
func (l Line) Sum() (sum Point) {
	for _, p := range l {
		sum.Count, sum.Bytes, sum.Errors = sum.Count+p.Count, sum.Bytes+p.Bytes, sum.Errors+p.Errors
		sum.P50 += p.P50 * float64(p.Count)
		sum.P99, sum.Gap = max(sum.P99, p.P99), max(sum.Gap, p.Gap)
	}
	sum.P50 /= float64(max(sum.Count, 1))
	return sum
}

// Coarser returns the timeline with steps that are n times as long. It drops an incomplete last step.
func (t Timeline) Coarser(n int) Timeline {
	coarse := Timeline{t.Step * float64(n), map[string]Line{}}
	for name, line := range t.Lines {
		coarse.Lines[name] = Line{}
		for points := range slices.Chunk(line[:len(line)/n*n], n) {
			coarse.Lines[name] = append(coarse.Lines[name], points.Sum())
		}
	}
	return coarse
}

// add merges the timeline of another host.
func (t *Timeline) add(other Timeline) {
	step := max(t.Step, other.Step)
	*t, other = t.Coarser(int(step/t.Step)), other.Coarser(int(step/other.Step))
	for name, theirs := range other.Lines {
		line := t.Lines[name]
		for i, p := range theirs[:min(len(line), len(theirs))] {
			gap := min(line[i].Gap, p.Gap)
			line[i] = Line{line[i], p}.Sum()
			line[i].Gap = gap
		}
		t.Lines[name] = append(line, theirs[min(len(line), len(theirs)):]...)
	}
}

// between returns the points of a line that overlap an interval, given in seconds since the start of the run.
func (t Timeline) between(name string, from, to float64) Line {
	line := t.Lines[name]
	end := max(0, min(len(line), int(math.Ceil(to/t.Step))))
	return line[min(end, max(0, int(from/t.Step))):end]
}
