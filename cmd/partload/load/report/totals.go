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
	t.addIf(r.ReadBeforeDelete > 0, "Checked", "%s before deleting or overwriting", words.Count(r.ReadBeforeDelete, "object"))
	if r.Ledger != nil {
		t.addLedger(r.Ledger)
	}
	t.addRequests(r.Total())
	if name := r.mainOperation(); name != "" {
		t.addLatency(r.Operations[name], " ("+name+")")
	}
	reads := Combine(r.Operations["get"], r.Operations["get_range"])
	t.addIf(reads.FirstByteP99 > 0, "First byte", "p50 %.1f ms, p99 %.1f ms", reads.FirstByteP50, reads.FirstByteP99)
	if len(r.RisingStages()) > 0 {
		t.addIf(true, "Capacity", "%s", r.describeCapacity())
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
	t.addIf(v.Acknowledged > 0, "Verified", "%s read, and %d deleted ones found absent, through %s",
		words.Count(v.Objects, "object"), v.Absent, through)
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
//
// With a rate it is the one with the highest p99, because a stall shows only in the first request of an arrival.
func (r *Report) mainOperation() (name string) {
	if r.Arrivals.Due > 0 {
		for _, next := range slices.Sorted(maps.Keys(r.Operations)) {
			if o := r.Operations[next]; o.Count > 0 && o.P99 >= r.Operations[name].P99 {
				name = next
			}
		}
		return name
	}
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
func (r *Report) Total() Operation { return total(r.Operations) }

func total(operations map[string]Operation) Operation {
	single := maps.Clone(operations)
	delete(single, WholeUpload)
	return Combine(slices.Collect(maps.Values(single))...)
}

// ObjectsRead counts the responses that showed the content or the size of an object, also outside the figures.
func (r *Report) ObjectsRead() int64 {
	n := r.ReadBeforeDelete + r.Operations["get"].Count + r.Operations["get_range"].Count + r.Operations["head"].Count
	if r.Ledger != nil {
		n += r.Ledger.Objects
	}
	return n
}

// downloaded returns the number of bytes that the run read and compared.
func (r *Report) downloaded() int64 {
	return r.Operations["get"].Bytes + r.Operations["get_range"].Bytes
}
