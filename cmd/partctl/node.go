package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

func newNode(e *env) *cobra.Command {
	cmd := group("node", "List, add, remove and replace nodes", newNodeList(e), newNodeInvite(e), newNodeOKToStop(e), newNodeMaintenance(e),
		newNodeDrain(e), newNodeDecommission(e), newNodeOKToRemove(e), newNodeReplace(e), newPromote(e), newDemote(e),
		newNodeSkipWait(e))
	cmd.Long = `List, add, remove and replace nodes.

  To add a node:             invite
  Before you restart one:    ok-to-stop
  Before longer work on one: maintenance
  To remove a working node:  drain, then decommission
  To replace a dead node:    invite, then replace

The cluster chooses its registry voters automatically, so you rarely need promote
and demote.`
	return cmd
}

func newNodeInvite(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "invite",
		Short: "Print the command that adds a node to the cluster",
		Long: `Create a join token and print the "partd join" command to run on the new node.
Any number of nodes can use the token until it expires.

If the cluster has one node, the cluster settings in its flags, variables or file
become cluster values, except those that "partctl config" has set or unset.

Keep the token secret. It cannot be revoked, and it gives access to all of the
cluster's secrets.`,
		Example: `  partctl node invite
  partctl node invite --for 10m`,
		Args: exactly(),
	}
	lifetime := cmd.Flags().Duration("for", time.Hour, "how long the token is valid; at most 30d")
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
		i, err := c.Invite(ctx, *lifetime)
		if err != nil {
			return err
		}
		return e.print(i, func(w io.Writer) {
			fmt.Fprintf(w, "partd join %s --token %s\n\nThe token expires at %s.\n\n%s", i.Address, i.Token, timestamp(i.Until), joinAdvice)
			if i.Settings != nil {
				printSharedSettings(w, *i.Settings)
			}
			if i.SealingKeysInSettings {
				fmt.Fprintln(w, "\nSet sealing_keys_file or primary_sealing_key_file on the new machine first, as on this one, or joining saves the key-encryption keys on its data drive.")
			}
		})
	})
	return cmd
}

// countNodes returns the number of members for a hint, or 0 if the node does not say so promptly.
func countNodes(ctx context.Context, c *admin.Client) int {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	l, _ := c.Members(ctx) // the command has succeeded, and must not fail for a hint
	return len(slices.DeleteFunc(l.Members, func(m admin.Member) bool { return !m.Successor.IsZero() }))
}

const joinAdvice = `Run it as root on the new machine. With the Debian package or the systemd unit, it starts the
service and waits until the node has joined. Without them, add --data-dir DIR (not in the
container image); the node then runs in the foreground.
`

func newNodeOKToStop(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "ok-to-stop NODE...",
		Short: "Check whether nodes can be stopped safely",
		Long: `Check whether the given nodes (names or IDs) can be stopped at the same time.
They can if the registry keeps its quorum, and the reads and uploads that work
now would still work. Otherwise the exit status is 4. Nodes in maintenance count
as stopped. A drain or a rebalance can move more data to the nodes after the
check, and make the stop unsafe. To prevent that, use "partctl node maintenance".

While chunks are being moved or healed, the check asks the drives where they
are. The result is "not checked yet", also with status 4, if a needed drive does
not respond, a needed chunk is moving to one of the nodes, or there are too many
parts to examine in five seconds.`,
		Example: `  partctl node ok-to-stop node2
  partctl node ok-to-stop node2 node5`,
		Args: atLeast(1, "NODE..."),
		RunE: e.runs(e.okToStop),
	}
}

func (e *env) okToStop(ctx context.Context, c *admin.Client, names []string) error {
	list, err := c.AllNodes(ctx)
	if err != nil {
		return err
	}
	nodes := make([]layout.NodeID, len(names))
	for i, name := range names {
		node, err := currentNode(list.Nodes, name)
		if err != nil {
			return err
		}
		nodes[i] = node.ID
	}
	v, err := c.JudgeStop(ctx, nodes)
	if err != nil {
		return err
	}
	err = e.print(v, func(w io.Writer) { printStopVerdict(w, v) })
	if err == nil && len(v.Problems) > 0 {
		return admin.ErrMargin
	}
	return err
}

func printStopVerdict(w io.Writer, v admin.StopVerdict) {
	if len(v.Problems) == 0 {
		fmt.Fprintln(w, "Safe to stop.")
	}
	tolerance := driveTolerance(v.Margin)
	switch {
	case v.Unchecked:
		tolerance = "not checked yet"
	case v.Margin < 0 && len(v.Problems) == 0:
		tolerance = "none; some data cannot be read now, but the stop does not add to it"
	}
	fmt.Fprintf(w, "Fault tolerance while stopped: %s. Voters left: %d (%d needed).\n", tolerance, v.Voters, v.Majority)
	fmt.Fprint(w, sharedHardwareNote(v.SharedHardware))
	for _, p := range v.Problems {
		fmt.Fprintln(w, "Problem:", p)
	}
}

func newNodeDrain(e *env) *cobra.Command {
	d := admin.StoreDecision{Duty: "draining"}
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "drain NODE",
		Short: "Move all data off a node while it stays online",
		Long: `Drain all drives of a node. If the node is a voter, another member takes its
vote. The drain continues in the background, even if you press Ctrl-C. To cancel
it, run "partctl drive in" for each drive.

Exit status 4 means that there is too little redundancy or free space, and the
drain was refused. Exit status 3 means that it was still running after --wait.`,
		Example: `  partctl node drain node4 --dry-run
  partctl node drain node4 --wait 12h`,
		Args: exactly("NODE"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			node, err := findNodeOf(ctx, c, args[0])
			if err != nil {
				return err
			}
			if err := e.drainNode(ctx, c, d, node); err != nil || d.DryRun || wait <= 0 {
				return err
			}
			return e.awaitDrained(ctx, c, args[0], wait)
		}),
	}
	cmd.Flags().BoolVar(&d.DryRun, "dry-run", false, "show the plan without changing anything")
	cmd.Flags().StringVar(&d.Reason, "reason", "by an operator", "`text` to record as the reason")
	cmd.Flags().DurationVar(&wait, "wait", 0, "how long to wait for the drain to finish (default: do not wait)")
	return cmd
}

// drivePlan is what was decided, or would be, about one store of a node.
type drivePlan struct {
	Drive layout.DriveID `json:"store"`
	admin.StorePlan
	name string // of the drive, for messages
}

// decideNode decides about every store of a node together, as far as that was not
// done before; what is dead stays so. It returns what was decided before an error.
func decideNode(ctx context.Context, c *admin.Client, d admin.StoreDecision, node admin.Node) (plans []drivePlan, err error) {
	plans = []drivePlan{}
	for _, s := range node.Stores {
		d.Besides = append(d.Besides, s.ID)
	}
	for _, s := range node.Stores {
		if (s.Duty == d.Duty || s.Duty == "dead") && !d.DryRun {
			continue
		}
		name := driveName(node.Name, s.Dir, s.ID)
		plan, err := decideDriveOf(ctx, c, d, s)
		if err != nil {
			return plans, fmt.Errorf("drive %s: %w", name, err)
		}
		plans = append(plans, drivePlan{s.ID, plan, name})
	}
	return plans, nil
}

// drainNode decides that all stores of a node drain, and shows what follows.
func (e *env) drainNode(ctx context.Context, c *admin.Client, d admin.StoreDecision, node admin.Node) error {
	plans, err := decideNode(ctx, c, d, node)
	if err != nil && len(plans) == 0 {
		return err
	}
	shown := e.print(plans, func(w io.Writer) {
		for _, p := range plans {
			fmt.Fprintf(w, "Drive %s:\n", p.name)
			fmt.Fprintln(w, describePlanFor("node", p.StorePlan))
			if p.Done {
				fmt.Fprintln(w, "Started to drain it.")
			} else {
				fmt.Fprintln(w, "Nothing was done.")
			}
		}
	})
	err = errors.Join(err, shown)
	for _, p := range plans {
		err = errors.Join(err, refused(d, p.StorePlan))
	}
	return err
}

// awaitDrained shows the progress of a node's drain until the drain is done or wait has passed.
func (e *env) awaitDrained(ctx context.Context, c *admin.Client, name string, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	p := e.newProgress("drain " + name)
	defer p.end()
	for range polls(ctx, memberPoll) {
		node, err := findNodeOf(ctx, c, name)
		switch {
		case errors.Is(err, admin.ErrNotFound):
			return err
		case err == nil && node.Needed() == 0:
			if p.end(); e.output != formJSON {
				fmt.Fprintf(e.out, "Node %s is drained. To remove it, run \"partctl node decommission\".\n", terminal.Word(name))
			}
			return nil
		case err == nil && p.due():
			p.say("%s", cmp.Or(currentWork(ctx, c), words.Count(node.Needed(), "slot")+" left"))
		}
	}
	if e.output != formJSON {
		p.end()
		work := cmp.Or(currentWork(context.WithoutCancel(ctx), c), `"partctl status" shows the progress`)
		fmt.Fprintf(e.err, "Node %s is still draining: %s.\n", name, terminal.Line(work))
	}
	return errDegraded
}
