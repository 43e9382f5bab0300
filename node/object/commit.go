package object

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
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

// record commits a stored part by calling the function `propose`, which sends a command to the registry.
//
// A part record locates each chunk by its slot in a placement group. The registry refuses the part with
// metadata.ErrSlotsMoved if too many slots were reassigned to other drives during the write. This method then
// writes the part again from its existing chunks, so the client does not have to resend it, and calls propose
// again.
//
// Before each rewrite, this method calls the function `renew` with the label, the metadata that is stored with
// each chunk. A caller that needs a new upload ID for the next command sets that ID in the label.
func (s *Service) record(ctx context.Context, p stored, propose func(metadata.Part) error, renew func(*label) error) error {
	for try := 1; ; try++ {
		if err := checkCommit(ctx); err != nil {
			// The request failed its last checks, such as the repeated authorization. Deleting the chunks is safe,
			// because this attempt was never proposed.
			s.drop(ctx, p)
			return err
		}
		err := propose(p.Part)
		if !errors.Is(err, metadata.ErrSlotsMoved) || try == maxPlacements {
			s.dropRefused(ctx, p, err)
			return err
		}
		again := p
		renewErr := renew(&again.label)
		if renewErr == nil {
			again, renewErr = s.storeAgain(ctx, again)
		}
		s.dropRefused(ctx, p, err)
		if renewErr == nil {
			again, renewErr = s.reachQuorum(ctx, again)
		}
		if renewErr != nil {
			return errors.Join(err, renewErr)
		}
		s.cfg.Logger.InfoContext(ctx, "part written again because its placement changed during the upload", "upload", p.label.ref.ID, "part", p.label.number)
		p = again
	}
}

// sameOwner can be passed to Service.record as `renew`. It leaves the label, and so the upload ID, unchanged.
func sameOwner(*label) error { return nil }

// dropRefused deletes the chunks of p if err is a final refusal by the registry.
//
// A command can be sent more than once, so a duplicate may still be in flight after the registry has refused the
// command. A refusal is final if the registry is certain to refuse such a duplicate too. That is certain if the
// upload has ended, because upload IDs are never reused. It is also certain if the registry stores the refusal and
// returns it for every duplicate. Examples of stored refusals are an append at an outdated position, reassigned
// slots and a failed precondition.
//
// After any other error, such as a timeout, the record may exist or may still be committed, so the chunks must
// stay. This is safety rule 4 in docs/design/architecture.md: an unreferenced chunk is deleted only when the
// registry can no longer accept a record for it.
func (s *Service) dropRefused(ctx context.Context, p stored, err error) {
	final := func(refusal error) bool { return errors.Is(err, refusal) }
	if slices.ContainsFunc([]error{
		metadata.ErrUploadNotFound, metadata.ErrPosition, metadata.ErrNotAppendable, metadata.ErrPrecondition, metadata.ErrObjectNotFound,
		metadata.ErrSlotsMoved, metadata.ErrQuotaExceeded, metadata.ErrStubGone, metadata.ErrBucketIndexing,
		metadata.ErrKMSKeyNotFound, metadata.ErrKMSKeyDisabled, metadata.ErrPartChanged,
		// The following errors are final too. Of the commands that commit a part, only PutObject and AppendObject
		// fail with them, and the registry stores every refusal of those two commands.
		metadata.ErrLockNotEnabled, metadata.ErrRetentionPast, metadata.ErrVersioned, metadata.ErrBucketRestoring, metadata.ErrFeedFull,
		metadata.ErrReplicaBucket, metadata.ErrNotReplica, metadata.ErrOtherSource, metadata.ErrReplicaDiverged, metadata.ErrHistoryDiverged,
	}, final) {
		s.drop(ctx, p)
	}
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
		store, err := s.cfg.Holders.Store(p.place.Store(i))
		if err == nil {
			err = store.Delete(ctx, p.Layout.Chunk(i))
		}
		if err != nil && !errors.Is(err, chunkstore.ErrNotFound) {
			s.cfg.Logger.InfoContext(ctx, "cannot delete a chunk of a rejected write; garbage collection will free it", "chunk", p.Layout.Chunk(i), "err", err)
		}
	}
}
