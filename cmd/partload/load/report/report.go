// Package report measures a run and writes the result as JSON and as one HTML page. Its memory use
// does not depend on the number of requests or the duration. The workload, not the store,
// determines the rows of a report.
package report

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/textfile"
)

// Report is the outcome of a run.
type Report struct {
	Workload    string    `json:"workload"`
	Dialect     string    `json:"dialect"`
	Seed        uint64    `json:"seed"`
	Endpoints   []string  `json:"endpoints"`
	Clients     int       `json:"clients"`
	PartSize    string    `json:"part_size"`
	Began       time.Time `json:"began"`
	Seconds     float64   `json:"seconds"`
	LoadSeconds float64   `json:"load_seconds"` // under full load
	WarmUp      WarmUp    `json:"warm_up,omitzero"`
	Mixes       []Mix     `json:"mixes,omitempty"`
	Interrupted bool      `json:"interrupted"`
	EndedBy     string    `json:"ended_by"`
	Error       string    `json:"error,omitempty"`  // why the run or its cleanup failed
	Strict      bool      `json:"strict,omitempty"` // any failed request fails the run

	Operations  map[string]Operation `json:"operations"`
	LongestGap  float64              `json:"longest_gap_ms"` // the longest time without a success
	Stall       float64              `json:"stall_ms"`       // the longest such time for reads or writes, while a small one was waiting
	Bytes       int64                `json:"bytes"`
	BytesPerSec float64              `json:"bytes_per_second"`
	Errors      int64                `json:"errors"` // failed requests, most of which were retried
	Failed      int64                `json:"failed"` // abandoned operations
	Arrivals    Arrivals             `json:"arrivals"`

	Found

	ReadBeforeDelete   int64  `json:"read_before_delete,omitempty"`   // objects, outside the figures
	ErrorsBeforeDelete int64  `json:"errors_before_delete,omitempty"` // failed requests of those reads
	Left               string `json:"left,omitempty"`                 // what could not be removed from the store

	Ramp          []Stage  `json:"ramp,omitempty"`
	Capacity      *float64 `json:"capacity_per_second,omitempty"` // the highest rate of the ramp up to which all met the objectives
	RampOperation string   `json:"ramp_operation,omitempty"`      // the slowest that an objective for latency covers

	Ledger *Verification `json:"ledger,omitempty"`
	Faults []Fault       `json:"faults,omitempty"`
	SLO    []Objective   `json:"slo,omitempty"`

	HarnessLimited  bool     `json:"harness_limited"`
	Warnings        []string `json:"warnings,omitempty"`
	ClientCPU       float64  `json:"client_cpu_seconds"`
	ClientCPUPerGiB float64  `json:"client_cpu_seconds_per_gib"`
	Servers         []Server `json:"servers"`
	ServersCPU      float64  `json:"servers_cpu_seconds"`
	ServersPerGiB   float64  `json:"servers_cpu_seconds_per_gib"`

	Hosts    []Host            `json:"hosts"`
	Settings map[string]string `json:"settings"`
	Timeline Timeline          `json:"timeline,omitzero"`
}

// Mix is a workload file of the run.
type Mix struct {
	Name   string `json:"name"`
	Weight int    `json:"weight"`
	Text   string `json:"text"`
}

// Arrivals counts the scheduled operations of an open loop.
type Arrivals struct {
	Due     int64 `json:"due"`
	Queued  int64 `json:"queued"`  // waited for a free client
	Late    int64 `json:"late"`    // began late although a client was free
	Dropped int64 `json:"dropped"` // waited longer than the timeout, and were never sent
}

// Server is the resource usage of a node's process during the run.
type Server struct {
	PID          int     `json:"pid"`
	CPUSeconds   float64 `json:"cpu_seconds"`
	CPUPerGiB    float64 `json:"cpu_seconds_per_gib"`
	PeakRSSBytes int64   `json:"peak_rss_bytes"`
}

// Host describes a machine that generated load, and the load generator's resource usage on it.
type Host struct {
	System       string  `json:"system"`
	CPUs         int     `json:"cpus"` // available to the load generator
	Build        string  `json:"build"`
	CPUSeconds   float64 `json:"cpu_seconds"`
	PeakRSSBytes int64   `json:"peak_rss_bytes"`
}

// Objective is the result of evaluating one term of an SLO.
type Objective struct {
	Term     string `json:"term"`
	Measured string `json:"measured"`
	Met      bool   `json:"met"`
}

// maxFileMiB limits the report that Read accepts.
const maxFileMiB = 32

// Read reads a report in JSON.
func Read(path string) (*Report, error) {
	text, err := textfile.ReadAtMost(path, maxFileMiB)
	if err != nil {
		return nil, err
	}
	var r Report
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return nil, fmt.Errorf("%s is not a JSON report: %w", path, err)
	}
	if len(r.Operations) == 0 {
		return nil, fmt.Errorf("%s is not a run report: it has no operations", path)
	}
	return &r, nil
}

// Add merges the report of another host that ran at the same time. Call Sum afterwards.
func (r *Report) Add(other *Report) {
	r.Clients += other.Clients
	r.Seconds = max(r.Seconds, other.Seconds)
	r.Interrupted, r.Error = r.Interrupted || other.Interrupted, cmp.Or(r.Error, other.Error)
	r.LongestGap, r.Stall = min(r.LongestGap, other.LongestGap), min(r.Stall, other.Stall)
	r.LoadSeconds, r.ReadBeforeDelete = max(r.LoadSeconds, other.LoadSeconds), r.ReadBeforeDelete+other.ReadBeforeDelete
	w, more := r.WarmUp, other.WarmUp
	r.WarmUp = WarmUp{w.Seconds, w.Count + more.Count, w.Errors + more.Errors, w.Failed + more.Failed}
	r.ErrorsBeforeDelete += other.ErrorsBeforeDelete
	r.addStages(other.Ramp)
	for name, o := range other.Operations {
		r.Operations[name] = Combine(r.Operations[name], o)
	}
	a, b := r.Arrivals, other.Arrivals
	r.Arrivals = Arrivals{a.Due + b.Due, a.Queued + b.Queued, a.Late + b.Late, a.Dropped + b.Dropped}
	r.Found.add(other.Found)
	r.Hosts = append(r.Hosts, other.Hosts...)
	r.Timeline.add(other.Timeline)
}

// Sum computes the totals and warnings from the other fields.
func (r *Report) Sum() {
	all := r.Total()
	r.Bytes, r.BytesPerSec, r.Errors, r.Failed = all.Bytes, all.BytesPerSec, all.ErrorCount(), all.Failed+r.WarmUp.Failed
	r.Errors += r.WarmUp.Errors + r.ErrorsBeforeDelete
	r.ClientCPU, r.ServersCPU = 0, 0
	for _, h := range r.Hosts {
		r.ClientCPU += h.CPUSeconds
	}
	for i, s := range r.Servers {
		r.Servers[i].CPUPerGiB = r.perGiB(s.CPUSeconds)
		r.ServersCPU += s.CPUSeconds
	}
	r.ClientCPUPerGiB, r.ServersPerGiB = r.perGiB(r.ClientCPU), r.perGiB(r.ServersCPU)
	r.warn()
}

func (r *Report) perGiB(seconds float64) float64 {
	if r.Bytes == 0 {
		return 0
	}
	return seconds / (float64(r.Bytes) / (1 << 30))
}

// warn adds warnings about figures that may be misleading.
func (r *Report) warn() {
	r.Warnings = nil
	warnIf := func(so bool, format string, args ...any) {
		if so {
			r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
		}
	}
	for i, h := range r.Hosts {
		share := h.CPUSeconds / (r.Seconds + r.WarmUp.Seconds) / float64(h.CPUs)
		warnIf(share > 0.8, "the harness was the limit: it used %.0f%% of the %d CPUs of host %d; add agents", 100*share, h.CPUs, i+1)
	}
	a := r.Arrivals
	warnIf(a.Late > a.Due/20, "the harness was the limit: %d of %d arrivals began late although a client was free; its machine is too busy", a.Late, a.Due)
	r.HarnessLimited = len(r.Warnings) > 0
	warnIf(a.Queued > a.Due/10, "%d of %d arrivals waited for a free client: the store or --clients was the limit", a.Queued, a.Due)
	warnIf(a.Dropped+r.Failed > 0, "%d arrivals were dropped and %d operations failed; latencies exclude them", a.Dropped, r.Failed)
	warnIf(slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Mended > r.Seconds }), "the load ended before the faults did; without --duration it waits for them")
	warnIf(strings.HasPrefix(r.EndedBy, "max-"), "the run ended early, at --%s", r.EndedBy)
}

// Err returns the reason why the run failed, or nil. It ignores the SLO.
func (r *Report) Err() error {
	errs := []error{r.Found.Err()}
	if r.Ledger != nil {
		errs = append(errs, r.Ledger.Err())
	}
	if r.Error != "" {
		errs = append(errs, errors.New(r.Error))
	}
	if r.Interrupted {
		errs = append(errs, errors.New("interrupted"))
	}
	if r.failsStrictly() {
		errs = append(errs, fmt.Errorf("%d failed requests", r.Errors+r.Arrivals.Dropped))
	}
	return errors.Join(errs...)
}

func (r *Report) failsStrictly() bool { return r.Strict && r.Errors+r.Arrivals.Dropped > 0 }

// Missed lists the objectives that were missed.
func (r *Report) Missed() (terms []string) {
	for _, o := range r.SLO {
		if !o.Met {
			terms = append(terms, fmt.Sprintf("%s (%s)", o.Term, o.Measured))
		}
	}
	return terms
}
