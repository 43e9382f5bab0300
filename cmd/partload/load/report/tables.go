package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/units"
)

// Table is a section of a report, formatted for the terminal or the HTML page.
type Table struct {
	Title string
	Head  []string
	Rows  [][]string
}

func newTable(title, head string) Table { return Table{Title: title, Head: strings.Split(head, "|")} }

func (t *Table) add(format string, args ...any) {
	var row []string
	for i, cell := range strings.Split(format, "|") {
		row = append(row, fmt.Sprintf(cell, args[i]))
	}
	t.Rows = append(t.Rows, row)
}

// Tables returns the result tables that are not empty.
func (r *Report) Tables() []Table {
	all := []Table{r.operationTable(), r.faultTable()}
	if r.Ledger != nil {
		all = append(all, r.Ledger.Table())
	}
	return slices.DeleteFunc(append(all, r.sloTable()), func(t Table) bool { return t.Rows == nil })
}

// DetailTables returns the tables that follow those of Tables, unless they are empty.
func (r *Report) DetailTables() []Table {
	first := newTable("Time to first byte", "operation|first byte p50 ms|first byte p99 ms")
	sizes := newTable("Latency by size", "operation|size up to|count|p50 ms|p99 ms")
	for _, name := range slices.Sorted(maps.Keys(r.Operations)) {
		o := r.Operations[name]
		if o.FirstByteP99 > 0 {
			first.add("%s|%.2f|%.2f", name, o.FirstByteP50, o.FirstByteP99)
		}
		for _, c := range o.Sizes {
			if len(o.Sizes) > 1 {
				sizes.add("%s|%s|%d|%.2f|%.2f", name, units.FormatBytes(c.UpTo), c.Count, c.P50, c.P99)
			}
		}
	}
	return slices.DeleteFunc([]Table{first, sizes, r.rampTable()}, func(t Table) bool { return t.Rows == nil })
}

func (r *Report) operationTable() Table {
	t := newTable("Operations", "operation|count|per s|MiB/s|p50 ms|p95 ms|p99 ms|max ms|errors|failed")
	for _, name := range slices.Sorted(maps.Keys(r.Operations)) {
		o := r.Operations[name]
		t.add("%s|%d|%.1f|%.1f|%.2f|%.2f|%.2f|%.2f|%s|%d",
			name, o.Count, o.PerSecond, o.BytesPerSec/(1<<20), o.P50, o.P95, o.P99, o.Max, strings.Join(o.errorsByCode(), "\n"), o.Failed)
	}
	return t
}

func (o Operation) errorsByCode() (counts []string) {
	for _, code := range slices.Sorted(maps.Keys(o.Errors)) {
		counts = append(counts, fmt.Sprintf("%d × %s", o.Errors[code], code))
	}
	return counts
}

// BriefTables returns the tables that precede Totals in a summary. They omit the operations that never ran.
func (r *Report) BriefTables() []Table {
	ops := newTable("Operations", "operation|count|MiB/s|p50 ms|p99 ms|max ms")
	if r.Errors > 0 {
		ops.Head = append(ops.Head, "errors")
	}
	for _, name := range slices.Sorted(maps.Keys(r.Operations)) {
		o := r.Operations[name]
		if o.Count+o.ErrorCount() == 0 {
			continue
		}
		row := []string{
			name, fmt.Sprint(o.Count), unlessZero("%.1f", o.BytesPerSec/(1<<20)),
			unlessZero("%.1f", o.P50), unlessZero("%.1f", o.P99), unlessZero("%.1f", o.Max), unlessZero("%d", o.ErrorCount()),
		}
		ops.Rows = append(ops.Rows, row[:len(ops.Head)])
	}
	return slices.DeleteFunc([]Table{ops, r.rampTable(), r.faultTable(), r.sloTable()}, func(t Table) bool { return t.Rows == nil })
}

func unlessZero[T int64 | float64](format string, n T) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(format, n)
}

func (r *Report) faultTable() Table {
	t := newTable("Faults", "fault|at s|for s|no success ms|no write ms|slow s|errors|to clean s")
	for i, f := range r.Faults {
		clean := cmp.Or(f.Error, "-")
		if f.ToClean != nil {
			clean = fmt.Sprintf("%.1f", *f.ToClean)
		}
		t.add("%s|%.0f|%.1f|%.0f|%.0f|%.0f|%d|%s", fmt.Sprintf("%d %s %s", i+1, f.Do, f.Nodes), f.Began, f.Mended-f.Began, f.Gap, f.WriteGap, f.Slow, f.Errors, clean)
	}
	return t
}

func (r *Report) sloTable() Table {
	t := newTable("Objectives", "objective|measured|verdict")
	for _, o := range r.SLO {
		t.add("%s|%s|%s", o.Term, o.Measured, map[bool]string{true: "met", false: "MISSED"}[o.Met])
	}
	return t
}

// Table returns the counts.
func (v *Verification) Table() Table {
	t := newTable("Ledger", "acknowledged|verified|only listed|superseded|ambiguous|lost|wrong|false 404|unreadable|nodes|MiB read")
	t.add("%d|%d|%d|%d|%d|%d|%d|%d|%d|%d|%.1f", v.Acknowledged, v.Verified, v.Listed, v.Superseded, v.Ambiguous, v.Lost, v.Wrong, v.False404, v.Unreadable, v.Nodes, float64(v.Bytes)/(1<<20))
	return t
}

// circumstances returns the tables that describe the run's environment and settings.
func (r *Report) circumstances() []Table {
	hosts, settings := newTable("Hosts", "system|CPUs|build of partload|CPU s|peak RSS MiB"), newTable("Settings", "setting|value")
	for _, h := range r.Hosts {
		hosts.add("%s|%d|%s|%.1f|%d", h.System, h.CPUs, h.Build, h.CPUSeconds, h.PeakRSSBytes>>20)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Settings)) {
		settings.add("%s|%s", name, r.Settings[name])
	}
	return []Table{hosts, settings}
}

// Details returns the first findings of the run and of its verification.
func (r *Report) Details() []Finding {
	if r.Ledger == nil {
		return r.FindingDetails
	}
	return slices.Concat(r.FindingDetails, r.Ledger.FindingDetails)
}
