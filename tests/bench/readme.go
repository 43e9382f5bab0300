package main

import (
	"fmt"
	"slices"
	"strings"
)

// readmeTable has a row for each workload of the summary, and a column for each number of nodes.
func (c comparison) readmeTable() string {
	columns := []int{1, 3, nodes}
	var names []string
	cells := map[string][]string{}
	for _, t := range c.tables {
		for _, out := range t.outcomes {
			if !out.summary {
				continue
			}
			name := out.sentence()
			if t.https {
				name += ", TLS in both stores"
			}
			if cells[name] == nil {
				names = append(names, name)
				cells[name] = slices.Repeat([]string{"not measured"}, len(columns))
			}
			if out.err == nil {
				cells[name][slices.Index(columns, t.nodes)] = out.readmeCell()
			}
		}
	}
	var b strings.Builder
	b.WriteString("| workload | one node | three nodes (2+1) | six nodes (4+2) |\n|---|---|---|---|\n")
	for _, name := range names {
		fmt.Fprintf(&b, "| %s | %s |\n", name, strings.Join(cells[name], " | "))
	}
	o := c.options
	fmt.Fprintf(&b, "\nMedians of %s, %s each, compared with %s `%s`.\n", c.rounds(), o.duration, o.other.name, o.otherVersion)
	return b.String()
}

func (out outcome) readmeCell() string {
	mine := figuresOf(row{operation: string(out.verb)}, reportsOf(out.turns[0]))
	ratios := out.ratios()
	return fmt.Sprintf("%s, %s×%s", out.rateText(mine), ratios.number(), ratios.span())
}

// sentence describes an upload or download for readers who do not know the names of the rows.
func (w workload) sentence() string {
	action, things := "upload", "objects"
	if !w.writes() {
		action = "download"
	}
	if w.verb == putPart {
		things = "parts"
	}
	text := fmt.Sprintf("%d clients %s %s %s", w.clients, action, sizeText(w.size), things)
	if w.clients == 1 {
		text = fmt.Sprintf("1 client %ss %s %s", action, sizeText(w.size), things)
	}
	if w.slow {
		text += fmt.Sprintf(", and each sync takes %d ms longer", syncDelay.Milliseconds())
	}
	return text
}
