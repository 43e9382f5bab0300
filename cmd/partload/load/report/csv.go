package report

import (
	"encoding/csv"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// WriteCSV writes the timeline, with one row for each step of each line. A step without a success has no latency.
func (r *Report) WriteCSV(w io.Writer) error {
	t := r.Timeline
	number := func(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
	rows := [][]string{strings.Fields("line start_seconds step_seconds count bytes errors p50_ms p99_ms gap_ms")}
	for _, name := range slices.Sorted(maps.Keys(t.Lines)) {
		for i, p := range t.Lines[name] {
			rows = append(rows, []string{
				name, number(float64(i) * t.Step), number(t.Step), number(float64(p.Count)), number(float64(p.Bytes)), number(float64(p.Errors)),
				unlessZero("%.3f", p.P50), unlessZero("%.3f", p.P99), number(p.Gap),
			})
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}
