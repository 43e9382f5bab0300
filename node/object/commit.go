package object

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/commit"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// The type stored describes a part (the data of one PUT) whose erasure-coded chunks are durable on their drives,
// but whose record has not been committed to the registry yet.
type stored struct {
	metadata.Part
	place layout.Placement // the drives that the chunks were written to
	label label
	full  fullDrives
}

var errOutdatedPlacement = fmt.Errorf("%w: the cluster has grown since the upload began", metadata.ErrUnavailable)

// partCommit takes a stored part through steps 7 and 8 of "Writing a part" in docs/design/architecture.md. Every
// command that records a part is proposed in this loop:
//
//	c := s.beginCommit(part)
//	for c.prepare(ctx) {
//		c.settle(ctx, registry.Command(ctx, c.part.Part))
//	}
//	return c.err
//
// The loop repeats only if the part must be placed again.
type partCommit struct {
	service    *Service
	part       stored // the current attempt
	placements int
	settled    bool           // outcome and err are set for the current attempt
	outcome    commit.Outcome // alone decides whether the chunks are deleted
	err        error
}

func (s *Service) beginCommit(p stored) *partCommit {
	p.Number = p.label.number
	return &partCommit{service: s, part: p, placements: 1}
}

// prepare reports whether c.part is to be proposed. If so, the request is still authorized, and the part has the
// redundancy of one that is placed now. Otherwise the commit has ended with c.err.
func (c *partCommit) prepare(ctx context.Context) bool {
	for {
		if !c.settled && c.check(ctx) {
			c.part.Modified = c.service.cfg.Now() // the clock may have been corrected since the part was stored
			return true
		}
		if c.outcome != commit.PlaceAgain || c.placements == maxPlacements {
			if c.outcome.FreesChunks() {
				c.service.drop(ctx, c.part)
			}
			return false
		}
		if err := c.placeAgain(ctx); err != nil {
			c.err = errors.Join(c.err, err)
			return false
		}
	}
}

// check reports whether a new attempt may be proposed. If not, it sets the outcome.
func (c *partCommit) check(ctx context.Context) bool {
	if err := checkCommit(ctx); err != nil {
		c.refuse(err)
	} else if c.service.cfg.Redundancy.Outdated(c.part.Layout) {
		c.setOutcome(commit.PlaceAgain, errOutdatedPlacement)
	}
	return !c.settled
}

// settle takes the result of the proposal. A committed part fails the request if its redundancy cannot be confirmed.
func (c *partCommit) settle(ctx context.Context, result error) {
	c.setOutcome(commit.OutcomeOf(result, c.part.Layout.Attempt), result)
	if result == nil {
		c.err = c.service.cfg.Redundancy.Confirm(ctx, c.part.label.ref.ID, c.part.Part)
	}
}

// refuse ends the commit of an attempt that was never proposed, or whose outcome is commit.PlaceAgain.
func (c *partCommit) refuse(err error) { c.setOutcome(commit.Refused, err) }

func (c *partCommit) setOutcome(o commit.Outcome, err error) {
	c.settled, c.outcome, c.err = true, o, err
}

// renewID gives the next attempt a new upload ID, because the registry would refuse the old one again. A data key is
// stored in an encrypted form that is bound to the ID, so renewID also returns key, encrypted for the new one.
func (c *partCommit) renewID(ctx context.Context, mode sse.Mode, key *CustomerKey) (layout.UploadID, []byte) {
	id := layout.NewUploadID()
	c.part.label.ref.ID = id
	dataKey, err := c.service.sealDataKey(ctx, mode, id, key)
	if err != nil {
		c.refuse(errors.Join(c.err, err))
	}
	return id, dataKey
}

// placeAgain writes the part as a new attempt from its chunks, so that the client does not have to resend it. It
// deletes the old chunks even if it fails.
func (c *partCommit) placeAgain(ctx context.Context) error {
	s := c.service
	again, err := s.storeAgain(ctx, c.part)
	s.drop(ctx, c.part)
	if err != nil {
		return err
	}
	if again, err = s.reachQuorum(ctx, again); err != nil {
		return err
	}
	s.cfg.Logger.InfoContext(ctx, "part written again because its placement changed during the upload",
		"upload", again.label.ref.ID, "part", again.Number)
	*c = partCommit{service: s, part: again, placements: c.placements + 1}
	return nil
}

// drop deletes the chunks of an attempt that can never be committed. It skips the chunks that did not become
// durable, because their drives may not respond. If such a chunk exists, it is freed as an orphan.
func (s *Service) drop(ctx context.Context, p stored) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dropTimeout)
	defer cancel()
	for i := range p.Layout.Slots {
		if !p.Layout.IsDurable(i) {
			continue
		}
		drive, err := s.cfg.Holders.Drive(p.place.Drive(i))
		if err == nil {
			err = drive.Delete(ctx, p.Layout.Chunk(i))
		}
		if err != nil && !errors.Is(err, chunkstore.ErrNotFound) {
			s.cfg.Logger.InfoContext(ctx, "cannot delete a chunk of a rejected write; garbage collection will free it", "chunk", p.Layout.Chunk(i), "err", err)
		}
	}
}

// fixedCluster is the default of Config.Redundancy. While the drives and the scheme stay the same, the write quorum that
// the registry enforces is enough.
type fixedCluster struct{}

func (fixedCluster) Outdated(layout.Layout) bool                                   { return false }
func (fixedCluster) Confirm(context.Context, layout.UploadID, metadata.Part) error { return nil }
func (fixedCluster) ReinforceObject(context.Context, metadata.Object)              {}
func (fixedCluster) ReinforceCopy(context.Context, metadata.Object)                {}
