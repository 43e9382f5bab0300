package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/simulation"
)

// simGrowth runs `partctl sim --grow-to`.
func (e *env) simGrowth(ctx context.Context, cmd *cobra.Command, in simulation.GrowthInput) error {
	for _, name := range []string{"nodes", "groups", "rack", "draws", "capacity", "bandwidth"} {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("%w: --%s cannot be used with --grow-to", errUsage, name)
		}
	}
	return runSimulation(ctx, e, in, simulation.Grow, growthTable)
}

// growthTable shows the first and last step, and those that change the groups.
func growthTable(w io.Writer, r simulation.Growth) {
	fmt.Fprintf(w, "Seed %d: growth from 1 to %d drives in %d steps\n\n", r.Seed, r.Steps[len(r.Steps)-1].Stores, len(r.Steps)-1)
	t := newTable(w, "DRIVES", "SCHEME", "GROUPS", "SLOTS PER DRIVE", "FULLEST / EMPTIEST", "MOVED / NECESSARY")
	uneven, wasteful := r.Steps[0], 0.0
	for i, s := range r.Steps {
		moved := "-"
		if s.NecessaryBytes > 0 {
			moved = fmt.Sprintf("%.2f", s.MovedBytes/s.NecessaryBytes)
			wasteful = max(wasteful, s.MovedBytes/s.NecessaryBytes)
		}
		if s.Imbalance() > uneven.Imbalance() {
			uneven = s
		}
		if i == 0 || i == len(r.Steps)-1 || s.Groups != r.Steps[i-1].Groups || s.Scheme != r.Steps[i-1].Scheme {
			t.AppendRow(row(s.Stores, s.Scheme, s.Groups, fmt.Sprintf("%.1f", s.Slots.Mean), fmt.Sprintf("%.2f", s.Imbalance()), moved))
		}
	}
	t.Render()
	fmt.Fprintf(w, "\nFullest drive / emptiest drive: at most %.2f, with %d drives\n", uneven.Imbalance(), uneven.Stores)
	if r.NecessaryBytes > 0 {
		fmt.Fprintf(w, "Bytes moved / necessary: %.2f in total, at most %.2f in one step\n", r.MovedBytes/r.NecessaryBytes, wasteful)
	}
}
