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
	return e.watched(&cobra.Command{
		Use:   "health",
		Short: "What is wrong, and what to do",
		Long: `Health shows what is wrong with the cluster, worst first: how soon to look, for how
long it has been so, what is at risk, and what to do, with the commands for it. It
exits 3 unless health is ok.`,
		Args: exactly(),
		RunE: e.runs(e.health),
	})
}

// health is the answer to "health".
type health struct {
	Health   admin.Health   `json:"health"`
	Findings []admin.Reason `json:"findings"`
}

func (e *env) health(ctx context.Context, c *admin.Client, _ []string) error {
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if err := e.print(health{s.Health, s.Reasons}, func(w io.Writer) { printHealth(w, s) }); err != nil {
		return err
	}
	if s.Health != admin.HealthOK {
		return errDegraded
	}
	return nil
}

func printHealth(w io.Writer, s admin.Status) {
	fmt.Fprintf(w, "%s; survives now: %s\n", s.Health, s.Survived())
	for _, r := range s.Reasons {
		since := ""
		if r.Since != nil {
			since = ", for " + age(time.Since(*r.Since))
		}
		fmt.Fprintf(w, "\n%s (%s%s)\n  %s\n", r.Code, r.Severity, since, r.Message)
		if r.Risk != "" {
			fmt.Fprintf(w, "  at risk: %s\n", r.Risk)
		}
		if r.Do != "" {
			fmt.Fprintf(w, "  do: %s\n", r.Do)
		}
		for _, command := range r.Commands {
			fmt.Fprintf(w, "      %s\n", terminal.Command(command))
		}
	}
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
