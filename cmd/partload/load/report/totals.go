package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
)

// Figure is one labelled line of a summary.
type Figure struct{ Label, Text string }

func (f Figure) String() string { return fmt.Sprintf("%-12s%s", f.Label+":", f.Text) }

type totals []Figure

func (t *totals) addIf(so bool, label, format string, args ...any) {
	if so {
		*t = append(*t, Figure{label, fmt.Sprintf(format, args...)})
	}
}

// Setup returns the line that says what was run.
func (r *Report) Setup() Figure {
	clients, endpoints := words.Count(int64(r.Clients), "client"), words.Count(int64(len(r.Endpoints)), "endpoint")
	return Figure{"Workload", fmt.Sprintf("%s, %s, %s, %.1f s, seed %d", r.Workload, clients, endpoints, r.Seconds, r.Seed)}
}

// Totals returns the main figures of the run, without those that are zero. Throughput and latency exclude the verification.
func (r *Report) Totals() []Figure {
	parts, objects := r.Operations["put_part"], r.Operations["put_object"]
	var uploaded []string
	if parts.Count > 0 {
		uploaded = append(uploaded, words.Count(parts.Count, "part"))
	}
	if objects.Count > 0 {
		uploaded = append(uploaded, words.Count(objects.Count, "whole object"))
	}
	var t totals
	t.addIf(uploaded != nil, "Uploaded", "%s in %s", units.FormatBytes(parts.Bytes+objects.Bytes), strings.Join(uploaded, " and "))
	t.addIf(r.downloaded() > 0, "Downloaded", "%s", units.FormatBytes(r.downloaded()))
	if r.Ledger != nil {
		t.addLedger(r.Ledger)
	}
	t.addRequests(r.Total())
	if name := r.mainOperation(); name != "" {
		t.addLatency(r.Operations[name], " ("+name+")")
	}
	return t
}

// Totals returns the main figures of the verification, without those that are zero.
func (v *Verification) Totals() []Figure {
	var t totals
	t.addLedger(v)
	t.addRequests(v.Requests)
	t.addLatency(v.Requests, "")
	return t
}

func (t *totals) addLedger(v *Verification) {
	through := words.Count(int64(v.Nodes), "endpoint")
	t.addIf(v.Acknowledged > 0, "Verified", "%d of %d writes and deletes, through %s", v.Verified, v.Acknowledged-v.Superseded, through)
	t.addIf(v.Superseded > 0, "Superseded", "%s, since completed, overwritten or deleted", words.Count(v.Superseded, "earlier write"))
	t.addIf(v.Ambiguous > 0, "Ambiguous", "%s that may or may not have taken effect", words.Count(v.Ambiguous, "unacknowledged write"))
	t.addIf(v.Listed > 0, "Not read", "%s of incomplete uploads, checked only by size and ETag", words.Count(v.Listed, "part"))
	t.addIf(v.Bytes > 0, "Read back", "%s", units.FormatBytes(v.Bytes))
}

func (t *totals) addRequests(all Operation) {
	t.addIf(all.ErrorCount() > 0, "Errors", "%s: %s", words.Count(all.ErrorCount(), "failed request"), strings.Join(all.errorsByCode(), ", "))
	t.addIf(all.Count > 0, "Throughput", "%.1f MiB/s, %.1f operations/s", all.BytesPerSec/(1<<20), all.PerSecond)
}

func (t *totals) addLatency(o Operation, suffix string) {
	t.addIf(o.Count > 0, "Latency", "p50 %.1f ms, p99 %.1f ms, max %.1f ms%s", o.P50, o.P99, o.Max, suffix)
}

// mainOperation returns the operation whose latency stands for the run: the upload of parts, or else the one with the
// most bytes or requests. A mix would mostly show the many quick requests that carry no data.
func (r *Report) mainOperation() (name string) {
	if r.Operations["put_part"].Count > 0 {
		return "put_part"
	}
	var most Operation
	for _, next := range slices.Sorted(maps.Keys(r.Operations)) {
		o := r.Operations[next]
		if next != WholeUpload && cmp.Or(cmp.Compare(o.Bytes, most.Bytes), cmp.Compare(o.Count, most.Count)) > 0 {
			name, most = next, o
		}
	}
	return name
}

// Total combines all operations except WholeUpload, whose requests have their own rows.
func (r *Report) Total() Operation {
	single := maps.Clone(r.Operations)
	delete(single, WholeUpload)
	return Combine(r.Seconds, slices.Collect(maps.Values(single))...)
}

// downloaded returns the number of bytes that the run read and compared.
func (r *Report) downloaded() int64 {
	return r.Operations["get"].Bytes + r.Operations["get_range"].Bytes
}
