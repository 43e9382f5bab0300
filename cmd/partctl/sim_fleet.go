package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/cmd/partctl/internal/fleetsim"
	"github.com/partstore/partstore/cmd/partctl/internal/simulation"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/units"
)

// fleetFlags are the flags of `partctl sim` that run the real controller.
type fleetFlags struct {
	events []string
	years  int
	link   string
}

// simFleet runs `partctl sim --event` and `--years`.
func (e *env) simFleet(ctx context.Context, cmd *cobra.Command, given simulation.Input, flags fleetFlags) error {
	changed := cmd.Flags().Changed
	for _, name := range []string{"groups", "rack", "draws", "grow-to"} {
		if changed(name) {
			return fmt.Errorf("%w: --%s cannot be used with --event or --years", errUsage, name)
		}
	}
	in := fleetsim.Input{
		Nodes: 3, Zones: 1, DrivesPerNode: given.DrivesPerNode, Capacity: given.DriveCapacity, Stored: 0.5,
		Years: flags.years, Seed: given.Seed,
	}
	for name, apply := range map[string]func(){
		"nodes":     func() { in.Nodes = given.Nodes },
		"zones":     func() { in.Zones = given.Zones },
		"scheme":    func() { in.Scheme = given.Scheme },
		"bandwidth": func() { in.Bandwidth = given.NodeBandwidth },
		"stored": func() {
			in.Stored = float64(given.DriveBytes) / float64(max(in.Capacity, 1))
			if usable := in.Capacity - layout.FixedReserve(in.Capacity) - layout.HealReserve(in.Capacity); in.Stored <= 1 {
				in.Stored = min(float64(given.DriveBytes)/float64(max(usable, 1)), 1)
			}
		},
	} {
		if changed(name) {
			apply()
		}
	}
	var err error
	if in.Link, err = units.ParseBandwidth(flags.link); err != nil {
		return fmt.Errorf("%w: --link: %w", errUsage, err)
	}
	if in.Link == 0 {
		return fmt.Errorf("%w: --link must be above zero", errUsage)
	}
	for _, text := range flags.events {
		event, err := fleetsim.ParseEvent(text)
		if err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
		in.Events = append(in.Events, event)
	}
	return runSimulation(ctx, e, in, fleetsim.Run, fleetTable)
}

func fleetTable(w io.Writer, r fleetsim.Result) {
	fmt.Fprintf(w, "Seed %d: %d nodes, %d drives, scheme %s, %s of objects stored and %s free\n\n",
		r.Seed, r.Start.Nodes, r.Start.Drives, r.Scheme, size(r.Start.StoredBytes), size(r.Start.FreeBytes))
	t := newTable(w, "DAY", "EVENT", "MOVED", "TAKES", "DEGRADED FOR", optional("DRIVES"), optional("STORED"), "FREE", "SLOTS THAT DO NOT FIT")
	for _, o := range r.Outcomes {
		t.AppendRow(row(fmt.Sprintf("%.0f", o.Day), o.Event, size(o.MovedBytes), units.Roughly(o.Seconds), degradedFor(o),
			o.After.Drives, size(o.After.StoredBytes), size(o.After.FreeBytes), o.After.WaitingSlots))
	}
	t.Render()
	for _, p := range r.Problems {
		fmt.Fprintf(w, "Unexpected: %s\n", p)
	}
}

func degradedFor(o fleetsim.Outcome) string {
	switch {
	case o.After.LostGroups > 0:
		return fmt.Sprintf("DATA LOST in %d groups", o.After.LostGroups)
	case o.After.DegradedGroups > 0:
		return "until replaced"
	}
	return units.Roughly(o.DegradedSeconds)
}
