package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func newRepair(e *env) *cobra.Command {
	return group("repair", "Show, pause and throttle healing (rebuilding missing chunks)",
		newRepairStatus(e), newRepairPause(e), newRepairResume(e), newRepairHurry(e), newRepairYield(e), newRepairThrottle(e))
}

func newRepairStatus(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "status",
		Short: "Show the progress of healing on each node",
		Long: `Show the bytes and time that are left to rebuild or move, whether healing is
paused or throttled, and what each node has healed.

From the node's last scan:
  CHUNKS      chunks that belong on its drives
  REBUILT     missing chunks that were rebuilt
  RECORDED    chunks that were intact and only had to be recorded
  NOT HEALED  chunks that could not be rebuilt
  NARROW      parts that still have a narrower scheme, because they were
              written while drives were offline
  AUDITED     how long ago the node began its last complete comparison of its
              drives with the registry; "-" if there was none since it started

Totals since the node started:
  REBUILT SINCE START  chunks that were rebuilt or copied
  RE-ENCODED           parts that were re-encoded with the full scheme
  COPIED               chunks that were copied from a slot's previous drive
  SLOTS MOVED          reassigned slots whose chunks have all arrived
  FREED                chunks that were freed after moving to another drive

LIMITED BY says what keeps the node from working faster now:
  hardware     its drives, links or processors, or those of the other nodes
  clients      it has backed off because client latency rose
  bandwidth    heal_bandwidth, or "partctl repair throttle"
  concurrency  "partctl repair throttle --at-once"
  memory       the share of payload_memory that healing may use
  paused       "partctl repair pause"
  -            nothing is being healed, moved or re-encoded`,
		Example: `  partctl repair status
  partctl repair status --watch`,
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

	Work     []admin.Work    `json:"work,omitempty"`
	Rebuilds []admin.Rebuild `json:"rebuilds,omitempty"`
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
	s, err := c.Status(ctx)
	if err != nil {
		return err
	}
	return e.print(repairState{policy, nodes, s.Work, s.Rebuilds}, func(w io.Writer) {
		lines := workLines(s)
		for _, line := range slices.Insert(lines, min(1, len(lines)), rebuildLines(s.Rebuilds)...) { // their total comes first
			fmt.Fprintln(w, line)
		}
		if policy.Paused {
			fmt.Fprintln(w, "Healing is paused.")
		}
		if policy.Hurries {
			fmt.Fprintln(w, hurries)
		}
		if policy.BytesPerSecond > 0 {
			fmt.Fprintf(w, "Bandwidth limit: %s/s per node.\n", size(int64(policy.BytesPerSecond)))
		}
		if total := int64(policy.TotalBytesPerSecond); total > 0 {
			fmt.Fprintf(w, "Cluster bandwidth limit: %s/s (%s/s for each of %d nodes).\n", size(total), size(total/int64(max(1, policy.Nodes))), policy.Nodes)
		}
		if p := (metadata.RepairPolicy{AtOnce: policy.ChunksAtOnce}); p.AtOnce > 0 {
			fmt.Fprintf(w, "Cluster concurrency limit: %d chunks (%d for each of %d nodes).\n", p.AtOnce, p.AtOnceOf(policy.Nodes), policy.Nodes)
		}
		t := newTable(w, "NODE", "CHUNKS", "REBUILT", optional("RECORDED"), "NOT HEALED", "NARROW", optional("AUDITED"),
			optional("REBUILT SINCE START"), optional("RE-ENCODED"), "COPIED", optional("SLOTS MOVED"), optional("FREED"), "LIMITED BY")
		for _, n := range nodes {
			if n.Heal == nil {
				t.AppendRow(row(n.Node.Name, "?", "?", "?", "?", "?", "?", "?", "?", "?", "?", "?", "?"))
				continue
			}
			audited := "-"
			if seconds := n.Heal.AuditAgeSeconds; seconds > 0 {
				audited = units.Roughly(seconds) + " ago"
			}
			t.AppendRow(row(n.Node.Name, n.Heal.Chunks, n.Heal.Rebuilt, n.Heal.Recorded, n.Heal.Left, n.Heal.Narrow, audited, n.Heal.AllRebuilt, n.Heal.AllWidened, n.Heal.AllCopied, n.Heal.AllSettled, n.Heal.AllLetGo,
				cmp.Or(n.Heal.LimitedBy, "-")))
		}
		t.Render()
	})
}

func newRepairPause(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "pause",
		Short: "Pause healing on all nodes",
		Long: `Pause healing on every node until you run "partctl repair resume". The pause
survives restarts. Reads and writes continue, but data with missing chunks stays
at reduced redundancy.`,
		Example: "  partctl repair pause",
		Args:    exactly(),
		RunE:    e.switchesRepair(metadata.RepairPause, "Healing is paused on all nodes."),
	}
}

func newRepairResume(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "resume",
		Short:   "Resume healing after a pause",
		Example: "  partctl repair resume",
		Args:    exactly(),
		RunE:    e.switchesRepair(metadata.RepairResume, "Healing has resumed."),
	}
}

// What is said of work that can wait.
const (
	hurries  = `Healing, drains and re-encoding run at full speed until you run "partctl repair low-priority".`
	mayYield = `The estimate assumes low priority under the current client load. For full speed, run "partctl repair full-speed".`
)

func newRepairHurry(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "full-speed",
		Short: "Run healing, drains and re-encoding at full speed",
		Long: `Stop healing, drains, rebalancing and re-encoding from backing off when client
latency rises, until you run "partctl repair low-priority". Bandwidth limits
still apply. Expect much higher client latency.`,
		Example: "  partctl repair full-speed",
		Args:    exactly(),
		RunE:    e.switchesRepair(metadata.RepairHurry, hurries),
	}
}

func newRepairYield(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "low-priority",
		Short:   "Run drains and re-encoding at low priority (default)",
		Example: "  partctl repair low-priority",
		Args:    exactly(),
		RunE:    e.switchesRepair(metadata.RepairYield, "Drains and re-encoding run at low priority."),
	}
}

func newRepairThrottle(e *env) *cobra.Command {
	var total bool
	var atOnce uint64
	cmd := &cobra.Command{
		Use:   "throttle BYTES/s | --at-once N",
		Short: "Limit the bandwidth or concurrency of healing",
		Long: `Limit the bandwidth that each node uses for healing, reads included. This
overrides the heal_bandwidth setting. Use KiB, MiB or GiB; the minimum is 64KiB/s.

With --total, the limit applies to the whole cluster. Each node that holds slots
gets an equal share, and its own limit still applies.

With --at-once, limit how many chunks the cluster rebuilds at the same time. Each
node that holds slots gets an equal share, rounded down, so N must be at least
the number of those nodes. A part that is being re-encoded counts as one chunk.

A value of 0 removes the limit.`,
		Example: "  partctl repair throttle 20MiB/s\n  partctl repair throttle --total 100MiB/s\n  partctl repair throttle --at-once 24",
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed(atOnceFlag) {
				return exactly()(cmd, args)
			}
			return exactly("BYTES/s")(cmd, args)
		},
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			if len(args) == 0 {
				text := fmt.Sprintf("The cluster now rebuilds at most %d chunks at a time.", atOnce)
				if atOnce == 0 {
					text = "The concurrency limit is removed."
				}
				return e.changeRepair(ctx, c, metadata.RepairAtOnce, atOnce, text)
			}
			n, err := parseRate(args[0])
			if err != nil {
				return err
			}
			if total {
				text := fmt.Sprintf("Healing is limited to %s/s for the whole cluster.", size(int64(n)))
				if n == 0 {
					text = "The cluster bandwidth limit is removed."
				}
				return e.changeRepair(ctx, c, metadata.RepairThrottleTotal, n, text)
			}
			text := fmt.Sprintf("Healing is limited to %s/s per node.", size(int64(n)))
			if n == 0 {
				text = "Each node uses its heal_bandwidth setting again."
			}
			return e.changeRepair(ctx, c, metadata.RepairThrottle, n, text)
		}),
	}
	cmd.Flags().BoolVar(&total, "total", false, "apply the limit to the whole cluster instead of each node")
	cmd.Flags().Uint64Var(&atOnce, atOnceFlag, 0, "maximum `number` of chunks that the cluster rebuilds at the same time")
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
