package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

func newEvents(e *env) *cobra.Command {
	limit, since := 0, ""
	cmd := &cobra.Command{
		Use:   "events",
		Short: "List cluster events and the audit trail",
		Long: `List recent events, oldest first: changes made by operators, drive failures,
data moves, healing, and health findings. The registry keeps the last 1,000.

On a terminal, each event is a sentence. With --wide or in a pipe, the output is
a table with the kind, the IDs and the recorded reason.

Times are in UTC. A time marked with ~ is an estimate, because the event was
recorded before the cluster reached version 7.`,
		Example: `  partctl events
  partctl events --since 2h
  partctl events --since 2026-03-01T08:00:00Z -o json`,
		Args: exactly(),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		if limit < 1 || limit > admin.MaxEventLimit {
			return fmt.Errorf("%w: --limit must be between 1 and %d, not %d", errUsage, admin.MaxEventLimit, limit)
		}
		if !cmd.Flags().Changed("since") {
			l, err := c.Events(ctx, limit)
			if err != nil {
				return err
			}
			return e.printEvents(ctx, c, l)
		}
		if !cmd.Flags().Changed("limit") {
			limit = admin.MaxEventLimit
		}
		return e.eventsSince(ctx, c, since, limit)
	})
	cmd.Flags().IntVar(&limit, "limit", admin.DefaultEventLimit, "show only the newest `N` events; with --since, all are shown unless you set this")
	cmd.Flags().StringVar(&since, "since", "", "show events since `TIME`: a duration (90m, 7d), a UTC date (2026-03-01) or an RFC 3339 time")
	return e.watched(cmd)
}

// eventsSince filters here and not on the node, so that --since works with nodes of every release.
func (e *env) eventsSince(ctx context.Context, c *admin.Client, since string, limit int) error {
	tooOld, err := parseSince(since)
	if err != nil {
		return err
	}
	l, err := c.Events(ctx, admin.MaxEventLimit)
	if err != nil {
		return err
	}
	if len(l.Events) == admin.MaxEventLimit && limit == admin.MaxEventLimit && l.Events[0].Sequence > 1 && !tooOld(l.Events[0]) {
		fmt.Fprintf(e.err, "Events before %s are no longer available: the registry keeps the last %d.\n", timestamp(l.Events[0].Time), admin.MaxEventLimit)
	}
	l.Events = slices.DeleteFunc(l.Events, tooOld)
	l.Events = l.Events[max(0, len(l.Events)-limit):]
	return e.printEvents(ctx, c, l)
}

// parseSince returns a function that reports whether an event happened before the value of --since.
// A duration is compared with the age that the node reports, so the local clock does not matter.
func parseSince(text string) (func(admin.Event) bool, error) {
	if at, err := units.ParseDateOrTime(text); err == nil {
		return func(e admin.Event) bool { return e.Time.Before(at.Truncate(time.Second)) }, nil
	}
	age, err := units.ParseDuration(strings.TrimSuffix(text, "ago"))
	if err != nil || age <= 0 {
		return nil, fmt.Errorf("%w: invalid --since %q; use a duration (90m, 7d), a date (2026-03-01) or a time (2026-03-01T08:00:00Z)", errUsage, text)
	}
	return func(e admin.Event) bool { return e.AgeSeconds > age.Seconds() }, nil
}

func printSentences(w io.Writer, events []admin.Event) {
	for _, event := range events {
		at := timestamp(event.Time)
		if event.TimeEstimated {
			at = "~" + at
		}
		printWrapped(w, fmt.Sprintf("%-22s", at), event.Text)
	}
}

func (e *env) printEvents(ctx context.Context, c *admin.Client, l admin.EventList) error {
	if w := e.tableOut(); isNarrow(w) && e.output != formJSON {
		list, _ := c.AllNodes(ctx) // without them, drives are shown by ID
		health.DescribeEvents(l.Events, list.Nodes)
		printSentences(w, l.Events)
		return nil
	}
	return e.print(l, func(w io.Writer) {
		t := newTable(w, "TIME", "AGE", "EVENT", "NODE", "DRIVE", "REASON")
		for _, event := range l.Events {
			at, node, store := timestamp(event.Time), "-", "-"
			if event.TimeEstimated {
				at = "~" + at
			}
			if event.Node != nil {
				node = or(event.Node.Name)
			}
			if event.Store != nil {
				store = event.Store.String()
			}
			age := time.Duration(event.AgeSeconds * float64(time.Second)).Round(time.Second)
			t.AppendRow(row(at, age, event.Kind, node, store, terminal.Word(event.Reason)))
		}
		t.Render()
	})
}
