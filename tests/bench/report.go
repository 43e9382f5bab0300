package main

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

// These lines enclose a results section of a document, which comes from one run.
const (
	sectionBegin  = "<!-- results: written by make bench-report -->"
	spinningBegin = "<!-- results on a spinning drive: written by make bench-report -->"
	sectionEnd    = "<!-- end of results -->"
)

// printReport writes the measured figures as Markdown.
func printReport(w io.Writer, res *results) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s.\n\n", res.machine)
	for _, system := range res.systems() {
		printRows(&b, res, system)
	}
	printMicro(&b, res.micro())
	_, err := w.Write(b.Bytes())
	return err
}

// printRows writes the table of one store.
func printRows(w io.Writer, res *results, system string) {
	if len(res.systems()) > 1 {
		fmt.Fprintf(w, "%s:\n\n", system)
	}
	fmt.Fprintln(w, "| work | operations/s | MiB/s | p50 ms | p99 ms | longest gap ms | CPU-s/GiB nodes | CPU-ms/operation nodes | CPU-s/GiB client | RSS MiB | repeats |")
	fmt.Fprintln(w, "|---|---|---|---|---|---|---|---|---|---|---|")
	eachRow(res, func(r row, name string) {
		reports := res.of(system, name)
		if len(reports) == 0 {
			return
		}
		f := figuresOf(r, reports)
		if f.errors > 0 {
			name += fmt.Sprintf(" (%d requests failed and were repeated)", f.errors)
		}
		fmt.Fprintf(w, "| %s | %s | %s | %s | %s | %s | %s | %s | %s | %s | %d |\n", name, f.rate.spread(), f.mib.spread(), f.p50.number(),
			f.p99.number(), f.gap.number(), f.nodesPerGiB.spread(), f.nodesPerOp.number(), f.clientGiB.number(), f.rss.number(), len(reports))
	})
	fmt.Fprintln(w)
}

// eachRow calls f with all rows in order, by the name they have in res.
func eachRow(res *results, f func(r row, name string)) {
	for _, p := range phases() {
		for _, r := range p.rows {
			f(r, r.name(p.tls || res.machine.TLS))
		}
	}
}

// printGoals holds the figures against the goals, which are for plain HTTP
// between the nodes.
func printGoals(w io.Writer, res *results) {
	found := map[string]figures{}
	eachRow(res, func(r row, name string) {
		if reports := res.of(own, name); len(reports) > 0 {
			found[name] = figuresOf(r, reports)
		}
	})
	if len(found) == 0 || res.machine.TLS {
		return
	}
	fmt.Fprintln(w, "| work | target | measured | |\n|---|---|---|---|")
	for _, g := range goals {
		if f, ok := found[g.row]; ok {
			wanted, measured, verdict := g.lines(f)
			fmt.Fprintf(w, "| %s | %s | %s | %s |\n", g.row, wanted, measured, verdict)
		}
	}
	for _, g := range ratios {
		mine, other := found[g.row].mib.median(), found[g.other].mib.median()
		if mine == 0 || other == 0 {
			continue
		}
		verdict := "met"
		if mine < g.least*other {
			verdict = "missed"
		}
		fmt.Fprintf(w, "| %s | ≥ %g of %s | %.2f of it | %s |\n", g.row, g.least, g.other, mine/other, verdict)
	}
	fmt.Fprintln(w)
}

// printMicro writes the medians of Go's benchmarks.
func printMicro(w io.Writer, list []micro) {
	if len(list) == 0 {
		return
	}
	type key struct{ pkg, name string }
	var order []key
	values := map[key]map[string]series{}
	for _, m := range list {
		k := key{strings.TrimPrefix(m.Package, "github.com/partstore/partstore/"), m.Name}
		if values[k] == nil {
			order, values[k] = append(order, k), map[string]series{}
		}
		for _, unit := range slices.Sorted(maps.Keys(m.Values)) {
			s := append(values[k][unit], m.Values[unit])
			slices.Sort(s)
			values[k][unit] = s
		}
	}
	fmt.Fprintf(w, "`go test -run '^$' -bench . -benchtime %s %s`:\n\n", microTime, strings.Join(microPackages, " "))
	fmt.Fprintln(w, "| benchmark | us/op | MB/s | CPU-s/GiB |\n|---|---|---|---|")
	for _, k := range order {
		v := values[k]
		us := make(series, 0, len(v["ns/op"]))
		for _, ns := range v["ns/op"] {
			us = append(us, ns/1000)
		}
		fmt.Fprintf(w, "| %s %s | %s | %s | %s |\n", k.pkg, k.name, us.number(), v["mb/s"].spread(), v["cpu-s/gib"].spread())
	}
	fmt.Fprintln(w)
}

// readAroundResults returns the text of a document before and after the results section that starts with begin.
func readAroundResults(path, begin string) (before, after string, err error) {
	doc, err := os.ReadFile(path)
	if err != nil {
		return "", "", err
	}
	before, rest, found := strings.Cut(string(doc), begin+"\n")
	_, after, ended := strings.Cut(rest, sectionEnd)
	if !found || !ended {
		return "", "", fmt.Errorf("%s has no section between %q and %q", path, begin, sectionEnd)
	}
	return before, after, nil
}

// checkDocuments finds a wrong path before it wastes a run.
func checkDocuments(o options) error {
	for _, s := range []struct{ path, begin string }{{o.report, sectionBegin}, {o.report, spinningBegin}, {o.readme, sectionBegin}} {
		if s.path == "" {
			continue
		}
		if _, _, err := readAroundResults(s.path, s.begin); err != nil {
			return err
		}
	}
	return nil
}

// writePage replaces those sections of the benchmarks page that the run has measured.
func (c comparison) writePage(path string) error {
	for begin, spinning := range map[string]bool{sectionBegin: false, spinningBegin: true} {
		part := c
		part.tables = slices.DeleteFunc(slices.Clone(c.tables), func(t table) bool { return t.spinning != spinning })
		if len(part.tables) == 0 {
			continue
		}
		if err := writeReport(path, begin, part.markdown()); err != nil {
			return err
		}
	}
	return nil
}

// writeReport replaces a results section of a document.
func writeReport(path, begin, results string) error {
	before, after, err := readAroundResults(path, begin)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(before+begin+"\n\n"+results+"\n"+sectionEnd+after), 0o644)
}
