package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/cmd/partload/load/report"
)

// summarize describes a run for a person. The totals and the verdict come last, so that they stay on the screen.
func summarize(r *report.Report) string {
	var b strings.Builder
	for _, t := range r.BriefTables() {
		b.WriteString(render(t))
	}
	b.WriteString(describeServers(r))
	b.WriteString(lines("finding: ", r.Details()))
	b.WriteString(lines("warning: ", r.Warnings))
	b.WriteString(lines("", slices.Insert(r.Totals(), 0, r.Setup())))
	fmt.Fprintln(&b, r.Verdict())
	return b.String()
}

func summarizeVerification(v *report.Verification) string {
	return lines("finding: ", v.FindingDetails) + lines("", v.Totals()) + fmt.Sprintln(v.Verdict())
}

// explainedError is a failure that a verdict on the screen has already explained.
type explainedError struct{ error }

func (e explainedError) Unwrap() error { return e.error }

// explained keeps an error from being repeated below the verdict. A redirected standard error still gets it.
func (e env) explained(err error, form string) error {
	if err != nil && form == summaryForm && e.terminal && isTerminal(e.stderr) {
		return explainedError{err}
	}
	return err
}
