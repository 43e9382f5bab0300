package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func newRepair(e *env) *cobra.Command {
	return group("repair", "Healing: making missing chunks anew",
		newRepairStatus(e), newRepairPause(e), newRepairResume(e), newRepairHurry(e), newRepairYield(e), newRepairThrottle(e))
}

func newRepairStatus(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "status",
		Short: "What the nodes heal",
		Long: `Status shows what each node's last pass over the part records found on its stores:
how many chunks belong there, how many the pass rebuilt or only recorded, how
many it could not heal, and how many parts, written while stores were away, have
a narrower scheme than the others still; and what was healed since the node
started. It also shows whether healing is paused, hurried or throttled.`,
		Args: exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error { return e.repairStatus(ctx, c) }),
	})
}

// nodeHeal is one node's line.
type nodeHeal struct {
	Node admin.NodeRef `json:"node"`
	Heal *admin.Heal   `json:"heal"`
}

// repairState is the answer to "repair status".
type repairState struct {
	admin.RepairPolicy
	Nodes []nodeHeal `json:"nodes"`
}

func (e *env) repairStatus(ctx context.Context, c *admin.Client) error {
	policy, err := c.Repair(ctx)
	if err != nil {
		return err
	}
	list, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	nodes := make([]nodeHeal, len(list.Nodes))
	for i, n := range list.Nodes {
		nodes[i] = nodeHeal{n.Ref(), n.Heal}
	}
	return e.print(repairState{policy, nodes}, func(w io.Writer) {
		if policy.Paused {
			fmt.Fprintln(w, "Healing is paused.")
		}
		if policy.Hurries {
			fmt.Fprintln(w, hurries)
		}
		if policy.BytesPerSecond > 0 {
			fmt.Fprintf(w, "Each node moves at most %s a second.\n", size(int64(policy.BytesPerSecond)))
		}
		if total := int64(policy.TotalBytesPerSecond); total > 0 {
			fmt.Fprintf(w, "All nodes together move at most %s a second, which is %s for each of %d.\n", size(total), size(total/int64(max(1, policy.Nodes))), policy.Nodes)
		}
		if p := (metadata.RepairPolicy{AtOnce: policy.ChunksAtOnce}); p.AtOnce > 0 {
			fmt.Fprintf(w, "All nodes together make at most %d chunks at once, which is %d for each of %d.\n", p.AtOnce, p.AtOnceOf(policy.Nodes), policy.Nodes)
		}
		t := newTable(w, "NODE", "CHUNKS", "REBUILT", "RECORDED", "NOT HEALED", "NARROW", "REBUILT SINCE START", "RE-ENCODED", "COPIED", "SLOTS SETTLED", "FREED")
		for _, n := range nodes {
			if n.Heal == nil {
				t.AppendRow(row(n.Node.Name, "?", "?", "?", "?", "?", "?", "?", "?", "?", "?"))
				continue
			}
			t.AppendRow(row(n.Node.Name, n.Heal.Chunks, n.Heal.Rebuilt, n.Heal.Recorded, n.Heal.Left, n.Heal.Narrow, n.Heal.AllRebuilt, n.Heal.AllWidened, n.Heal.AllCopied, n.Heal.AllSettled, n.Heal.AllLetGo))
		}
		t.Render()
	})
}

func newRepairPause(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "pause",
		Short: "Have no node rebuild anything",
		Long: `Pause has every node stop healing before its next chunk, until "repair resume".
It is recorded in the registry, and so outlives restarts. Reads and writes go on,
and the margin of parts that lack a chunk stays as low as it is.`,
		Args: exactly(),
		RunE: e.switchesRepair(metadata.RepairPause, "Healing is paused on all nodes."),
	}
}

func newRepairResume(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "resume",
		Short: "End a pause",
		Args:  exactly(),
		RunE:  e.switchesRepair(metadata.RepairResume, "Healing goes on."),
	}
}

// What is said of work that can wait.
const (
	hurries  = `Moves and re-encoding do not yield to clients, until "partctl repair yield".`
	mayYield = `The estimate includes yielding to the current client load. To stop yielding, run "partctl repair hurry".`
)

func newRepairHurry(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "hurry",
		Short: "Have drains and changes of scheme not yield to clients",
		Long: `While there are clients, the copies for a drain or a new drive, and a change of
scheme, rest most of the time. Hurry has them go as fast as healing does, within
the same bandwidth, until "repair yield". Clients will wait longer.`,
		Args: exactly(),
		RunE: e.switchesRepair(metadata.RepairHurry, hurries),
	}
}

func newRepairYield(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "yield",
		Short: "End a hurry",
		Args:  exactly(),
		RunE:  e.switchesRepair(metadata.RepairYield, "Moves and re-encoding yield to clients."),
	}
}

func newRepairThrottle(e *env) *cobra.Command {
	var total bool
	var atOnce uint64
	cmd := &cobra.Command{
		Use:   "throttle BYTES/s | --at-once N",
		Short: "Bound what is moved to heal, or made at once",
		Long: `Throttle bounds how many bytes a second each node moves to heal, what it reads
for that included, in place of its heal_bandwidth. With --total it bounds what
all nodes move together: each that holds slots gets an equal share, and moves no
more than that and its own bound. KiB, MiB and GiB are understood; the least is
64KiB/s.

With --at-once it bounds how many chunks are made at the same time on all nodes
together: each that holds slots makes as many as its equal share, rounded down,
and one at least, so N is no less than there are such nodes. A part that is
re-encoded counts as one.

0 takes a bound back.`,
		Example: "  partctl repair throttle 20MiB/s\n  partctl repair throttle --total 100MiB/s\n  partctl repair throttle --at-once 24",
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed(atOnceFlag) {
				return exactly()(cmd, args)
			}
			return exactly("BYTES/s")(cmd, args)
		},
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if len(args) == 0 {
				text := fmt.Sprintf("All nodes together make at most %d chunks at once.", atOnce)
				if atOnce == 0 {
					text = "How many chunks are made at once is bounded no more."
				}
				return e.changeRepair(ctx, c, metadata.RepairAtOnce, atOnce, text)
			}
			n, err := parseRate(args[0])
			if err != nil {
				return err
			}
			if total {
				text := fmt.Sprintf("All nodes together move at most %s a second to heal.", size(int64(n)))
				if n == 0 {
					text = "What all nodes move together is bounded no more."
				}
				return e.changeRepair(ctx, c, metadata.RepairThrottleTotal, n, text)
			}
			text := fmt.Sprintf("Each node moves at most %s a second to heal.", size(int64(n)))
			if n == 0 {
				text = "Each node heals as fast as it is configured to."
			}
			return e.changeRepair(ctx, c, metadata.RepairThrottle, n, text)
		}),
	}
	cmd.Flags().BoolVar(&total, "total", false, "bound all nodes together")
	cmd.Flags().Uint64Var(&atOnce, atOnceFlag, 0, "bound how many chunks all nodes make at once")
	cmd.MarkFlagsMutuallyExclusive("total", atOnceFlag)
	return cmd
}

const atOnceFlag = "at-once"

// switchesRepair runs a verb that takes no limit.
func (e *env) switchesRepair(verb metadata.RepairVerb, text string) func(*cobra.Command, []string) error {
	return e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		return e.changeRepair(ctx, c, verb, 0, text)
	})
}

func (e *env) changeRepair(ctx context.Context, c *admin.Client, verb metadata.RepairVerb, limit uint64, text string) error {
	if err := c.ChangeRepair(ctx, verb, limit); err != nil {
		return err
	}
	return e.printDone("repair "+verb.String(), text)
}

// parseRate reads bytes a second.
func parseRate(s string) (uint64, error) {
	n, err := units.ParseBandwidth(s)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errUsage, err)
	}
	if n > metadata.MaxRepairBandwidth || n > 0 && n < metadata.MinRepairBandwidth {
		return 0, fmt.Errorf("%w: %q is out of range: use 64KiB/s to %s/s, or 0 to remove the limit", errUsage, s, size(metadata.MaxRepairBandwidth))
	}
	return uint64(n), nil
}
