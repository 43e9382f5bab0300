package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/repair"
)

// An upload is placed when it begins, and the cluster may grow or change its scheme before the
// upload ends. The registry accepts such a part with the redundancy that it was placed with.
// The node that received it makes sure that it has today's before the client gets its response.

const (
	// reinforceTries bounds how often a part is re-encoded because slots move meanwhile.
	reinforceTries = 4
	// reinforceAtOnce is how many parts of one object are re-encoded at a time.
	reinforceAtOnce = 4
	// reinforceTime bounds how long a request waits for parts that were acknowledged earlier.
	// It is below the response timeouts of common clients.
	reinforceTime = 20 * time.Second
)

// lacksCopies reports whether a part has fewer durable chunks than its write quorum although
// drives for them exist. That happens if it was placed while slots of its group had no drive.
func lacksCopies(view *layout.View, l layout.Layout) bool {
	group, known := view.GroupOf(l)
	if !known || l.DurableCount() >= l.Scheme.WriteQuorum() {
		return false
	}
	drives := 0
	for _, slot := range l.Slots {
		if !group.Slots[slot].IsZero() {
			drives++
		}
	}
	return l.DurableCount() < drives
}

// hasWeakerScheme reports whether a part is in a group of an earlier scheme, and would survive
// more failures if it were placed now.
func hasWeakerScheme(view *layout.View, l layout.Layout) bool {
	group, known := view.GroupOf(l)
	if !known || !group.Old || len(l.Slots) == 0 {
		return false
	}
	today, err := layout.Place(view, l.Attempt, l.Size)
	return err == nil && (l.Scheme.Parity < today.Scheme.Parity || view.Spread(group) < view.Spread(today.Group))
}

// clientRegistry is the registry as the client APIs use it. Every command that acknowledges
// data passes through one of its methods.
type clientRegistry struct {
	*metadata.Raft
	node *Node
}

// forClients returns the registry for the object service and both APIs.
func (n *Node) forClients() clientRegistry { return clientRegistry{n.registry, n} }

// CommitPart implements object.Registry.
func (r clientRegistry) CommitPart(ctx context.Context, ref metadata.UploadRef, p metadata.Part) error {
	return r.commit(ctx, ref.ID, p, func() error { return r.Raft.CommitPart(ctx, ref, p) })
}

// PutObject implements object.Registry.
func (r clientRegistry) PutObject(ctx context.Context, p metadata.PutObject) (o metadata.Object, err error) {
	err = r.commit(ctx, p.ID, p.Part, func() (err error) {
		o, err = r.Raft.PutObject(ctx, p)
		return err
	})
	return o, err
}

// AppendObject implements object.Registry.
func (r clientRegistry) AppendObject(ctx context.Context, a metadata.AppendObject) (o metadata.Object, err error) {
	err = r.commit(ctx, a.ID, a.Part, func() (err error) {
		o, err = r.Raft.AppendObject(ctx, a)
		return err
	})
	return o, err
}

// commit proposes a new part. It refuses an outdated layout with ErrSlotsMoved, so that the
// object service writes the part again from its chunks. A drive may also arrive while the
// proposal is under way, so a part that began without its drives is checked again afterwards.
func (r clientRegistry) commit(ctx context.Context, upload layout.UploadID, p metadata.Part, propose func() error) error {
	view, l := r.node.currentView(), p.Layout
	if lacksCopies(view, l) || hasWeakerScheme(view, l) {
		return fmt.Errorf("%w: the cluster has grown since the upload began", metadata.ErrSlotsMoved)
	}
	if err := propose(); err != nil {
		return err
	}
	if group, known := view.GroupOf(l); !known || group.WriteQuorum(l.Scheme, l.Attempt) >= l.Scheme.WriteQuorum() {
		return nil // the registry has enforced the full write quorum
	}
	if err := r.confirm(ctx, upload, p); err != nil {
		// The part is recorded, so the cause must not pass for a refusal: its chunks would be deleted.
		return fmt.Errorf("%w: the cluster grew during the upload, and the part could not be copied to the new drive: %s", metadata.ErrUnavailable, err.Error())
	}
	return nil
}

// CommitContent implements object.ContentCommitter.
func (r clientRegistry) CommitContent(ctx context.Context, c metadata.Content, adopt func() error) error {
	c.Part.Number = layout.MinPartNumber
	return r.commit(ctx, c.ID, c.Part, adopt)
}

// confirm reinforces a part that was just recorded, if a slot of it got a drive before that.
func (r clientRegistry) confirm(ctx context.Context, upload layout.UploadID, p metadata.Part) error {
	if !r.Leads() { // the leader has applied the command already
		if _, err := r.Topology(ctx); err != nil {
			return err
		}
	}
	if group, _ := r.node.currentView().GroupOf(p.Layout); group.Moves == nil {
		return nil
	}
	return r.reinforce(ctx, upload, p.Number, lacksCopies)
}

// CompleteUpload implements object.Editor.
func (r clientRegistry) CompleteUpload(ctx context.Context, c metadata.CompleteUpload) (metadata.Object, error) {
	o, err := r.Raft.CompleteUpload(ctx, c)
	if err == nil {
		r.reinforceObject(ctx, o, func(view *layout.View, l layout.Layout) bool {
			return lacksCopies(view, l) || hasWeakerScheme(view, l) && !r.node.schemePaused(layout.StandardClass)
		})
	}
	return o, err
}

// CopyObject implements object.Registry. A copy shares the parts of its source, so it leaves
// a change of scheme to the background work.
func (r clientRegistry) CopyObject(ctx context.Context, c metadata.CopyObject) (metadata.Object, error) {
	o, err := r.Raft.CopyObject(ctx, c)
	if err == nil && !c.Move {
		r.reinforceObject(ctx, o, lacksCopies)
	}
	return o, err
}

// reinforceObject reinforces the weak parts of a new object that were stored before the cluster
// grew. It does not fail the request: these parts are acknowledged already. Whatever it leaves is
// in a slot that is still filling or in an old group, so status reports it and repair handles it.
func (r clientRegistry) reinforceObject(ctx context.Context, o metadata.Object, weak func(*layout.View, layout.Layout) bool) {
	view := r.node.currentView()
	if !slices.ContainsFunc(view.Groups, func(g layout.Group) bool { return !g.Ended && (g.Old || g.Filled > 0 && g.AnyUnsettled()) }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reinforceTime)
	defer cancel()
	o, parts, err := r.VersionParts(ctx, o.Bucket, o.Key, o.VersionID)
	if err != nil {
		return // deleted since, or the registry is unavailable
	}
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(reinforceAtOnce)
	for _, p := range parts {
		if weak(view, p.Layout) {
			workers.Go(func() error { return r.reinforce(ctx, o.ID, p.Number, weak) })
		}
	}
	if err := workers.Wait(); err != nil {
		r.node.log.InfoContext(ctx, "parts from before the cluster grew are left to background repair", "upload", o.ID, "err", err)
	}
}

// reinforce re-encodes a recorded part until it is not weak any more.
func (r clientRegistry) reinforce(ctx context.Context, upload layout.UploadID, number layout.PartNumber, weak func(*layout.View, layout.Layout) bool) error {
	n := r.node
	cfg := repair.HealerConfig{
		Records: r.Raft, Engine: n.engine, View: n.currentView, Stores: &n.holders, Attempt: n.attempts.Next, Relabel: object.Relabel, Logger: n.log,
	}
	for try := 1; ctx.Err() == nil; try++ {
		parts, err := r.PartRows(upload, int(number)-1, 1)
		if err != nil || len(parts) == 0 || parts[0].Number != number || !weak(n.currentView(), parts[0].Layout) {
			return err
		}
		err = repair.Reinforce(ctx, cfg, metadata.OwnedPart{Upload: upload, Part: parts[0]})
		if errors.Is(err, metadata.ErrPartChanged) {
			return nil // replaced or re-encoded by a later attempt
		}
		if !errors.Is(err, metadata.ErrSlotsMoved) || try == reinforceTries {
			return err
		}
	}
	return ctx.Err()
}

// exposed reports whether a part lacks copies although no slot of its group is still filling,
// so that the state of the group does not show it. An earlier release acknowledged such parts.
func exposed(view *layout.View, l layout.Layout) bool {
	group, _ := view.GroupOf(l)
	return lacksCopies(view, l) && !slices.ContainsFunc(l.Slots, group.Filling)
}

// healSoon queues the chunks of a part that belong on this node and are not durable.
func (n *Node) healSoon(view *layout.View, p metadata.OwnedPart) {
	group, _ := view.GroupOf(p.Layout)
	for i, slot := range p.Layout.Slots {
		if _, ours := n.localStore(group.Slots[slot]); ours && !p.Layout.IsDurable(i) {
			n.suspects.Add(repair.Suspect{Upload: p.Upload, Number: p.Number, Chunk: p.Layout.Chunk(i)})
		}
	}
}

// survives is the widest failure that loses no part: what the groups survive, unless the last
// census found a part with fewer copies than its group provides.
func (n *Node) survives(view *layout.View) layout.Level {
	if c := n.census.Load(); c != nil && c.exposed {
		return layout.LevelNone
	}
	return view.Survives()
}
