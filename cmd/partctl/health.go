package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newHealth(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Show what is wrong with the cluster and how to fix it",
		Long: `Show the health of the cluster (ok, degraded or unavailable), its fault
tolerance, and where each offline node was last seen. Then list the findings,
worst first, each with its severity, age, impact and the commands that fix it.
The exit status is 3 unless health is ok.

Destructive commands are listed last, with a warning, and only once every offline
node and drive has been offline for out_grace (10 minutes by default). If you know
that they are lost permanently, --if-lost lists those commands now.

docs/reference/health-codes.md explains every code. For more detail, "partctl
overview" shows space and load, "partctl status" the leader and placement groups,
and "partctl doctor" checks the machines.`,
		Example: `  partctl health
  partctl health -o json`,
		Args: exactly(),
	}
	ifLost := cmd.Flags().Bool("if-lost", false, "show the commands for a permanent loss of the offline nodes and drives; this changes nothing")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error { return e.health(ctx, c, *ifLost) })
	return e.watched(cmd)
}

// health is the answer to "health".
type health struct {
	Health   admin.Health   `json:"health"`
	Findings []admin.Reason `json:"findings"`

	Tolerance *admin.Tolerance    `json:"fault_tolerance,omitempty"`
	Offline   []admin.OfflineNode `json:"offline,omitempty"`
}

func (e *env) health(ctx context.Context, c *admin.Client, ifLost bool) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if ifLost {
		s.AssumeLost()
	}
	if err := e.print(health{s.Health, s.Reasons, s.Tolerance, s.Offline}, func(w io.Writer) { printHealth(w, s) }); err != nil {
		return err
	}
	if s.Health != admin.HealthOK {
		return errDegraded
	}
	return nil
}

func printHealth(w io.Writer, s admin.Status) {
	fmt.Fprintf(w, "%s\nFault tolerance: %s\n", s.Health, s.FaultTolerance())
	for _, line := range offlineLines(s.Offline) {
		fmt.Fprintln(w, line)
	}
	for _, r := range s.Reasons {
		since := ""
		if r.Since != nil {
			since = ", for " + age(time.Since(*r.Since))
		}
		fmt.Fprintf(w, "\n%s (%s%s)\n  %s\n", r.Code, r.Severity, since, r.Message)
		if r.Risk != "" {
			fmt.Fprintf(w, "  impact: %s\n", r.Risk)
		}
		if r.Do != "" {
			fmt.Fprintf(w, "  fix: %s\n", r.Do)
		}
		printAdvised(w, r.Commands)
		if last := r.LastResort; last != nil {
			fmt.Fprintf(w, "  last resort: %s\n", last.Warning)
			printAdvised(w, last.Commands)
		}
	}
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
		lines = append(lines, fmt.Sprintf("and %d more: see partctl node list", more))
	}
	return lines
}

// age writes a time for people who want to know how long, not when.
func age(d time.Duration) string {
	switch {
	case d < 0:
		return "0s"
	case d < time.Minute:
		return d.Round(time.Second).String()
	case d < time.Hour:
		return fmt.Sprintf("%dm", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh%dm", int(d.Hours()), int(d.Minutes())%60)
	default:
		return fmt.Sprintf("%d days", int(d.Hours()/24))
	}
}

// causeLines is the short form of health: each cause, with its consequences indented under it.
func causeLines(s admin.Status) (lines []string) {
	for _, c := range s.Diagnosis() {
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
