// Package former retires former identities: offline members of the registry whose machines have joined again under the same
// name with an empty data directory. Retirement only ends the membership. It changes no drive's state and deletes nothing, and
// "partctl member reset" undoes it. See DESIGN.md.
package former

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
)

// Registry is the part of metadata.Raft that a Retirer uses. Its reads are linearizable.
type Registry interface {
	Leads() bool
	Topology(context.Context) (metadata.Topology, error)
	Members(context.Context) (metadata.Members, error)
	ChangeMembers(context.Context, metadata.MembersChange) error
}

// Retirer retires former identities while its node is the leader. All fields are required.
type Retirer struct {
	Registry Registry
	Logger   *slog.Logger

	// Candidates returns the former identities that are still members, without any I/O.
	Candidates func() []layout.NodeID
	// Nodes asks all nodes for their state.
	Nodes func(context.Context) []admin.Node
	// Responds calls a node, even if gossip shows it as offline.
	Responds          func(context.Context, layout.NodeID) bool
	CheckNotRestoring func(context.Context) error
	AllReadable       func(ctx context.Context, t metadata.Topology, nodes []admin.Node, without []layout.DriveID) (bool, error)
	RecordChange      func(ctx context.Context, kind, reason string)
}

// The reasons why a former identity stays a member.
var (
	errOnline      = errors.New("it is online")
	errNeeded      = errors.New("its drives are not all marked out and rebuilt")
	errNoSuccessor = errors.New("its successor is not an online member")
	errSilent      = errors.New("an online node does not respond")
	errHeld        = errors.New("a restore hold is active")
	errUnreadable  = errors.New("not all data is known to be readable")
)

// A pass runs every interval. After a slow one, the Retirer also rests for restFactor times as long, up to maxRest.
const (
	interval   = 2 * time.Second
	restFactor = 5
	maxRest    = time.Minute
)

// Run retires former identities until ctx ends.
func (r *Retirer) Run(ctx context.Context) error {
	logged := map[layout.NodeID]string{}
	return tick.EveryWhileLeading(ctx, r.Registry.Leads, interval, nil, func(ctx context.Context) {
		for _, id := range r.Candidates() {
			began := time.Now()
			err := r.retire(ctx, id)
			if err == nil {
				continue
			}
			if logged[id] != err.Error() {
				logged[id] = err.Error()
				r.Logger.Info("a former identity is not retired yet", "peer", id, "reason", err)
			}
			if tick.Sleep(ctx, min(restFactor*time.Since(began), maxRest)) != nil {
				return
			}
		}
	})
}

// retire starts to remove a former identity from the registry, or returns why it must stay.
func (r *Retirer) retire(ctx context.Context, id layout.NodeID) error {
	members, err := r.Registry.Members(ctx) // first, so that its version covers all checks
	if err != nil || !stays(members, id) {
		return err
	}
	node, err := r.prove(ctx, members, id)
	if err != nil {
		return err
	}
	// The registry gives the vote to another member before it removes this one, and refuses if that endangers the quorum.
	change := metadata.MembersChange{Verb: metadata.MembersRemove, Node: id, Version: members.Version}
	if err := r.Registry.ChangeMembers(ctx, change); err != nil {
		return fmt.Errorf("remove the member: %w", err)
	}
	r.RecordChange(ctx, metadata.EventMember, fmt.Sprintf("retire the former identity %s of %s (automatic)", id, node.Name))
	return nil
}

// prove returns the node with the given ID if it meets all conditions for retirement now.
func (r *Retirer) prove(ctx context.Context, members metadata.Members, id layout.NodeID) (node admin.Node, err error) {
	t, drives, err := r.unusedDrives(ctx, id)
	if err != nil {
		return node, err
	}
	if err := r.CheckNotRestoring(ctx); err != nil {
		return node, err
	}
	nodes := r.Nodes(ctx)
	node = find(nodes, id)
	if !find(nodes, node.Successor).Alive || !stays(members, node.Successor) {
		return node, errNoSuccessor
	}
	if err := checkReports(nodes); err != nil {
		return node, err
	}
	if readable, err := r.AllReadable(ctx, t, nodes, drives); err != nil || !readable {
		return node, cmp.Or(err, errUnreadable)
	}
	// The node may have come back during the count.
	if r.Responds(ctx, id) || !slices.Contains(r.Candidates(), id) {
		return node, errOnline
	}
	_, _, err = r.unusedDrives(ctx, id)
	return node, err
}

// unusedDrives returns the present topology and the drives of a node, if all are out or dead and their slots have settled elsewhere.
func (r *Retirer) unusedDrives(ctx context.Context, id layout.NodeID) (t metadata.Topology, drives []layout.DriveID, err error) {
	if t, err = r.Registry.Topology(ctx); err != nil {
		return t, nil, err
	}
	slots := plan.CountSlots(t)
	for _, d := range t.Stores {
		if d.Node != id {
			continue
		}
		if t.DriveState(d.ID).State < metadata.DriveOut || slots[d.ID].Held+slots[d.ID].Leaving > 0 {
			return t, nil, errNeeded
		}
		drives = append(drives, d.ID)
	}
	return t, drives, nil
}

// checkReports looks for what only the nodes know.
func checkReports(nodes []admin.Node) error {
	for _, n := range nodes {
		switch {
		case !n.Alive:
		case n.Heal == nil:
			return fmt.Errorf("%w: %s", errSilent, n.Name)
		case n.RestoreHold:
			return errHeld
		case n.Heal.LostParts > 0 || n.Heal.LostPartsFault != "":
			return errUnreadable
		}
	}
	return nil
}

// find returns the zero Node if none has the ID.
func find(nodes []admin.Node, id layout.NodeID) admin.Node {
	for _, n := range nodes {
		if n.ID == id {
			return n
		}
	}
	return admin.Node{}
}

// stays reports whether a node is a member that is not being removed.
func stays(members metadata.Members, id layout.NodeID) bool {
	return slices.ContainsFunc(members.Members, func(m metadata.RaftMember) bool { return m.Node == id && m.DesiredRole != metadata.DesiredGone })
}
