package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func newMember(e *env) *cobra.Command {
	reset := newMemberVerb(e, metadata.MembersReset, "reset", "Let the cluster choose a node's role automatically again",
		`Undo the effect of promoting, demoting, removing or replacing a node, so that
the cluster decides automatically whether it votes. A node that is being removed
stays a member. A node that was already removed joins again when you restart it.
No member loses its vote.`)
	cmd := group("member", "List and remove the registry's members",
		newMemberList(e),
		newMemberVerb(e, metadata.MembersRemove, "remove", "Remove a member from the registry",
			`Remove a member from the registry, whether it is online or not. If it is a voter,
another member that has caught up takes its vote. The node keeps serving its
chunks, so drain it before you shut it down permanently.`),
		reset)
	cmd.Long = `List and remove the registry's members. These commands change only who has a copy
of the registry and who votes; they move no object data.

To add, remove, replace, promote or demote a node, use "partctl node" instead.`
	return cmd
}

func newPromote(e *env) *cobra.Command {
	cmd := newMemberVerb(e, metadata.MembersPromote, "promote", "Make a node a registry voter",
		`Make a node a voter, in preference to members that were not promoted. If the
cluster already has all its voters, the one that joined last and was not
promoted loses its vote. The node must have caught up with the leader.
"partctl member reset" undoes this.`)
	cmd.Example = "  partctl node promote node3"
	return cmd
}

func newDemote(e *env) *cobra.Command {
	cmd := newMemberVerb(e, metadata.MembersDemote, "demote", "Make a node a non-voter",
		`Make a node a non-voter until you promote it or run "partctl member reset". It
keeps its copy of the registry. Another member that has caught up becomes a voter
instead; if there is none, the cluster goes from 5 voters to 3.

The exit status is 4 if the change is unsafe. --force accepts fewer than 3
voters, and the loss of a working voter when none is spare.`)
	cmd.Example = "  partctl node demote node3"
	return cmd
}

func newMemberList(e *env) *cobra.Command {
	return e.watched(&cobra.Command{
		Use:   "list",
		Short: "List the members of the registry",
		Long: `List the nodes that have a copy of the registry, and their Raft roles.

DESIRED is the role that an operator requested:
  none     the cluster chooses automatically
  vote     promoted
  no-vote  demoted
  gone     being removed

Removed nodes are listed below the table. They cannot rejoin until you run
"partctl member reset". Pass the version to --version to make a change only if
the membership is still as shown.`,
		Example: "  partctl member list",
		Args:    exactly(),
		RunE:    shows(e, (*admin.Client).Members, printMembers),
	})
}

func printMembers(w io.Writer, l admin.MemberList) {
	t := newTable(w, "NAME", "ID", "ROLE", "DESIRED", "ALIVE", "APPLIED")
	for _, m := range l.Members {
		applied := ""
		if m.AppliedIndex != nil {
			applied = strconv.FormatUint(*m.AppliedIndex, 10)
		}
		t.AppendRow(row(or(m.Name), m.ID, m.Role, m.Wish, yesNo(m.Alive), or(applied)))
	}
	t.Render()
	for _, m := range l.Members {
		if !m.Successor.IsZero() {
			printFormer(w, m.NodeRef)
		}
	}
	if len(l.Removed) > 0 {
		fmt.Fprintln(w, "\nRemoved:")
		for _, n := range l.Removed {
			fmt.Fprintf(w, "  %s  %s\n", or(n.Name), n.ID)
		}
	}
	state := "settled"
	if !l.Settled {
		state = "a change is in progress"
	}
	fmt.Fprintf(w, "\nVersion %d, %s.\n", l.Version, state)
}

// newMemberVerb is a command that decides about one member.
func newMemberVerb(e *env, verb metadata.MembersVerb, name, short, long string) *cobra.Command {
	cmd := &cobra.Command{Use: name + " NODE", Short: short, Long: long, Example: "  partctl member " + name + " node3", Args: exactly("NODE")}
	m := newMemberChange(e, cmd, verb)
	if m.removes() {
		cmd.Example += " --yes"
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		return m.run(ctx, c, args[0], "")
	})
	return cmd
}

// memberChange is what the commands that change the membership share: flags,
// the look before, and the wait after.
type memberChange struct {
	env     *env
	verb    metadata.MembersVerb
	yes     bool // was given, or answered
	force   bool
	version uint64
	wait    time.Duration

	drivesPending bool // a preview has said that drives would be marked dead

	quiet bool // the change is a step of another, which reports the result
}

// newMemberChange adds the shared flags to a command. Only a verb that ends a
// membership needs --yes.
func newMemberChange(e *env, cmd *cobra.Command, verb metadata.MembersVerb) *memberChange {
	m := &memberChange{env: e, verb: verb}
	flags := cmd.Flags()
	flags.Uint64Var(&m.version, "version", 0, "make the change only if the membership has this `version`, from \"partctl member list\" (default: the current one)")
	flags.DurationVar(&m.wait, "wait", time.Minute, "how long to wait for the change to take effect; 0 does not wait")
	if verb != metadata.MembersPromote && verb != metadata.MembersReset {
		flags.BoolVar(&m.force, "force", false, "proceed even if the remaining voters cannot tolerate a node failure")
	}
	if m.removes() {
		flags.BoolVar(&m.yes, "yes", false, yesApproves)
		cmd.Long += asksOrPreviews
	} else if verb != metadata.MembersPromote {
		flags.BoolVar(&m.yes, "yes", false, yesSkipsQuestion)
	}
	return m
}

func (m *memberChange) removes() bool {
	return m.verb == metadata.MembersRemove || m.verb == metadata.MembersReplace
}

const cannotRejoin = `It cannot rejoin until you run "partctl member reset".`

// forceWarning is the line that --force adds to a question.
func (m *memberChange) forceWarning() string {
	if !m.force {
		return ""
	}
	return "\nWith --force, the remaining voters may not tolerate a node failure."
}

// approve asks on a terminal where the change needs it, and sets m.yes if it is to be made.
func (m *memberChange) approve(ctx context.Context, l admin.MemberList, node, by string) error {
	id, err := findMember(l, node, m.verb == metadata.MembersReset)
	if err != nil {
		return nil // decide reports it
	}
	name, will := terminal.Word(nameOf(l, id)), ""
	switch {
	case m.removes():
		will = fmt.Sprintf("This removes node %s from the registry. %s", name, cannotRejoin)
		if by != "" {
			will += fmt.Sprintf("\nIf it has a vote, %s takes it.", terminal.Word(by))
		}
		m.yes, err = m.env.approved(ctx, m.yes, will+m.forceWarning())
		return err
	case m.verb == metadata.MembersReset:
		will = fmt.Sprintf("This lets the cluster choose the role of node %s again. If it was removed, it can rejoin.", name)
	case m.force:
		will = fmt.Sprintf("This makes node %s a non-voter.", name) + m.forceWarning()
	}
	err = m.env.askFirst(ctx, m.yes || will == "", will)
	m.yes = err == nil
	return err
}

// outcome says what a recorded change did.
func (m *memberChange) outcome(name string, settled bool) string {
	switch {
	case !settled:
		return fmt.Sprintf(`The change to node %s is recorded, but not complete yet. "partctl member list" shows its progress.`, name)
	case m.removes():
		return fmt.Sprintf("Removed node %s from the registry.", name)
	case m.verb == metadata.MembersReset:
		return fmt.Sprintf("The cluster now chooses the role of node %s.", name)
	case m.verb == metadata.MembersPromote:
		return fmt.Sprintf("Promoted node %s.", name)
	}
	return fmt.Sprintf("Demoted node %s.", name)
}

// memberResult is what a change did, or would do, and the members afterwards.
type memberResult struct {
	Done bool `json:"done"`
	admin.MemberList
}

// run decides about node, and about by, which may be empty. Both are names or
// IDs.
func (m *memberChange) run(ctx context.Context, c *admin.Client, node, by string) error {
	l, err := c.Members(ctx)
	if err != nil {
		return err
	}
	if node, err = m.subject(ctx, c, l, node); err != nil {
		return err
	}
	if by, err = unshared(ctx, c, by, currentNode); err != nil {
		return err
	}
	if err := m.preview(ctx, c, node, by); err != nil {
		return err
	}
	if err := m.approve(ctx, l, node, by); err != nil {
		return err
	}
	// The leader also changes the membership, for example after a node joins. That is
	// no reason to fail, unless the operator named a version.
	for range memberAttempts - 1 {
		err := m.decide(ctx, c, l, node, by)
		if m.version != 0 || !errors.Is(err, admin.ErrConflict) {
			return err
		}
		now, errList := c.Members(ctx)
		if errList != nil || now.Version == l.Version || !maps.Equal(decisions(now), decisions(l)) {
			return err
		}
		l = now
	}
	return m.decide(ctx, c, l, node, by)
}

const memberAttempts = 5

// preview returns the error with which the leader would refuse a removal that is not approved yet.
func (m *memberChange) preview(ctx context.Context, c *admin.Client, node, by string) (err error) {
	if m.yes || !m.removes() {
		return nil
	}
	l, err := c.Members(ctx)
	if err != nil {
		return err
	}
	change := metadata.MembersChange{Verb: m.verb, Force: m.force}
	if change.Node, err = findMember(l, node, false); err != nil {
		return nil // decide reports it, unless the node is already removed
	}
	if by != "" {
		if by, err = unshared(ctx, c, by, currentNode); err != nil {
			return err
		}
		if change.By, err = findMember(l, by, false); err != nil {
			return err
		}
	}
	list, err := c.AllNodes(ctx)
	if err == nil {
		_, err = change.Judge(l.Facts(list.Nodes))
	}
	return err
}

// subject returns a name or an ID that only the node to change has.
func (m *memberChange) subject(ctx context.Context, c *admin.Client, l admin.MemberList, name string) (string, error) {
	if !m.removes() {
		return unshared(ctx, c, name, currentNode)
	}
	if _, err := unshared(ctx, c, name, onlyNode); err != nil {
		return "", err
	}
	if _, err := findMember(l, name, true); errors.Is(err, errUsage) { // a successor is a member before it is listed as a node
		return "", err
	}
	return name, nil
}

// decisions returns what operators have decided about each node.
func decisions(l admin.MemberList) map[layout.NodeID]string {
	decided := map[layout.NodeID]string{}
	for _, m := range l.Members {
		if m.Wish != metadata.DesiredNone.String() {
			decided[m.ID] = m.Wish
		}
	}
	for _, n := range l.Removed {
		decided[n.ID] = metadata.DesiredGone.String()
	}
	return decided
}

// decide makes the change, based on the members in l.
func (m *memberChange) decide(ctx context.Context, c *admin.Client, l admin.MemberList, node, by string) (err error) {
	change := metadata.MembersChange{Verb: m.verb, Version: cmp.Or(m.version, l.Version), Force: m.force}
	if by != "" {
		if change.By, err = findMember(l, by, false); err != nil {
			return err
		}
	}
	if change.Node, err = findMember(l, node, m.verb == metadata.MembersReset); err != nil {
		return m.noMember(ctx, c, l, node, err)
	}
	name := terminal.Word(nameOf(l, change.Node))
	if m.yes {
		if err := c.ChangeMembers(ctx, change); err != nil {
			return err
		}
		if l, err = m.await(ctx, c, l); err != nil || m.quiet {
			return err
		}
	}
	err = m.env.print(memberResult{m.yes, l}, func(w io.Writer) {
		printMembers(w, l)
		if !m.yes {
			fmt.Fprintf(w, "\nWould %s %s. It would no longer be a member, and could not rejoin until you run \"partctl member reset\".\nNothing was done. To proceed, add --yes.\n", m.verb, name)
			return
		}
		fmt.Fprintln(w, m.outcome(name, l.Settled))
	})
	if err == nil && m.yes && m.wait > 0 && !l.Settled {
		return errDegraded
	}
	return err
}

// noMember ends a command about a node that is not a member. If the node is to be removed and
// the cluster knows it, as it knows those lost before a recovery, there is nothing left to do.
func (m *memberChange) noMember(ctx context.Context, c *admin.Client, l admin.MemberList, node string, notFound error) error {
	if !m.removes() || !errors.Is(notFound, admin.ErrNotFound) {
		return notFound
	}
	if _, err := findNodeOf(ctx, c, node); err != nil {
		return notFound
	}
	return m.env.print(memberResult{m.yes, l}, func(w io.Writer) {
		printMembers(w, l)
		fmt.Fprintf(w, "\nNode %s is already out of the registry.\n", node)
		if m.drivesPending {
			fmt.Fprintln(w, "Nothing was done. To proceed, add --yes.")
		}
	})
}

// nameOf is what an operator calls a member.
func nameOf(l admin.MemberList, id layout.NodeID) string {
	for _, m := range l.Members {
		if m.ID == id && m.Name != "" {
			return m.Name
		}
	}
	for _, n := range l.Removed {
		if n.ID == id && n.Name != "" {
			return n.Name
		}
	}
	return id.String()
}

// memberPoll is how often a waiting command looks.
const memberPoll = 200 * time.Millisecond

// await polls the member list until the change has taken effect or m.wait has passed. It ignores
// admin.ErrUnavailable, because the node that it polls may itself have left the registry.
func (m *memberChange) await(ctx context.Context, c *admin.Client, l admin.MemberList) (admin.MemberList, error) {
	ctx, cancel := context.WithTimeout(ctx, m.wait)
	defer cancel()
	l.Settled = false
	for range polls(ctx, memberPoll) {
		now, err := c.Members(ctx)
		switch {
		case err == nil:
			l = now
		case !errors.Is(err, admin.ErrUnavailable) && ctx.Err() == nil:
			return l, err
		}
		if l.Settled {
			break
		}
	}
	return l, nil
}

// findMember returns the member, or the removed one, of a name or an ID.
func findMember(l admin.MemberList, want string, removed bool) (found layout.NodeID, err error) {
	var nodes []admin.NodeRef
	for _, m := range l.Members {
		nodes = append(nodes, m.NodeRef)
	}
	if removed {
		nodes = append(nodes, l.Removed...)
	}
	return findNode(nodes, want, "member of the registry")
}
