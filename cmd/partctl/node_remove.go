package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func newNodeDecommission(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "decommission NODE",
		Short: "Remove a drained node permanently",
		Long: `Mark the drives of a drained node dead and remove the node from the registry,
whether it is online or not. You can then stop it and wipe its drives.

If the node still holds data that is needed, the exit status is 4: run "partctl
node drain" first. If the command is interrupted, run it again.`,
		Example: "  partctl node decommission node4 --yes",
		Args:    exactly("NODE"),
	}
	m := newMemberChange(e, cmd, metadata.MembersRemove)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		node, err := pickNode(ctx, c, args[0], drainedNode)
		if err != nil {
			return err
		}
		if v := safety.Judge(safety.Cluster{}, safety.Disposal{Name: terminal.Word(args[0]), Slots: node.Needed()}); v.Answer != safety.Safe {
			return fmt.Errorf("%w: %s", admin.ErrMargin, v.Problem())
		}
		if err := m.preview(ctx, c, node.ID.String(), ""); err != nil {
			return err
		}
		if err := m.approveRemoval(ctx, node, "They hold no data that is needed."); err != nil {
			return err
		}
		if err := m.releaseVote(ctx, c, node.ID); err != nil {
			return err
		}
		if err := m.markDead(ctx, c, admin.StoreDecision{Duty: "dead", Reason: "decommissioned"}, node.ID); err != nil {
			return err
		}
		return m.run(ctx, c, node.ID.String(), "")
	})
	return cmd
}

func newNodeReplace(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "replace OLD NEW",
		Short: "Remove a dead node, and rebuild its data on the other nodes",
		Long: `Remove the offline node OLD from the registry, and give its vote to NEW. Then mark
its drives dead, which starts the rebuild of its data. This cannot be undone.
Add NEW first, with "partctl node invite". If OLD still works, drain and
decommission it instead.

If some data cannot be rebuilt without OLD, nothing is changed and the exit status
is 4. --override allow-data-loss skips this check. If the command is interrupted,
run it again.`,
		Example: "  partctl node replace node3 node7",
		Args:    exactly("OLD", "NEW"),
	}
	m := newMemberChange(e, cmd, metadata.MembersReplace)
	override := cmd.Flags().String("override", "", overrideDriveChecks)
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		d := admin.StoreDecision{Duty: "dead", Reason: "replaced"}
		if d.NoRoom, err = allowsDataLoss(*override); err != nil {
			return err
		}
		old, err := findReplaced(ctx, c, args[0], args[1])
		if err != nil {
			return err
		}
		effect, err := planRebuild(ctx, c, d, old)
		if err != nil {
			return err
		}
		if err := m.preview(ctx, c, old.ID.String(), args[1]); err != nil {
			return err
		}
		if err := m.approveRemoval(ctx, old, effect); err != nil {
			return err
		}
		if _, err := findReplaced(ctx, c, old.ID.String(), args[1]); err != nil { // it may have come back during the question
			return err
		}
		// The vote goes first: once the drives are dead, the leader starts to move it too.
		if err = m.run(ctx, c, old.ID.String(), args[1]); err != nil && !errors.Is(err, errDegraded) {
			return err
		}
		return cmp.Or(m.markDead(ctx, c, d, old.ID), err)
	})
	return cmd
}

// findReplaced returns the node to replace. It must be offline, and by must name an online member.
func findReplaced(ctx context.Context, c *admin.Client, name, by string) (admin.Node, error) {
	old, err := pickNode(ctx, c, name, onlyNode)
	if err != nil {
		return old, err
	}
	if old.Alive {
		return old, fmt.Errorf(`%w: node %s is online; remove it with "partctl node drain" and "partctl node decommission"`, admin.ErrRefused, terminal.Word(old.Name))
	}
	l, err := c.Members(ctx)
	if err != nil {
		return old, err
	}
	if by, err = unshared(ctx, c, by, currentNode); err != nil {
		return old, err
	}
	id, err := findMember(l, by, false)
	for _, member := range l.Members {
		if err == nil && member.ID == id && !member.Alive {
			return old, fmt.Errorf("%w: the new node %s is offline; start it first", admin.ErrRefused, terminal.Word(by))
		}
	}
	return old, err
}

// planRebuild describes what follows from d for the drives of a node, or returns why it would be refused.
func planRebuild(ctx context.Context, c *admin.Client, d admin.StoreDecision, node admin.Node) (string, error) {
	d.DryRun = true
	plans, err := decideNode(ctx, c, d, node)
	if err != nil {
		return "", err
	}
	var bytes int64
	problems := ""
	for i, p := range plans { // one for each drive
		if node.Stores[i].Duty == "dead" {
			continue
		}
		if bytes += p.Bytes; p.Problem == "" {
			continue
		}
		if !d.NoRoom {
			return "", fmt.Errorf("%w: drive %s: %s; to accept that, add --override allow-data-loss", admin.ErrMargin, p.name, p.Problem)
		}
		problems += fmt.Sprintf("\nProblem with drive %s: %s", p.name, p.Problem)
	}
	return fmt.Sprintf("Data to rebuild on other drives: %s.%s", size(bytes), problems), nil
}

// approveRemoval asks before a node is removed, and sets m.yes if it is to be. effect says what
// marking its drives dead means for its data.
func (m *memberChange) approveRemoval(ctx context.Context, node admin.Node, effect string) (err error) {
	name := terminal.Word(node.Name)
	will := fmt.Sprintf("This removes node %s from the cluster, and marks its drives dead. This cannot be undone.\n%s", name, effect)
	if m.yes, err = m.env.approved(ctx, m.yes, will+m.forceWarning()); err == nil && !m.yes && m.env.output != formJSON {
		fmt.Fprintf(m.env.out, "Would mark the drives of node %s dead. %s\n\n", name, effect)
		m.drivesPending = true
	}
	return err
}

// releaseVote demotes a voter whose removal was approved. A demotion has the same checks as a removal, so a refusal
// comes before any drive is marked dead. The removal itself must be last, because the node may be serving this command.
func (m *memberChange) releaseVote(ctx context.Context, c *admin.Client, id layout.NodeID) error {
	if !m.yes {
		return nil
	}
	l, err := c.Members(ctx)
	if err != nil {
		return err
	}
	votes := slices.ContainsFunc(l.Members, func(member admin.Member) bool {
		return member.ID == id && member.Role.Votes() && member.Wish != metadata.DesiredGone.String()
	})
	if outdated := m.version != 0 && m.version != l.Version; !votes && !outdated { // the cluster refuses an outdated version
		return nil
	}
	demotion := *m
	demotion.verb, demotion.quiet = metadata.MembersDemote, true
	m.version = 0 // the demotion checks and raises it
	return demotion.run(ctx, c, id.String(), "")
}

// markDead applies d to the drives of a node if the removal was approved.
func (m *memberChange) markDead(ctx context.Context, c *admin.Client, d admin.StoreDecision, id layout.NodeID) error {
	if !m.yes {
		return nil
	}
	node, err := findNodeOf(ctx, c, id.String()) // the leader may have marked a drive out meanwhile
	if err == nil {
		_, err = decideNode(ctx, c, d, node)
	}
	if err == nil && m.env.output != formJSON {
		fmt.Fprintf(m.env.out, "Marked the drives of node %s dead.\n", terminal.Word(node.Name))
	}
	return err
}
