package redundancy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/repair"
)

const (
	// reinforceTries bounds how often a part is re-encoded because slots move meanwhile.
	reinforceTries = 4
	// reinforceAtOnce is how many parts of one object are re-encoded at a time.
	reinforceAtOnce = 4
	// reinforceTime bounds how long a request waits for parts that were acknowledged earlier.
	// It is below the response timeouts of common clients.
	reinforceTime = 20 * time.Second
)

// Registry wraps every command that acknowledges data with the checks of this package.
type Registry struct {
	*metadata.Raft
	Healer       repair.HealerConfig     // re-encodes weak parts; the checks use its View
	SchemePaused func(class string) bool // whether an operator has paused re-encoding
}

// CommitPart implements object.Registry.
func (r *Registry) CommitPart(ctx context.Context, ref metadata.UploadRef, p metadata.Part) error {
	return r.commit(ctx, ref.ID, p, func() error { return r.Raft.CommitPart(ctx, ref, p) })
}

// PutObject implements object.Registry.
func (r *Registry) PutObject(ctx context.Context, p metadata.PutObject) (o metadata.Object, err error) {
	err = r.commit(ctx, p.ID, p.Part, func() (err error) {
		o, err = r.Raft.PutObject(ctx, p)
		return err
	})
	return o, err
}

// AppendObject implements object.Registry.
func (r *Registry) AppendObject(ctx context.Context, a metadata.AppendObject) (o metadata.Object, err error) {
	err = r.commit(ctx, a.ID, a.Part, func() (err error) {
		o, err = r.Raft.AppendObject(ctx, a)
		return err
	})
	return o, err
}

// RestorePart records a part that was stored again from a backup.
func (r *Registry) RestorePart(ctx context.Context, p metadata.RestoredPart) error {
	return r.commit(ctx, p.Upload, metadata.Part{Number: p.Number, Layout: p.Layout}, func() error { return r.Raft.RestorePart(ctx, p) })
}

// commit proposes a new part. It refuses an outdated layout with ErrSlotsMoved, so that the
// object service writes the part again from its chunks. A drive may also arrive while the
// proposal is under way, so a part that began without its drives is checked again afterwards.
func (r *Registry) commit(ctx context.Context, upload layout.UploadID, p metadata.Part, propose func() error) error {
	view, l := r.Healer.View(), p.Layout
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
func (r *Registry) CommitContent(ctx context.Context, c metadata.Content, adopt func() error) error {
	return r.commit(ctx, c.ID, c.Part, adopt)
}

// confirm reinforces a part that was just recorded, if a slot of it got a drive before that.
func (r *Registry) confirm(ctx context.Context, upload layout.UploadID, p metadata.Part) error {
	if !r.Leads() { // the leader has applied the command already
		if _, err := r.Topology(ctx); err != nil {
			return err
		}
	}
	if group, _ := r.Healer.View().GroupOf(p.Layout); group.Moves == nil {
		return nil
	}
	return r.reinforce(ctx, upload, p.Number, lacksCopies)
}

// CompleteUpload implements object.Editor.
func (r *Registry) CompleteUpload(ctx context.Context, c metadata.CompleteUpload) (metadata.Object, error) {
	o, err := r.Raft.CompleteUpload(ctx, c)
	if err == nil {
		r.reinforceObject(ctx, o, r.outdated)
	}
	return o, err
}

// PutParts is CompleteUpload for a PUT that was stored as several parts.
func (r *Registry) PutParts(ctx context.Context, p metadata.PutParts) (metadata.Object, error) {
	o, err := r.Raft.PutParts(ctx, p)
	if err == nil {
		r.reinforceObject(ctx, o, r.outdated)
	}
	return o, err
}

// outdated reports whether a part of an upload is weaker than one that is stored now.
func (r *Registry) outdated(view *layout.View, l layout.Layout) bool {
	return lacksCopies(view, l) || hasWeakerScheme(view, l) && !r.SchemePaused(layout.StandardClass)
}

// CopyObject implements object.Registry. A copy shares the parts of its source, so it leaves
// a change of scheme to the background work.
func (r *Registry) CopyObject(ctx context.Context, c metadata.CopyObject) (metadata.Object, error) {
	o, err := r.Raft.CopyObject(ctx, c)
	if err == nil && !c.Move {
		r.reinforceObject(ctx, o, lacksCopies)
	}
	return o, err
}

// reinforceObject reinforces the weak parts of a new object that were stored before the cluster
// grew. It does not fail the request: these parts are acknowledged already. Whatever it leaves is
// in a slot that is still filling or in an old group, so status reports it and repair handles it.
func (r *Registry) reinforceObject(ctx context.Context, o metadata.Object, weak func(*layout.View, layout.Layout) bool) {
	view := r.Healer.View()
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
		r.Healer.Logger.InfoContext(ctx, "parts from before the cluster grew are left to background repair", "upload", o.ID, "err", err)
	}
}

// reinforce re-encodes a recorded part until it is not weak any more.
func (r *Registry) reinforce(ctx context.Context, upload layout.UploadID, number layout.PartNumber, weak func(*layout.View, layout.Layout) bool) error {
	for try := 1; ctx.Err() == nil; try++ {
		parts, err := r.PartRows(upload, int(number)-1, 1)
		if err != nil || len(parts) == 0 || parts[0].Number != number || !weak(r.Healer.View(), parts[0].Layout) {
			return err
		}
		err = repair.Reinforce(ctx, r.Healer, metadata.OwnedPart{Upload: upload, Part: parts[0]})
		if errors.Is(err, metadata.ErrPartChanged) {
			return nil // replaced or re-encoded by a later attempt
		}
		if !errors.Is(err, metadata.ErrSlotsMoved) || try == reinforceTries {
			return err
		}
	}
	return ctx.Err()
}
