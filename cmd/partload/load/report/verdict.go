package report

import (
	"fmt"
	"strings"

	"github.com/partstore/partstore/internal/words"
)

// Grade is the first word of a verdict.
type Grade string

// The grades. A report is Failed exactly if its Err is not nil.
const (
	OK      Grade = "OK"
	Warning Grade = "WARNING" // nothing was wrong, but some or all of the work was not done
	Missed  Grade = "MISSED"  // an objective was missed
	Failed  Grade = "FAILED"
)

// Verdict says in plain words what a run or a verification has shown. It claims nothing about data that was not read.
type Verdict struct {
	Grade     Grade
	Sentences []string
}

func (v Verdict) String() string {
	label := string(v.Grade) + ": "
	indent := "\n" + strings.Repeat(" ", len(label))
	return label + strings.ReplaceAll(strings.Join(v.Sentences, "\n"), "\n", indent)
}

func (v *Verdict) sayIf(so bool, format string, args ...any) {
	if so {
		v.Sentences = append(v.Sentences, fmt.Sprintf(format, args...))
	}
}

// longStall is the stall, in milliseconds, that makes the grade a warning.
const longStall = 5000

// Verdict evaluates the run, its verification and its objectives.
func (r *Report) Verdict() Verdict {
	succeeded := r.Total().Count
	incomplete := r.Failed+r.Arrivals.Dropped > 0
	v := Verdict{Grade: OK}
	switch {
	case r.Err() != nil:
		v.Grade = Failed
	case r.Missed() != nil:
		v.Grade = Missed
	case incomplete || succeeded == 0 || r.Stall >= longStall || r.Left != "":
		v.Grade = Warning
	}

	v.explainFindings(r.Found, "")
	read := r.downloaded() + r.ReadBeforeDelete
	if r.Ledger != nil {
		v.explainFindings(r.Ledger.Found, " in the verification")
		v.explainUnreadable(r.Ledger)
		read += r.Ledger.Bytes
	}
	v.sayIf(r.Interrupted, "The run was interrupted.")
	v.sayIf(r.Error != "", "%s", r.Error)
	for _, term := range r.Missed() {
		v.Sentences = append(v.Sentences, "Objective missed: "+term+".")
	}
	v.sayIf(succeeded == 0, "No operation succeeded.")
	v.sayIf(r.Failed > 0, "%s failed permanently.", words.Count(r.Failed, "operation"))
	v.sayIf(r.Arrivals.Dropped > 0, "%s never started, because all clients were busy.", words.Count(r.Arrivals.Dropped, "operation"))
	v.sayIf(r.Stall >= longStall, "The store stalled: for %.1f s, reads or writes waited and none of them succeeded.", r.Stall/1000)
	v.sayIf(r.Left != "", "%s", r.Left)
	v.sayIf(r.failsStrictly(), "--strict allows no failed or dropped request, and the run had %d.", r.Errors+r.Arrivals.Dropped)
	if v.Grade == Failed {
		return v
	}

	v.sayIf(v.Grade == OK && r.Errors == 0, "Every operation succeeded.")
	v.sayIf(r.Errors > 0 && r.Failed == 0, "%s failed, but no operation ran out of retries.", words.Count(r.Errors, "request"))
	v.explainReads(read > 0)
	v.sayIf(v.Grade == Warning && incomplete, "To make such a run exit with status 1 instead of 0, add --strict.")
	return v
}

// Verdict evaluates the verification.
func (v *Verification) Verdict() Verdict {
	switch {
	case v.Err() != nil:
		failed := Verdict{Grade: Failed}
		failed.explainFindings(v.Found, "")
		failed.explainUnreadable(v)
		return failed
	case v.Acknowledged == 0:
		return Verdict{Warning, []string{"The ledger has no acknowledged writes to verify."}}
	}
	passed := Verdict{OK, []string{"No acknowledged write is missing."}}
	passed.explainReads(v.Bytes > 0)
	return passed
}

func (v *Verdict) explainReads(some bool) {
	v.sayIf(some, "Every byte that was read back is correct.")
	v.sayIf(!some, "No data was read back.")
}

func (v *Verdict) explainFindings(f Found, where string) {
	for _, kind := range Kinds() {
		v.sayIf(f.Findings[kind] > 0, "%s (%d × %s%s).", meanings[kind], f.Findings[kind], kind, where)
	}
}

func (v *Verdict) explainUnreadable(of *Verification) {
	if err := ElsewhereError(of.Elsewhere); err != nil {
		v.Sentences = append(v.Sentences, err.Error()+".")
	}
	if of.Unreadable == 0 {
		return
	}
	v.Sentences = append(v.Sentences,
		words.Count(of.Unreadable, "item")+" could not be read through every endpoint.",
		"The first error was: "+of.Why,
		"If a node is offline, repeat the command with only the other nodes in --endpoint.")
}
