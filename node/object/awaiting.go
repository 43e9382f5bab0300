package object

import (
	"context"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// After a backup is restored onto other machines, objects exist before their data does. This file refuses the requests
// that need the data.

// ErrAwaitsData reports a read of a part whose data has yet to be restored. It is no evidence of damage.
var ErrAwaitsData = fmt.Errorf("%w: the data has not been restored yet", erasure.ErrTooFewShards)

var (
	errReadTooEarly = Refuse(ErrAwaitsData,
		"The data of this object has not been restored from the backup yet. Try again after partctl backup repair has finished.")
	errWriteTooEarly = Refuse(layout.ErrTooFewDrives,
		"The cluster is being restored from a backup. It accepts data once partctl backup repair has started.")
)

// checkRestored refuses a range if any of its parts awaits its data, so that the response does not fail halfway.
func (o *Reader) checkRestored(offset, length int64) error {
	groups := o.service.cfg.Holders.View().Groups
	if !layout.RestoredElsewhere(groups) {
		return nil
	}
	for end := offset + length; offset < end && o.info.Stub == metadata.NoStub; {
		run, err := o.runAt(metadata.PartSelection{Offset: offset, Length: end - offset})
		if err != nil {
			return err
		}
		if slices.ContainsFunc(run.Parts, func(p metadata.Part) bool { return layout.AwaitsData(groups, p.Layout) }) {
			return errReadTooEarly
		}
		offset = endOf(run)
	}
	return nil
}

// checkSourceRestored refuses a copy that would share parts that await their data, because the copy could not be read.
func (s *Service) checkSourceRestored(ctx context.Context, source metadata.Object, byID bool) error {
	if s.cfg.Holders == nil || !layout.RestoredElsewhere(s.cfg.Holders.View().Groups) { // a shared copy needs no drives
		return nil
	}
	opened, err := s.openSource(ctx, source, byID)
	if err != nil {
		return err
	}
	return opened.checkRestored(0, source.Size)
}
