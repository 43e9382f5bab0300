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
	"github.com/partstore/partstore/node/storage/repair"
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

// weakness reports whether a recorded part must be re-encoded.
type weakness func(*layout.View, layout.Layout) bool

// Guard implements object.Redundancy.
type Guard struct {
	Registry     *metadata.Raft
	Healer       repair.HealerConfig     // re-encodes weak parts; the checks use its View
	SchemePaused func(class string) bool // whether an operator has paused re-encoding
}

// Outdated reports whether a part would survive more failures if it were placed now.
func (g *Guard) Outdated(l layout.Layout) bool {
	view := g.Healer.View()
	return lacksCopies(view, l) || hasWeakerScheme(view, l)
}

// Confirm checks a recorded part that began without its drives, because one may have arrived during the proposal.
func (g *Guard) Confirm(ctx context.Context, upload layout.UploadID, p metadata.Part) error {
	l := p.Layout
	if group, known := g.Healer.View().GroupOf(l); !known || group.WriteQuorum(l.Scheme, l.Attempt) >= l.Scheme.WriteQuorum() {
		return nil // the registry has enforced the full write quorum
	}
	if err := g.addCopies(ctx, upload, p); err != nil {
		return fmt.Errorf("%w: the cluster grew during the upload, and the part could not be copied to the new drive: %w",
			metadata.ErrUnavailable, err)
	}
	return nil
}

// addCopies reinforces a part that was just recorded, if a slot of it got a drive before that.
func (g *Guard) addCopies(ctx context.Context, upload layout.UploadID, p metadata.Part) error {
	if !g.Registry.Leads() { // the leader has applied the command already
		if _, err := g.Registry.Topology(ctx); err != nil {
			return err
		}
	}
	if group, _ := g.Healer.View().GroupOf(p.Layout); group.Moves == nil {
		return nil
	}
	return g.reinforce(ctx, upload, p.Number, lacksCopies)
}

// ReinforceObject reinforces an object that was created from an upload.
func (g *Guard) ReinforceObject(ctx context.Context, o metadata.Object) {
	g.reinforceParts(ctx, o, g.weaker)
}

// weaker reports whether a part of an upload is weaker than one that is stored now.
func (g *Guard) weaker(view *layout.View, l layout.Layout) bool {
	return lacksCopies(view, l) || hasWeakerScheme(view, l) && !g.SchemePaused(layout.StandardClass)
}

// ReinforceCopy reinforces a copy. A copy shares the parts of its source, so it leaves
// a change of scheme to the background work.
func (g *Guard) ReinforceCopy(ctx context.Context, o metadata.Object) {
	g.reinforceParts(ctx, o, lacksCopies)
}

// reinforceParts reinforces the weak parts of a new object that were stored before the cluster
// grew. It does not fail the request: these parts are acknowledged already. Whatever it leaves is
// in a slot that is still filling or in an old group, so status reports it and repair handles it.
func (g *Guard) reinforceParts(ctx context.Context, o metadata.Object, weak weakness) {
	view := g.Healer.View()
	if !slices.ContainsFunc(view.Groups, mayHaveWeakParts) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reinforceTime)
	defer cancel()
	o, parts, err := g.Registry.VersionParts(ctx, o.Bucket, o.Key, o.VersionID)
	if err != nil {
		return // deleted since, or the registry is unavailable
	}
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(reinforceAtOnce)
	for _, p := range parts {
		if weak(view, p.Layout) {
			workers.Go(func() error { return g.reinforce(ctx, o.ID, p.Number, weak) })
		}
	}
	if err := workers.Wait(); err != nil {
		g.Healer.Logger.InfoContext(ctx, "parts from before the cluster grew are left to background repair", "upload", o.ID, "err", err)
	}
}

func mayHaveWeakParts(g layout.Group) bool {
	return !g.Ended && (g.Old || g.Filled > 0 && g.AnyUnsettled())
}

// reinforce re-encodes a recorded part until it is not weak any more.
func (g *Guard) reinforce(ctx context.Context, upload layout.UploadID, number layout.PartNumber, weak weakness) error {
	for try := 1; ctx.Err() == nil; try++ {
		parts, err := g.Registry.PartRows(upload, int(number)-1, 1)
		if err != nil || len(parts) == 0 || parts[0].Number != number || !weak(g.Healer.View(), parts[0].Layout) {
			return err
		}
		err = repair.Reinforce(ctx, g.Healer, metadata.OwnedPart{Upload: upload, Part: parts[0]})
		if errors.Is(err, metadata.ErrPartChanged) {
			return nil // replaced or re-encoded by a later attempt
		}
		if !errors.Is(err, metadata.ErrSlotsMoved) || try == reinforceTries {
			return err
		}
	}
	return ctx.Err()
}
