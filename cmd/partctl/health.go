package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

func newHealth(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Show what is wrong with the cluster and how to fix it",
		Long: `Show the health of the cluster (ok, degraded or unavailable), its fault
tolerance, and the age of its last complete backup.

Then list each cause, such as a missing drive, worst first. Under it
are the findings that follow from it, their impact, and the steps that fix it.
Run the command again after each step.
The exit status is 3 unless health is ok. Warnings, such as a failed backup, make
the first line "ok, but needs attention"; they count only with --strict.

Commands that give up an offline node or a missing drive are listed only after
out_grace, or once an empty drive is in its place. If you
know that it is lost permanently, --if-lost lists those commands now.

docs/reference/health-codes.md explains every code. For more detail, "partctl
overview" shows space and load, "partctl status" the leader and placement groups,
and "partctl doctor" checks the machines.`,
		Example: `  partctl health
  partctl health --strict
  partctl health -o json`,
		Args: exactly(),
	}
	ifLost := cmd.Flags().Bool("if-lost", false, "show the commands for a permanent loss of the offline nodes and drives; this changes nothing")
	strict := strictFlag(cmd)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		return e.health(ctx, c, *ifLost, *strict)
	})
	return e.watched(cmd)
}

// healthReport is the answer to "health".
type healthReport struct {
	Health         admin.Health   `json:"health"`
	Findings       []admin.Reason `json:"findings"`
	Causes         []admin.Cause  `json:"causes,omitempty"`
	NeedsAttention bool           `json:"needs_attention"`

	Tolerance *admin.Tolerance    `json:"fault_tolerance,omitempty"`
	Offline   []admin.OfflineNode `json:"offline,omitempty"`

	LastBackup *admin.LastBackup `json:"last_backup,omitempty"`

	UploadLimits []admin.UploadLimit `json:"upload_limits,omitempty"`
}

func (e *env) health(ctx context.Context, c *admin.Client, ifLost, strict bool) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if ifLost {
		health.AssumeLost(&s)
	}
	result := healthReport{s.Health, s.Reasons, s.Causes, health.NeedsAttention(&s), s.Tolerance, s.Offline, s.LastBackup, s.UploadLimits}
	if err := e.print(result, func(w io.Writer) { printHealth(w, s) }); err != nil {
		return err
	}
	return healthError(&s, strict)
}

func strictFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().Bool("strict", false, "exit with status 3 after a warning too, for example in a cron job")
}

func healthError(s *admin.Status, strict bool) error {
	return degradedIf(s.Health != admin.HealthOK || strict && health.NeedsAttention(s), nil)
}

func printHealth(w io.Writer, s admin.Status) {
	fmt.Fprintf(w, "%s\nFault tolerance: %s\n", health.Headline(&s), health.FaultTolerance(&s))
	if s.LastBackup != nil {
		fmt.Fprintf(w, "Last complete backup: %s\n", terminal.Line(s.LastBackup.Describe()))
	}
	for _, l := range s.UploadLimits {
		if !l.Slow { // those are findings
			fmt.Fprintf(w, "Uploads wait for %s\n", terminal.Line(l.Message))
		}
	}
	causes := s.Causes
	for _, line := range offlineLines(withoutCause(s.Offline, causes)) {
		fmt.Fprintln(w, line)
	}
	for _, c := range causes {
		printCause(w, c, s.Reasons)
	}
}

// withoutCause returns the offline nodes that no cause describes.
func withoutCause(nodes []admin.OfflineNode, causes []admin.Cause) []admin.OfflineNode {
	return slices.DeleteFunc(slices.Clone(nodes), func(n admin.OfflineNode) bool {
		return slices.ContainsFunc(causes, func(c admin.Cause) bool { return c.Node == n.NodeRef })
	})
}

func printCause(w io.Writer, c admin.Cause, findings []admin.Reason) {
	fmt.Fprintf(w, "\n%s\n", terminal.Line(c.Summary))
	if c.Detail != "" {
		fmt.Fprintf(w, "  %s\n", terminal.Line(c.Detail))
	}
	for _, r := range findings {
		switch {
		case r.Code == c.Code:
			fmt.Fprintf(w, "  %s\n", findingLabel(r))
		case slices.ContainsFunc(c.Effects, func(e admin.Effect) bool { return e.Code == r.Code }):
			fmt.Fprintf(w, "  %s: %s\n", findingLabel(r), terminal.Line(r.Message))
		}
	}
	if c.Risk != "" {
		fmt.Fprintf(w, "  impact: %s\n", c.Risk)
	}
	for _, step := range c.Steps {
		fmt.Fprintf(w, "  fix: %s\n", terminal.Line(step.Text))
		printAdvised(w, step.Commands)
	}
	if last := c.LastResort; last != nil {
		fmt.Fprintf(w, "  last resort: %s\n", last.Warning)
		printAdvised(w, last.Commands)
	}
}

func findingLabel(r admin.Reason) string {
	if r.Since == nil {
		return fmt.Sprintf("%s (%s)", r.Code, r.Severity)
	}
	return fmt.Sprintf("%s (%s, for %s)", r.Code, r.Severity, units.Roughly(time.Since(*r.Since).Seconds()))
}

// holdLines lists every pause, hold and maintenance, with the commands that end it.
func holdLines(s admin.Status) (lines []string) {
	for _, r := range s.Reasons {
		if len(r.Ends) > 0 {
			lines = append(lines, findingLabel(r)+": "+r.Message)
		}
		for _, command := range r.Ends {
			lines = append(lines, "  to end it: "+terminal.Command(command))
		}
	}
	return lines
}

func printAdvised(w io.Writer, commands [][]string) {
	for _, command := range commands {
		fmt.Fprintf(w, "      %s\n", terminal.Command(command))
	}
}

// maxOfflineLines is how many offline nodes a summary describes.
const maxOfflineLines = 10

// offlineLines says where offline nodes were last seen, one line for each.
func offlineLines(nodes []admin.OfflineNode) (lines []string) {
	for _, n := range nodes[:min(len(nodes), maxOfflineLines)] {
		lines = append(lines, terminal.Line(n.Name+" is down: "+n.Location()))
	}
	if more := len(nodes) - len(lines); more > 0 {
		lines = append(lines, words.More(more)+": see partctl node list")
	}
	return lines
}

// causeLines is the short form of health: each cause, with its consequences indented under it.
func causeLines(s admin.Status) (lines []string) {
	for _, c := range s.Causes {
		if slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == c.Code && len(r.Ends) > 0 }) {
			continue // see holdLines
		}
		if c.Code != "" {
			c.Summary = c.Code + ": " + c.Summary
		}
		lines = append(lines, terminal.Line(c.Summary))
		for _, e := range c.Effects {
			lines = append(lines, "  "+terminal.Line(e.Code+": "+e.Message))
		}
	}
	return lines
}
