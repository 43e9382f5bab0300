package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/report"
)

// comparison is everything that the default run reports.
type comparison struct {
	machine  machine
	options  options
	drive    series // MiB/s
	driveErr error
	tables   []table

	earlierRuns int // whose figures are included
}

type table struct {
	section
	outcomes []outcome
}

func (c comparison) markdown() string {
	var b strings.Builder
	o, m := c.options, c.machine
	fmt.Fprintf(&b, "- **Partstore:** commit %s, built with %s, measured on %s.\n", m.commit(), m.Go, m.Date)
	if slices.ContainsFunc(c.tables, func(t table) bool { return t.other.compared() }) {
		fmt.Fprintf(&b, "- **Compared with:** %s, version %s.\n", o.other.name, o.otherVersion)
	}
	fmt.Fprintf(&b, "- **Machine:** %s.\n", m.hardware())
	fmt.Fprintf(&b, "- **Network:** %s.\n", o.networkText())
	if c.driveErr != nil {
		fmt.Fprintf(&b, "- **Drive limit:** not measured (%s).\n", firstLine(c.driveErr))
	} else {
		fmt.Fprintf(&b, "- **Drive limit:** %s MiB/s%s, from\n  `fio %s`.\n", c.drive.number(), c.drive.span(), strings.Join(fioArgs(), " "))
	}
	fmt.Fprintf(&b, "- **Method:** medians of %s. A turn lasts %s, unless a note below its table says otherwise.\n", c.rounds(), o.duration)
	if o.tls {
		b.WriteString("  Partstore's nodes use TLS among themselves, which is their default on separate hosts.\n")
	}
	for _, t := range c.tables {
		head := t.head()
		fmt.Fprintf(&b, "\n### %s\n\n| %s |\n|%s\n", t.title, strings.Join(head, " | "), strings.Repeat("---|", len(head)))
		var notes string
		for _, out := range t.outcomes {
			fmt.Fprintf(&b, "| %s |\n", strings.Join(t.cells(out, c.drive), " | "))
			if out.err != nil {
				notes += fmt.Sprintf("\n%s: %s\n", out.workload, firstLine(out.err))
			}
		}
		b.WriteString(notes + t.fewerRounds((c.earlierRuns+1)*o.repeats) + t.shortTurns(o.duration))
	}
	return b.String()
}

func (c comparison) rounds() string {
	if runs := c.earlierRuns + 1; runs > 1 {
		return fmt.Sprintf("%d rounds in %d separate runs", runs*c.options.repeats, runs)
	}
	return fmt.Sprintf("%d rounds", c.options.repeats)
}

// fewerRounds lists the rows that some runs have skipped.
func (t table) fewerRounds(rounds int) string {
	var list string
	for _, out := range t.outcomes {
		if n := len(out.turns[0]); out.err == nil && n < rounds {
			list += fmt.Sprintf("- %s: %d of %d rounds\n", out.workload, n, rounds)
		}
	}
	if list == "" {
		return ""
	}
	return "\nThese rows were not measured in every run:\n\n" + list
}

// shortTurns lists the rows in which a turn reached its limit before the time was up.
func (t table) shortTurns(duration time.Duration) string {
	var list string
	for _, out := range t.outcomes {
		seconds := over(reportsOf(slices.Concat(out.turns[:]...)), func(r report.Report) float64 { return r.Seconds })
		if short, _ := slices.BinarySearch(seconds, duration.Seconds()); short > 0 {
			list += fmt.Sprintf("- %s: %d of %d turns, the shortest after %.2f s\n", out.workload, short, len(seconds), seconds.least())
		}
	}
	if list == "" {
		return ""
	}
	return "\nThese turns reached their byte limit and ended early:\n\n" + list
}

func reportsOf(turns []turnResult) (reports []report.Report) {
	for _, turn := range turns {
		reports = append(reports, turn.Report)
	}
	return reports
}

func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}

func (s section) head() []string {
	switch {
	case s.spinning && !s.other.compared():
		return []string{"workload", "Partstore", "seeks"}
	case s.spinning:
		return []string{"workload", "Partstore", s.other.name, "ratio (range)", "seeks, Partstore", "seeks, " + s.other.name}
	case s.own:
		return []string{"workload", "Partstore", "CPU ms", "p99 ms", "longest gap ms"}
	case !s.other.compared():
		return []string{"workload", "Partstore", "CPU ms", "p99 ms", "share of drive limit"}
	}
	return []string{"workload", "Partstore", s.other.name, "ratio (range)", "CPU ms, Partstore", "CPU ms, " + s.other.name, "share of drive limit"}
}

// cells are the columns of head for one row.
func (s section) cells(out outcome, drive series) []string {
	if out.err != nil {
		cells := slices.Repeat([]string{"-"}, len(s.head()))
		cells[0], cells[1] = out.workload.String(), "failed"
		if errors.Is(out.err, errSkipped) {
			cells[1] = "skipped"
		}
		return cells
	}
	name, operation := out.workload.String(), row{operation: string(out.verb)}
	mine, theirs := figuresOf(operation, reportsOf(out.turns[0])), figuresOf(operation, reportsOf(out.turns[1]))
	rate := out.rateText
	share := "-"
	if out.large() && out.writes() && len(drive) > 0 {
		share = fmt.Sprintf("%.0f%%", 100*mine.mib.median()*s.expansion()/drive.median())
	}
	ratios := out.ratios()
	switch {
	case s.spinning && !s.other.compared():
		return []string{name, rate(mine), out.seeks(0).number()}
	case s.spinning:
		return []string{name, rate(mine), rate(theirs), ratios.number() + ratios.span(), out.seeks(0).number(), out.seeks(1).number()}
	case s.own:
		return []string{name, rate(mine), cpuText(mine.nodesPerOp), mine.p99.number(), mine.gap.number()}
	case !s.other.compared():
		return []string{name, rate(mine), cpuText(mine.nodesPerOp), mine.p99.number(), share}
	}
	return []string{name, rate(mine), rate(theirs), ratios.number() + ratios.span(), cpuText(mine.nodesPerOp), cpuText(theirs.nodesPerOp), share}
}

func (w workload) rateText(f figures) string {
	if w.large() {
		return f.mib.number() + " MiB/s"
	}
	return f.rate.number() + "/s"
}

// ratios divides Partstore's rate by the other store's rate in the same round.
func (out outcome) ratios() (ratios series) {
	for round, theirs := range out.turns[1] {
		ratios = append(ratios, out.turns[0][round].Operations[string(out.verb)].PerSecond/theirs.Operations[string(out.verb)].PerSecond)
	}
	slices.Sort(ratios)
	return ratios
}

// seeks returns a store's seeks per request.
func (out outcome) seeks(store int) (seeks series) {
	for _, turn := range out.turns[store] {
		seeks = append(seeks, float64(turn.Seeks)/float64(turn.Operations[string(out.verb)].Count))
	}
	slices.Sort(seeks)
	return seeks
}

// span writes the lowest and highest value in parentheses, if there are several values.
func (s series) span() string {
	if len(s) < 2 {
		return ""
	}
	return fmt.Sprintf(" (%s–%s)", digits(s.least()), digits(s.most()))
}

// cpuText keeps a third decimal for the smallest requests.
func cpuText(ms series) string {
	if len(ms) > 0 && ms.median() < 1 {
		return fmt.Sprintf("%.3f", ms.median())
	}
	return ms.number()
}
