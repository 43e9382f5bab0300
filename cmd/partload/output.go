package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/spf13/pflag"

	"github.com/partstore/partstore/cmd/partload/load/report"
)

// outputForm is the flag --output.
type outputForm struct {
	form  string
	forms []string
}

func (o *outputForm) declare(f *pflag.FlagSet, forms ...string) {
	o.form, o.forms = forms[0], forms
	f.VarP(o, "output", "o", "output format: "+strings.Join(forms, ", "))
}

// summaryForm is the output for people. Scripts may parse the form "table", so that stays the default outside a terminal.
const summaryForm = "summary"

// declareWithSummary also offers the summary, and makes it the default in a terminal.
func (o *outputForm) declareWithSummary(f *pflag.FlagSet, e env, forms ...string) {
	o.declare(f, append(forms, summaryForm)...)
	f.Lookup("output").DefValue = "summary in a terminal, otherwise " + o.form
	if e.terminal {
		o.form = summaryForm
	}
}

// Set implements pflag.Value.
func (o *outputForm) Set(form string) error {
	if o.form = form; !slices.Contains(o.forms, form) {
		return fmt.Errorf("use one of %s", strings.Join(o.forms, ", "))
	}
	return nil
}

// Type implements pflag.Value.
func (o *outputForm) Type() string { return "format" }

func (o *outputForm) String() string { return o.form }

// write writes v as JSON, or else the text that stands for it.
func write(w io.Writer, form string, v any, text string) error {
	if form == "json" {
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		enc.SetEscapeHTML(false)
		return enc.Encode(v)
	}
	_, err := io.WriteString(w, text)
	return err
}

func render(from report.Table) string {
	row := func(cells []string) (r table.Row) {
		for _, cell := range cells {
			r = append(r, cell)
		}
		return r
	}
	t := table.NewWriter()
	t.SetStyle(table.StyleLight)
	t.Style().Format = table.FormatOptions{}
	t.AppendHeader(row(from.Head))
	for _, cells := range from.Rows {
		t.AppendRow(row(cells))
	}
	return t.Render() + "\n"
}

// lines returns a line for each item.
func lines[T any](prefix string, items []T) string {
	var b strings.Builder
	for _, item := range items {
		fmt.Fprintf(&b, "%s%v\n", prefix, item)
	}
	return b.String()
}
