package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/cmd/partload/load/analysis"
	"github.com/partstore/partstore/cmd/partload/load/report"
)

func newReport(e env) *cobra.Command {
	var output outputForm
	var objectives string
	cmd := &cobra.Command{
		Use: "report FILE.json", Short: "Convert a saved report or check it against other objectives", Args: arguments(1),
		RunE: func(_ *cobra.Command, args []string) error {
			r, err := report.Read(args[0])
			if err != nil {
				return err
			}
			if objectives != "" {
				slo, err := analysis.ParseSLO(objectives, slices.Sorted(maps.Keys(r.Operations)))
				if err != nil {
					return fmt.Errorf("%w: --slo: %w", errUsage, err)
				}
				slo.Apply(r)
			}
			return e.conclude(r, output.form)
		},
		Example: `  partload report run.json -o html > run.html
  partload report run.json --slo 'put.p99<50ms'`,
	}
	output.declareWithSummary(cmd.Flags(), e, "table", "json", "html", "csv")
	cmd.Flags().StringVar(&objectives, "slo", "", "check these `objectives` instead of those of the run")
	return cmd
}

// conclude prints a report, and returns what decides the exit status.
func (e env) conclude(r *report.Report, form string) error {
	if err := writeReport(e.out, r, form); err != nil {
		return errors.Join(err, r.Err())
	}
	return e.explained(failureOf(r), form)
}

// failureOf returns why a run did not pass. Harm comes before missed objectives.
func failureOf(r *report.Report) error {
	err := r.Err()
	if missed := r.Missed(); err == nil && missed != nil {
		return fmt.Errorf("%w: %s", errMissed, strings.Join(missed, ", "))
	}
	return err
}

// saveReport writes files in the forms that their names end in.
func saveReport(r *report.Report, paths []string) error {
	var errs []error
	for _, path := range paths {
		file, err := os.Create(path)
		if err == nil {
			err = errors.Join(writeReport(file, r, filepath.Ext(path)[1:]), file.Close())
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func writeReport(w io.Writer, r *report.Report, form string) error {
	switch form {
	case "html":
		return r.WriteHTML(w)
	case "csv":
		return r.WriteCSV(w)
	case summaryForm:
		return write(w, form, r, summarize(r))
	}
	return write(w, form, r, describe(r))
}

// describe returns the form "table". Scripts may parse it, so it only gets new lines at its end, before the verdict.
func describe(r *report.Report) string {
	var b strings.Builder
	for _, t := range r.Tables() {
		b.WriteString(render(t))
	}
	fmt.Fprintf(&b, "%s, %d clients, %d endpoints, %.1f s, longest gap %.0f ms, seed %d\n", r.Workload, r.Clients, len(r.Endpoints), r.Seconds, r.LongestGap, r.Seed)
	if a := r.Arrivals; a.Due > 0 {
		fmt.Fprintf(&b, "open loop at %s: %d arrivals, %d queued, %d late, %d dropped\n", r.Settings["rate"], a.Due, a.Queued, a.Late, a.Dropped)
	}
	fmt.Fprintf(&b, "client CPU %.1f s (%.2f s/GiB)", r.ClientCPU, r.ClientCPUPerGiB)
	if len(r.Servers) > 0 {
		fmt.Fprintf(&b, ", nodes CPU %.1f s (%.2f s/GiB)", r.ServersCPU, r.ServersPerGiB)
	}
	fmt.Fprintf(&b, "; ended by: %s\n", r.EndedBy)
	b.WriteString(describeServers(r))
	for _, kind := range report.Kinds() {
		fmt.Fprintf(&b, "%s %d  ", kind, r.Findings[kind])
	}
	b.WriteString("\n" + lines("  ", r.Details()) + lines("warning: ", r.Warnings))
	for _, t := range r.DetailTables() {
		b.WriteString(render(t))
	}
	totals := slices.DeleteFunc(r.Totals(), func(f report.Figure) bool { return f.Label != "Capacity" })
	return b.String() + lines("", totals) + fmt.Sprintln(r.Verdict())
}

func describeServers(r *report.Report) string {
	var b strings.Builder
	for _, s := range r.Servers {
		peak := float64(s.PeakRSSBytes) / (1 << 20)
		fmt.Fprintf(&b, "  process %d: CPU %.1f s (%.2f s/GiB), peak RSS %.0f MiB\n", s.PID, s.CPUSeconds, s.CPUPerGiB, peak)
	}
	return b.String()
}
