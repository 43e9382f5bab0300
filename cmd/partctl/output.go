package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
)

// Forms of the output. Both show the same fields.
const (
	formTable = "table"
	formJSON  = "json"
)

// checkedWriter remembers its first error, because the code that prints text and tables does not check its writes.
type checkedWriter struct {
	to  io.Writer
	err error
}

func (w *checkedWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	w.err = cmp.Or(w.err, err)
	return n, err
}

// print writes v as JSON, or lets table write it for people.
func (e *env) print(v any, table func(w io.Writer)) error {
	if e.output != formJSON {
		table(e.tableOut())
		return nil
	}
	enc := json.NewEncoder(e.out)
	if !e.watching { // one document a line is easier to follow
		enc.SetIndent("", "  ")
	}
	return enc.Encode(v)
}

// done is what a command did, or would do, to one thing.
type done struct {
	ID   string `json:"id"`
	Done bool   `json:"done"`
}

func (e *env) printDone(id, text string) error { return e.printOutcome(done{id, true}, text) }

func (e *env) printNotDone(id, text string) error { return e.printOutcome(done{id, false}, text) }

func (e *env) printOutcome(d done, text string) error {
	return e.print(d, func(w io.Writer) { fmt.Fprintln(w, text) })
}

// row is table.Row with less to read.
func row(cells ...any) table.Row { return cells }

// size writes bytes for people; JSON has the exact number.
func size(n int64) string {
	if n < 0 {
		return "?"
	}
	return units.FormatBytes(n)
}

func sizeInParts(n int64, parts int) string {
	return size(n) + " in " + words.Count(parts, "part")
}

func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// or returns s, or a dash for nothing.
func or(s string) string {
	return cmp.Or(s, "-")
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// progressEvery is how often a long command says how far it is.
const progressEvery = 2 * time.Second

// progress tells people how far a long command is, on stderr; programs get
// only the result.
type progress struct {
	out     io.Writer // nil: says nothing
	what    string
	last    time.Time
	said    bool
	longest int // a shorter text must cover what is left of this many characters
}

func (e *env) newProgress(what string) *progress {
	p := &progress{what: what, last: time.Now()}
	if e.output != formJSON {
		p.out = e.err
	}
	return p
}

// rows says that n rows are done, now and then.
func (p *progress) rows(n int) {
	if n%4096 == 0 {
		p.say("%d rows", n)
	}
}

// due reports whether say would print now.
func (p *progress) due() bool { return p.out != nil && time.Since(p.last) >= progressEvery }

// say says how far it is, now and then.
func (p *progress) say(format string, args ...any) {
	if !p.due() {
		return
	}
	p.last, p.said = time.Now(), true
	line := fmt.Sprintf(format, args...)
	p.longest = max(p.longest, len(line))
	fmt.Fprintf(p.out, "\r%s: %-*s", p.what, p.longest, line)
}

func (p *progress) end() {
	if p.said {
		fmt.Fprintln(p.out)
		p.said = false
	}
}

func (e *env) warn(warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(terminal.NewWriter(e.err), "warning:", warning)
	}
}
