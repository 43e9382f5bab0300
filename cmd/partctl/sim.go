package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/cmd/partctl/internal/simulation"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/units"
)

func newSim(e *env) *cobra.Command {
	in := simulation.Input{}
	var scheme, capacity, stored, bandwidth string
	var growTo int
	var events fleetFlags
	var cmd *cobra.Command
	cmd = &cobra.Command{
		Use:   "sim",
		Short: "Simulate data placement and failures for a cluster of any size",
		Long: `Simulate a cluster of identical drives, using the real placement algorithm. No
running node is needed. The same --seed gives the same result.

The report shows how evenly slots are spread and how much data moves when 1% of
the nodes are added or removed. For random zone, rack and node failures, it shows
how many placement groups are lost and how long healing takes on the busiest node.

The simulated placement considers zones and nodes; a rack is just a number of
nodes in one zone. A real cluster has at most 4096 placement groups.

With --grow-to, the cluster instead starts with one drive and grows one node at a
time, splitting its placement groups as a real cluster does. It uses 1+1 until it
has enough drives for --scheme. The report shows how evenly the drives are loaded,
and compares the bytes moved with the new drives' share of the data.

With --event or --years, the real controller runs a cluster of up to 2000 drives
in virtual time, and the report shows how much each event moves, how long that
takes, and how much space is left. Each event begins when the previous one has
ended, and affects a node or drive that is chosen at random:

  fail-drive, fail-node    it is lost and not replaced
  replace-drive            it fails, and is replaced a day later
  outage:DURATION          a node is offline, and returns with its data
  add-node[:DRIVESxSIZE]   by default, a node like the others
  drain-drive, drain-node
  fill                     clients upload until the cluster is full

The defaults are then those of a small cluster: 3 nodes in 1 zone, half full, the
automatic scheme, and no heal_bandwidth. Healing gets 70% of each link, and of
drives that transfer 130 to 230 MB/s.`,
		Example: "  partctl sim --nodes 60 --zones 3 --drives 12 --groups 4096 --scheme 8+3\n  partctl sim --grow-to 1000 --drives 12\n" +
			"  partctl sim --nodes 4 --drives 12 --capacity 18TiB --stored 12TiB --event fail-drive --event add-node",
		Args: exactly(),
		RunE: e.offline(func(ctx context.Context, _ []string) (err error) {
			if in.Scheme, err = layout.ParseScheme(scheme); err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			for _, f := range []struct {
				text string
				to   *int64
			}{{capacity, &in.DriveCapacity}, {stored, &in.DriveBytes}, {bandwidth, &in.NodeBandwidth}} {
				if *f.to, err = units.ParseBandwidth(f.text); err != nil {
					return fmt.Errorf("%w: %w", errUsage, err)
				}
			}
			in.Seed = cmp.Or(in.Seed, rand.Uint64())
			if cmd.Flags().Changed("event") || cmd.Flags().Changed("years") {
				return e.simFleet(ctx, cmd, in, events)
			}
			if cmd.Flags().Changed("link") {
				return fmt.Errorf("%w: --link needs --event or --years", errUsage)
			}
			if cmd.Flags().Changed("grow-to") {
				return e.simGrowth(ctx, cmd, simulation.GrowthInput{
					Scheme: in.Scheme, Zones: in.Zones, DrivesPerNode: in.DrivesPerNode, Drives: growTo, DriveBytes: in.DriveBytes, Seed: in.Seed,
				})
			}
			return e.sim(ctx, in)
		}),
	}
	f := cmd.Flags()
	f.IntVar(&in.Zones, "zones", 100, "`number` of zones")
	f.IntVar(&in.Nodes, "nodes", 10_000, "total `number` of nodes, spread evenly over the zones")
	f.IntVar(&in.DrivesPerNode, "drives", 12, "`number` of drives per node")
	f.IntVar(&in.Groups, "groups", 1_000_000, "`number` of placement groups")
	f.IntVar(&in.RackNodes, "rack", 20, "`number` of nodes per rack")
	f.IntVar(&in.Draws, "draws", 3, "`number` of failures to simulate of each kind: a zone, a rack, and 1% of the nodes")
	f.IntVar(&growTo, "grow-to", 0, "simulate growth from one drive to this `number` of drives, at most 10000")
	f.StringArrayVar(&events.events, "event", nil, "simulate this `event` with the real controller; repeat it for a sequence")
	f.IntVar(&events.years, "years", 0, "simulate this `number` of years of random failures, growth and drains with the real controller, at most 20")
	f.StringVar(&events.link, "link", "1192MiB/s", "`rate` of each node's link for --event and --years; the default is 10 Gbit/s")
	f.Uint64Var(&in.Seed, "seed", 0, "random `seed`, to repeat an earlier run; 0 picks one")
	f.StringVar(&scheme, "scheme", "4+2", "erasure coding scheme, as `DATA+PARITY`")
	f.StringVar(&capacity, "capacity", "16TiB", "`size` of each drive")
	f.StringVar(&stored, "stored", "8TiB", "`size` of the data on each drive")
	f.StringVar(&bandwidth, "bandwidth", "1GiB/s", "healing bandwidth of each node in each direction, as a `rate`")
	return cmd
}

func (e *env) sim(ctx context.Context, in simulation.Input) error {
	return runSimulation(ctx, e, in, simulation.Run, simTable)
}

// runSimulation validates the input, runs a simulation with progress, and prints its result.
func runSimulation[In interface{ Validate() error }, Out any](ctx context.Context, e *env, in In,
	run func(context.Context, In, func(string)) (Out, error), table func(io.Writer, Out),
) error {
	if err := in.Validate(); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	p := e.newProgress("sim")
	r, err := run(ctx, in, func(doing string) { p.say("%-60s", doing) })
	p.end()
	if err != nil {
		return err
	}
	return e.print(r, func(w io.Writer) { table(w, r) })
}

func simTable(w io.Writer, r simulation.Result) {
	fmt.Fprintf(w, "Seed %d: %d nodes in %d zones, %d drives of %s, %d groups %s\n", r.Seed, r.Nodes, r.Zones, r.Drives, size(r.DriveCapacity), r.Groups, r.Scheme)
	fmt.Fprintf(w, "%s of data per drive, %s/s of healing bandwidth per node, %d nodes per rack\n\n", size(r.DriveBytes), size(r.NodeBandwidth), r.RackNodes)
	t := newTable(w, "SLOTS PER DRIVE", "MEAN", "MIN", "MAX", "DEVIATION")
	for _, s := range []struct {
		name string
		simulation.Spread
	}{{"initial placement", r.Drawn}, {"balanced", r.Balanced}, {"1% more nodes", r.Grown.Spread}, {"1% fewer nodes", r.Shrunk.Spread}} {
		t.AppendRow(row(s.name, fmt.Sprintf("%.2f", s.Mean), percent(s.Min), percent(s.Max), percent(s.Deviation)))
	}
	t.Render()
	fmt.Fprintln(w)
	t = newTable(w, "CAPACITY", "NODES", "SLOTS MOVED", "SHARE", "BYTES MOVED", "STUCK")
	for _, m := range []struct {
		sign string
		simulation.Movement
	}{{"+", r.Grown}, {"-", r.Shrunk}} {
		t.AppendRow(row(m.sign+"1 %", m.Nodes, m.Slots, fmt.Sprintf("%.0f", m.Share), size(m.Bytes), m.Stuck))
	}
	t.Render()
	fmt.Fprintln(w)
	t = newTable(w, "FAILURE", "NODES", "SLOTS LOST", "GROUPS LOST", "NO REDUNDANCY", "DEGRADED", "STUCK", "HEALED IN", optional("BUSIEST NODE"))
	for _, f := range r.Failures {
		t.AppendRow(row(f.Kind, f.Nodes, f.Slots, f.Lost, f.AtRisk, f.Reduced, f.Stuck, seconds(f.Seconds), size(f.Busiest)))
	}
	t.Render()
}

func percent(p float64) string { return fmt.Sprintf("%.2f %%", p) }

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
	fmt.Fprintf(w, "Seed %d: growth from 1 to %d drives in %d steps\n\n", r.Seed, r.Steps[len(r.Steps)-1].Drives, len(r.Steps)-1)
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
			t.AppendRow(row(s.Drives, s.Scheme, s.Groups, fmt.Sprintf("%.1f", s.Slots.Mean), fmt.Sprintf("%.2f", s.Imbalance()), moved))
		}
	}
	t.Render()
	fmt.Fprintf(w, "\nFullest drive / emptiest drive: at most %.2f, with %d drives\n", uneven.Imbalance(), uneven.Drives)
	if r.NecessaryBytes > 0 {
		fmt.Fprintf(w, "Bytes moved / necessary: %.2f in total, at most %.2f in one step\n", r.MovedBytes/r.NecessaryBytes, wasteful)
	}
}
