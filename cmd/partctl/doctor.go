package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newDoctor(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Examine the machines and settings of all nodes",
		Long: `Doctor has every node try what it depends on: its clock, how long its drives take to
sync, their room, limits of files and memory, names, the ports of other nodes, its
certificate and backups, and who may use its admin port. It also compares their programs
and sealing keys.

It prints PASS, WARN or FAIL for each check, with the fix, and exits 3 if any fails. It
changes nothing, and takes a few seconds.`,
		Args: exactly(),
	}
	all := cmd.Flags().Bool("all", false, "show what each node found, also where it passed")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		d, err := c.Doctor(ctx)
		if err != nil {
			return err
		}
		if err := e.print(d, func(w io.Writer) { printChecks(w, d.Checks, *all) }); err != nil || d.OK {
			return err
		}
		return errDegraded
	})
	return cmd
}

// printChecks shows warnings and failures last, where the eye is. Unless all are wanted, one node stands
// for those that passed a check.
func printChecks(w io.Writer, checks []admin.Check, all bool) {
	first, passed := map[string]string{}, map[string]map[string]bool{} // nodes, by check
	for _, c := range checks {
		if c.Passed() && passed[c.Check] == nil {
			first[c.Check], passed[c.Check] = c.Node, map[string]bool{}
		}
		if c.Passed() {
			passed[c.Check][c.Node] = true
		}
	}
	line := func(c admin.Check, more string) {
		fmt.Fprintf(w, "%s  %-11s  %s: %s%s\n", c.Verdict(), c.Check, terminal.Word(c.Node), terminal.Line(c.Found), more)
	}
	for _, c := range checks {
		switch others := len(passed[c.Check]) - 1; {
		case c.Passed() && (all || others == 0):
			line(c, "")
		case c.Passed() && c.Node == first[c.Check]:
			line(c, fmt.Sprintf(" (passed on %d more)", others))
		}
	}
	for _, c := range checks {
		if !c.Passed() {
			line(c, "")
			fmt.Fprintf(w, "%17s  %s\n", "cure:", c.Cure)
		}
	}
}
