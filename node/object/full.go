package object

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object/erasure"
)

// fullDrives has one element for each chunk of a payload that was refused for lack of space, in any attempt.
type fullDrives []layout.DriveID

// explainFull replaces the error of a write with layout.ErrDrivesFull if a retry would not help: too few drives
// remain without the full ones, or more chunks were refused than parity makes up for. Otherwise it returns err, which
// may be nil.
//
// The view alone cannot tell. A failed write frees its chunks, so the drives pass their next trial and look writable,
// although the payload does not fit.
func (s *Service) explainFull(ctx context.Context, size int64, full fullDrives, err error) error {
	if len(full) == 0 || !errors.Is(err, erasure.ErrWriteQuorum) {
		return err
	}
	s.cfg.Recheck(ctx)
	view := *s.cfg.Holders.View()
	view.Drives = maps.Clone(view.Drives)
	for _, id := range full {
		state := view.Drives[id]
		state.Writable, state.Full = false, true
		view.Drives[id] = state
	}
	switch next, refusal := layout.Place(&view, layout.AttemptID{}, size); {
	case errors.Is(refusal, layout.ErrDrivesFull):
		return s.refuseFull(refusal)
	case refusal == nil && len(full) > max(1, int(next.Group.Scheme.Parity)):
		return s.refuseFull(fmt.Errorf("%w: there was no space for %d chunks", layout.ErrDrivesFull, len(full)))
	}
	return err
}

// refuseFull adds Config.FullMessage to an error that wraps layout.ErrDrivesFull.
func (s *Service) refuseFull(err error) error {
	if s.cfg.FullMessage == nil {
		return err
	}
	if message := s.cfg.FullMessage(); message != "" {
		return &Refusal{Kind: err, Message: message}
	}
	return err
}
