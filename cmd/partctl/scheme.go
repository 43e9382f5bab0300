package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func newScheme(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "scheme",
		Short: "How parts are cut up, and in which groups they are",
		Long: `Scheme shows how new parts are cut up, and how many parts are in groups of that
scheme and of others. While the scheme changes, these are stored anew one after
the other, within the bandwidth of healing; each stays readable all the time.`,
		Args: command,
		RunE: shows(e, (*admin.Client).Scheme, printScheme),
	}
	cmd.AddCommand(newSchemeSet(e), newSchemePause(e, "pause", "Have parts of other schemes stay where they are", true, "Parts of other schemes stay where they are."),
		newSchemePause(e, "resume", "End a pause", false, "Parts of other schemes are stored anew."))
	return e.watched(cmd)
}

func printScheme(w io.Writer, s admin.Scheme) {
	fmt.Fprintf(w, "New parts are cut up as %s.\n", s.Scheme)
	if s.Paused {
		fmt.Fprintln(w, "Parts of other schemes stay where they are, until \"partctl scheme resume\".")
	}
	t := newTable(w, "SCHEME", "GROUPS", "MAY LOSE", "PARTS", "BYTES")
	for _, g := range s.Groups {
		t.AppendRow(row(g.Scheme, g.Groups, g.Survives, g.Parts, size(g.Bytes)))
	}
	t.Render()
}

func newSchemeSet(e *env) *cobra.Command {
	var c admin.SchemeChange
	var override string
	cmd := &cobra.Command{
		Use:   "set DATA+PARITY",
		Short: "Have all parts cut up in another way",
		Long: `Set has new parts cut up in another way from now on, and all others stored anew
in the background. It may be taken back at any time by setting the scheme before.

With --dry-run it only says what would follow: the bytes to be read and written,
the time and the room that takes, and what may be lost before and after.

If less would be survived than before, or there is no room, the command ends with
exit status 4 and nothing is done, unless --force says otherwise.

Scheme 1+0 keeps one copy of each object, on the drives of one node. Use it to go
back to one node or one drive, or to use the space of all drives of a node. A drive
failure then loses data, so it requires --override no-margin.`,
		Example: "  partctl scheme set 4+2 --dry-run\n  partctl scheme set 1+0 --override no-margin",
		Args:    exactly("DATA+PARITY"),
		RunE: e.runs(func(ctx context.Context, client *admin.Client, args []string) (err error) {
			if c.To, err = layout.ParseStoredScheme(args[0]); err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			if c.NoMargin = override == "no-margin"; override != "" && !c.NoMargin {
				return fmt.Errorf("%w: unknown override %q; the only one is no-margin", errUsage, override)
			}
			plan, err := client.ChangeScheme(ctx, c)
			if err != nil {
				return err
			}
			if err := e.print(plan, func(w io.Writer) { printSchemePlan(w, plan) }); err != nil {
				return err
			}
			if plan.Problem != "" && !c.NoMargin && (!c.Force || c.To == layout.SingleCopy) {
				return admin.ErrMargin
			}
			return nil
		}),
	}
	cmd.Flags().BoolVar(&c.DryRun, "dry-run", false, "only say what would follow")
	cmd.Flags().BoolVar(&c.Force, "force", false, "though less would be survived, or there is no room")
	cmd.Flags().StringVar(&override, "override", "", "`name` of the check to skip: no-margin allows 1+0, and implies --force")
	return cmd
}

func printSchemePlan(w io.Writer, p admin.SchemePlan) {
	fmt.Fprintf(w, "From %s to %s: %d parts are stored anew, %s read and written, in at least %s.\n",
		p.From, p.To, p.Parts, size(p.Bytes), time.Duration(p.Seconds)*time.Second)
	if p.Parts > 0 {
		fmt.Fprintln(w, mayYield)
	}
	fmt.Fprintf(w, "It takes %s of room meanwhile; %s are free.\n", size(p.Room), size(p.Free))
	fmt.Fprintf(w, "What may be lost as a whole before: %s; after: %s.\n", p.Before, p.Survives)
	if p.Done && p.To == layout.SingleCopy {
		fmt.Fprintln(w, "Each object now has one copy. \"partctl store list\" shows which drives hold slots; the others can be removed.")
	} else if p.Problem != "" {
		fmt.Fprintln(w, "problem:", p.Problem)
	}
	if !p.Done {
		fmt.Fprintln(w, "nothing was done")
	}
}

func newSchemePause(e *env, verb, short string, pause bool, text string) *cobra.Command {
	return &cobra.Command{
		Use:   verb,
		Short: short,
		Args:  exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			if err := c.PauseScheme(ctx, pause); err != nil {
				return err
			}
			return e.printDone("scheme "+verb, text)
		}),
	}
}
