package operator

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/background"
)

// RunScrub asks the node that has the drive to start a scrub now. A scrub reads all
// chunks of the drive to find corruption.
func (o *Operator) RunScrub(ctx context.Context, id layout.DriveID) error {
	t, err := o.open.Registry.Topology(ctx)
	if err != nil {
		return err
	}
	s, known := t.Store(id)
	if !known {
		return fmt.Errorf("%w: drive %s", admin.ErrNotFound, id)
	}
	if s.Node == o.cfg.Self {
		_, err = o.open.Background.HandleScrub(ctx, o.cfg.Self, background.ScrubRequest{Drive: id})
	} else {
		_, err = calls.Ask[struct{}](ctx, o.cfg.Calls, s.Node, calls.Scrub, background.ScrubRequest{Drive: id})
	}
	if err != nil {
		return fmt.Errorf("%w: drive %s: %w", admin.ErrUnavailable, id, err)
	}
	return nil
}
