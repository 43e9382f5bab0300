package faulttable

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

var update = flag.Bool("update", false, "write the saved results into the design notes and the benchmarks page")

const (
	tablePage   = "../../docs/design/slow-or-hung.md"
	summaryPage = "../../docs/reference/benchmarks.md"
	tableBegin  = "<!-- fault table: written by tests/faulttable -->\n"
	tableEnd    = "<!-- end of fault table -->"
)

// descriptions names the faults for the readers of the benchmarks page.
var descriptions = map[string]string{
	"stop":             "A node is stopped",
	"kill":             "A node crashes",
	"freeze":           "A node freezes",
	"partition":        "A node is cut off",
	"large-packets":    "A node's link drops large packets",
	"pulled-drive":     "A drive is pulled",
	"hung-drive":       "A drive hangs",
	"slow-drive":       "A drive is slow",
	"full-drive":       "A drive is full",
	"slow-registry":    "The drive of a data directory is slow",
	"start-20s-nginx":  "A node takes 20 seconds to start, behind nginx",
	"start-20s-caddy":  "A node takes 20 seconds to start, behind Caddy",
	"start-120s-nginx": "A node takes 2 minutes to start, behind nginx",
	"start-120s-caddy": "A node takes 2 minutes to start, behind Caddy",
	"busy-drives":      "All drives are saturated",
	"busy-links":       "All links are saturated",
	"cpu-quota":        "All CPUs are saturated",
	"busy-drives-kill": "All drives are saturated, and a node crashes",
	"busy-drives-hung": "All drives are saturated, and one hangs",
}

// publish prints the table of all saved results, including those of earlier runs. With -update, it writes the table into
// the design notes, and its summary into the benchmarks page.
func publish(t *testing.T) {
	table := renderTable() + renderExceptions()
	t.Log("failed requests / longest pause in seconds / median part relative to cleanly offline:\n" + table)
	if *update {
		writeTable(t, tablePage, table)
		writeTable(t, summaryPage, renderSummary()+renderExceptions())
	}
}

func writeTable(t *testing.T, page, table string) {
	before, after := readAroundTable(t, page)
	must(t, os.WriteFile(page, []byte(before+tableBegin+"\n"+table+"\n"+tableEnd+after), 0o644))
}

func readAroundTable(t *testing.T, page string) (before, after string) {
	text, err := os.ReadFile(page)
	must(t, err)
	before, rest, _ := strings.Cut(string(text), tableBegin)
	_, after, found := strings.Cut(rest, tableEnd)
	if !found {
		t.Fatalf("%s lacks the comments around the fault table", page)
	}
	return before, after
}

// A mistake here would otherwise show only at the end of a whole run.
func TestThePagesCanTakeTheResults(t *testing.T) {
	testtier.Slow(t)
	readAroundTable(t, tablePage)
	readAroundTable(t, summaryPage)
	for _, f := range allFaults {
		if descriptions[f.name] == "" {
			t.Errorf("the fault %s has no description", f.name)
		}
	}
}

// renderSummary has one row for each fault, with the longest pause of either role.
func renderSummary() string {
	var b strings.Builder
	b.WriteString("| fault |")
	for _, s := range shapes {
		fmt.Fprintf(&b, " %d × %d |", s.nodes, s.drives)
	}
	fmt.Fprintf(&b, "\n|---|%s\n", strings.Repeat("---|", len(shapes)))
	for _, f := range allFaults {
		fmt.Fprintf(&b, "| %s |", descriptions[f.name])
		for _, s := range shapes {
			fmt.Fprintf(&b, " %s |", renderWorst(s, f))
		}
		b.WriteString("\n")
	}
	return b.String()
}

func renderWorst(s shape, f fault) string {
	if !(cell{s, f, leader}).exists() && !(cell{s, f, follower}).exists() {
		return ""
	}
	worst, exception := result{Passed: true}, -1
	for _, role := range roles {
		c := cell{s, f, role}
		if !c.exists() {
			continue
		}
		r, err := readResult(c)
		if err != nil {
			return "not run"
		}
		worst = result{Passed: worst.Passed && r.Passed, Failed: max(worst.Failed, r.Failed), Pause: max(worst.Pause, r.Pause)}
		exception = max(exception, c.exception())
	}
	text := fmt.Sprintf("%.1f", worst.Pause.Seconds())
	if worst.Failed > 0 {
		text += fmt.Sprintf(", %d failed", worst.Failed)
	}
	return text + renderMarks(exception, worst.Passed)
}

// renderMarks returns what follows the figures of a cell. An exception of -1 means none.
func renderMarks(exception int, passed bool) (marks string) {
	if exception >= 0 {
		marks = fmt.Sprintf(" (%d)", exception+1)
	}
	if !passed {
		marks += " **fails**"
	}
	return marks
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
			case f.start != nil && r == leader:
				continue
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
	if base, err := readResult(c.baseline()); err == nil && c.fault.hasBaseline() && base.MedianPart > 0 && r.MedianPart > 0 {
		ratio = fmt.Sprintf("%.1f×", r.MedianPart.Seconds()/base.MedianPart.Seconds())
	}
	return fmt.Sprintf("%d / %.1f / %s", r.Failed, r.Pause.Seconds(), ratio) + renderMarks(c.exception(), r.Passed)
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
