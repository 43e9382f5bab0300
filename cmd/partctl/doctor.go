package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newDoctor(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check the machines and settings of all nodes",
		Long: `Check on every node: the clock, drive sync latency, free space, file and memory
limits, DNS names, connections to the other nodes, the TLS certificate, backups,
encryption keys, and access to the admin port. Also check that all nodes run the
same release and use the same key-encryption key, and, under systemd, that their
drives will work after a reboot.

Each check prints PASS, WARN or FAIL, with a fix unless it passed. The exit status
is 3 if any check fails. The command changes nothing and takes a few seconds.

Use it after you set up a machine, or to find the cause of a finding. To learn
whether something is wrong with the cluster, start with "partctl health".`,
		Example: `  partctl doctor
  partctl doctor --all`,
		Args: exactly(),
	}
	all := cmd.Flags().Bool("all", false, "show the result of every node, including passed checks")
	strict := strictFlag(cmd)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		d, err := c.Doctor(ctx)
		if err != nil {
			return err
		}
		warns := slices.ContainsFunc(d.Checks, func(c admin.Check) bool { return c.Warning })
		return degradedIf(!d.OK || *strict && warns, e.print(d, func(w io.Writer) { printChecks(w, d.Checks, *all) }))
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
			fmt.Fprintf(w, "%17s  %s\n", "fix:", c.Cure)
		}
	}
}
