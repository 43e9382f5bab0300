package main

import (
	"fmt"
	"slices"
	"strings"
)

// readmeTable has a row for each number of nodes and use of TLS, and a column for each large transfer of the summary.
func (c comparison) readmeTable() string {
	var columns []string
	for _, w := range largeTransfers() {
		columns = append(columns, w.sentence())
	}
	var b strings.Builder
	fmt.Fprintf(&b, "| nodes | TLS | %s |\n|---|---|%s\n", strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
	for _, t := range slices.SortedStableFunc(slices.Values(c.tables), func(a, b table) int { return a.nodes - b.nodes }) {
		if t.own || t.spinning {
			continue
		}
		cells := slices.Repeat([]string{"not measured"}, len(columns))
		for _, out := range t.outcomes {
			if i := slices.Index(columns, out.sentence()); i >= 0 && out.summary && out.err == nil {
				cells[i] = out.readmeCell()
			}
		}
		fmt.Fprintf(&b, "| %d | %s | %s |\n", t.nodes, t.whereTLS(), strings.Join(cells, " | "))
	}
	o := c.options
	fmt.Fprintf(&b, "\nMedians of %s, %s each, compared with %s `%s`.\n", c.rounds(), o.duration, o.other.name, o.otherVersion)
	return b.String()
}

// whereTLS says which of the compared stores pays for encryption in a section.
func (s section) whereTLS() string {
	switch {
	case s.https:
		return "in both stores"
	case s.nodes == 1:
		return "in neither store (default)"
	}
	return "only between Partstore's nodes (default)"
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
	return fmt.Sprintf("%d clients %s %s %s", w.clients, action, sizeText(w.size), things)
}
