//go:build system

package faulttable

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the saved results into the benchmarks page")

const (
	page       = "../../docs/reference/benchmarks.md"
	tableBegin = "<!-- fault table: written by tests/faulttable -->\n"
	tableEnd   = "<!-- end of fault table -->"
)

// publish prints the table of all saved results, including those of earlier runs, and with -update writes it into
// the page.
func publish(t *testing.T) {
	table := renderTable() + renderExceptions()
	t.Log("failed requests / longest pause in seconds / median part relative to cleanly offline:\n" + table)
	if !*update {
		return
	}
	text, err := os.ReadFile(page)
	must(t, err)
	before, rest, _ := strings.Cut(string(text), tableBegin)
	_, after, found := strings.Cut(rest, tableEnd)
	if !found {
		t.Fatalf("%s lacks the comments around the fault table", page)
	}
	must(t, os.WriteFile(page, []byte(before+tableBegin+"\n"+table+"\n"+tableEnd+after), 0o644))
}

func renderTable() string {
	var b strings.Builder
	b.WriteString("| fault | on the |")
	for _, s := range shapes {
		fmt.Fprintf(&b, " %d × %d |", s.nodes, s.drives)
	}
	fmt.Fprintf(&b, "\n|---|---|%s\n", strings.Repeat("---|", len(shapes)))
	for _, f := range allFaults {
		for _, r := range roles {
			switch {
			case !f.onlyLoad():
				fmt.Fprintf(&b, "| %s | %s |", f.name, r)
			case r == leader:
				fmt.Fprintf(&b, "| %s | cluster |", f.name)
			default:
				continue
			}
			for _, s := range shapes {
				fmt.Fprintf(&b, " %s |", renderCell(cell{s, f, r}))
			}
			b.WriteString("\n")
		}
	}
	return b.String()
}

func renderCell(c cell) string {
	if !c.exists() {
		return ""
	}
	r, err := readResult(c)
	if err != nil {
		return "not run"
	}
	ratio := "–"
	if base, err := readResult(c.baseline()); err == nil && c.fault.under == nil && base.MedianPart > 0 && r.MedianPart > 0 {
		ratio = fmt.Sprintf("%.1f×", r.MedianPart.Seconds()/base.MedianPart.Seconds())
	}
	text := fmt.Sprintf("%d / %.1f / %s", r.Failed, r.Pause.Seconds(), ratio)
	if i := c.exception(); i >= 0 {
		text += fmt.Sprintf(" (%d)", i+1)
	}
	if !r.Passed {
		text += " **fails**"
	}
	return text
}

// baseline returns the cell in which the same node or drive is cleanly offline.
func (c cell) baseline() cell {
	if c.fault.target == dataDrive && c.shape.drives > 1 {
		return cell{c.shape, pulledDrive, c.role}
	}
	return cell{c.shape, plannedStop, c.role}
}

func renderExceptions() string {
	if len(exceptions) == 0 {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\nIn a cell with a number in parentheses, requests may get 503 for up to %.0f seconds:\n\n", longestOutage.Seconds())
	for i, e := range exceptions {
		fmt.Fprintf(&b, "%d. %s\n", i+1, e.reason)
	}
	return b.String()
}
