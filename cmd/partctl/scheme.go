package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func newScheme(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "scheme",
		Short: "Show or change the erasure coding scheme",
		Long: `Show the erasure coding scheme for new data, and how much data uses each scheme.
After a change, existing data is re-encoded in the background within the healing
bandwidth limit, and stays readable.

TOLERATES is the largest unit that can fail without data loss: a drive, node,
rack or zone.

If another scheme suits the drives better, the command suggests it and shows the
cost of re-encoding.`,
		Example: `  partctl scheme
  partctl scheme --watch`,
		Args: command,
		RunE: shows(e, (*admin.Client).Scheme, printScheme),
	}
	cmd.AddCommand(newSchemeSet(e), newSchemePause(e, "pause", "Pause re-encoding of existing data", true, "Re-encoding is paused."),
		newSchemePause(e, "resume", "Resume re-encoding of existing data", false, "Re-encoding has resumed."))
	return e.watched(cmd)
}

func printScheme(w io.Writer, s admin.Scheme) {
	if s.Scheme.Data == 0 {
		fmt.Fprintln(w, "The cluster has no scheme yet. Run \"partctl health\" to see what it waits for.")
		return
	}
	fmt.Fprintf(w, "New data uses scheme %s.\n", s.Scheme)
	if s.Paused {
		fmt.Fprintln(w, "Re-encoding is paused until you run \"partctl scheme resume\".")
	}
	t := newTable(w, "SCHEME", "GROUPS", "TOLERATES", "PARTS", "BYTES")
	for _, g := range s.Groups {
		t.AppendRow(row(g.Scheme, g.Groups, levelTolerance(g.Survives), g.Parts, size(g.Bytes)))
	}
	t.Render()
	fmt.Fprint(w, sharedHardwareNote(s.SharedHardware))
	if s.Suggestion != nil {
		fmt.Fprintf(w, "\n%s\n", strings.ReplaceAll(s.Suggestion.String(), ". ", ".\n"))
	}
}

// sharedHardwareNote is the line that follows a fault tolerance which assumes separate hardware.
func sharedHardwareNote(shared bool) string {
	if !shared {
		return ""
	}
	return "This assumes separate disks and hosts, but some are shared. \"partctl health\" shows the actual fault tolerance.\n"
}

// levelTolerance describes the largest failure that loses no data.
func levelTolerance(l layout.Level) string {
	if l == layout.LevelNone {
		return "nothing"
	}
	return l.String() + " failure"
}

func newSchemeSet(e *env) *cobra.Command {
	var c admin.SchemeChange
	var override string
	var yes bool
	cmd := &cobra.Command{
		Use:   "set DATA+PARITY",
		Short: "Change the erasure coding scheme and re-encode existing data",
		Long: `Use a new scheme for new data, and re-encode existing data in the background. To
undo the change at any time, set the previous scheme again.

--dry-run shows the data to read and write, the time and free space needed, and
the fault tolerance before and after.

If the change would reduce fault tolerance or there is too little free space,
nothing is changed and the exit status is 4. --force skips these checks.

Scheme 1+0 keeps one copy of each object, on the drives of one node. Use it to go
back to one node or one drive, or to use the space of all drives of a node. A drive
failure then loses data, so it requires --override allow-data-loss.

On a terminal, a change to less redundancy asks first, unless you add --yes.`,
		Example: "  partctl scheme set 4+2 --dry-run\n  partctl scheme set 1+0 --override allow-data-loss",
		Args:    exactly("DATA+PARITY"),
		RunE: e.runs(func(ctx context.Context, client *admin.Client, args []string) (err error) {
			if c.To, err = layout.ParseStoredScheme(args[0]); err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			if c.NoMargin, err = allowsDataLoss(override); err != nil {
				return err
			}
			if err := e.askAboutScheme(ctx, client, c, yes); err != nil {
				return err
			}
			plan, err := client.ChangeScheme(ctx, c)
			if err != nil {
				return err
			}
			if err := e.print(plan, func(w io.Writer) { printSchemePlan(w, plan) }); err != nil {
				return err
			}
			if schemeRefused(c, plan) {
				return admin.ErrMargin
			}
			return nil
		}),
	}
	cmd.Flags().BoolVar(&c.DryRun, "dry-run", false, "show the plan without changing anything")
	cmd.Flags().BoolVar(&c.Force, "force", false, "proceed even if fault tolerance drops or free space is too low")
	cmd.Flags().StringVar(&override, "override", "", "`name` of an override: allow-data-loss permits 1+0, and implies --force")
	cmd.Flags().BoolVar(&yes, "yes", false, yesSkipsQuestion)
	return cmd
}

func schemeRefused(c admin.SchemeChange, p admin.SchemePlan) bool {
	return p.Problem != "" && !c.NoMargin && (!c.Force || c.To == layout.SingleCopy)
}

// askAboutScheme asks on a terminal before a change that reduces redundancy or skips a check.
func (e *env) askAboutScheme(ctx context.Context, client *admin.Client, c admin.SchemeChange, yes bool) error {
	if c.DryRun || !e.willAsk(yes) {
		return nil
	}
	c.DryRun = true
	p, err := client.ChangeScheme(ctx, c)
	switch {
	case err != nil:
		return err
	case schemeRefused(c, p):
		return fmt.Errorf("%w: %s", admin.ErrMargin, p.Problem)
	case p.Problem == "" && p.To.Parity >= p.From.Parity && p.Survives >= p.Before:
		return nil
	}
	will := fmt.Sprintf("This changes the scheme from %s to %s, and re-encodes %d parts.\nDrive failures that the scheme tolerates: %d now, %d after the change.",
		p.From, p.To, p.Parts, p.From.Parity, p.To.Parity)
	if p.To == layout.SingleCopy {
		will += "\nEach object will have one copy, so a drive failure loses data."
	} else if p.Problem != "" {
		will += "\nProblem: " + p.Problem
	}
	return e.askFirst(ctx, yes, will)
}

func printSchemePlan(w io.Writer, p admin.SchemePlan) {
	fmt.Fprintf(w, "From %s to %s: %d parts to re-encode, %s to read and write, at least %s.\n",
		p.From, p.To, p.Parts, size(p.Bytes), time.Duration(p.Seconds)*time.Second)
	if p.Parts > 0 {
		fmt.Fprintln(w, mayYield)
	}
	fmt.Fprintf(w, "Temporary space needed: %s. Free space: %s.\n", size(p.Room), size(p.Free))
	fmt.Fprintf(w, "Tolerates now: %s. After the change: %s.\n", levelTolerance(p.Before), levelTolerance(p.Survives))
	if p.To.Parity < p.From.Parity {
		fmt.Fprintf(w, "Warning: the number of drives that may fail drops from %d to %d.\n", p.From.Parity, p.To.Parity)
	}
	fmt.Fprint(w, sharedHardwareNote(p.SharedHardware))
	if p.Done && p.To == layout.SingleCopy {
		fmt.Fprintln(w, "Each object now has one copy. \"partctl drive list\" shows which drives hold slots; the others can be removed.")
	} else if p.Problem != "" {
		fmt.Fprintln(w, "Problem:", p.Problem)
	}
	if !p.Done {
		fmt.Fprintln(w, "Nothing was done.")
		return
	}
	fmt.Fprintf(w, "New data now uses scheme %s. \"partctl scheme\" shows what is left to re-encode.\n", p.To)
}

func newSchemePause(e *env, verb, short string, pause bool, text string) *cobra.Command {
	return &cobra.Command{
		Use:     verb,
		Short:   short,
		Example: "  partctl scheme " + verb,
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			if err := c.PauseScheme(ctx, pause); err != nil {
				return err
			}
			return e.printDone("scheme "+verb, text)
		}),
	}
}
