package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// discardTimeout is long because the drive first repeats its failed reads.
const discardTimeout = 5 * time.Minute

// DiscardUnreadEndpoint serves admin.DiscardUnread.
func (o *Operator) DiscardUnreadEndpoint() admin.Binding {
	return admin.DiscardUnread.Handle(o.discardUnread)
}

func (o *Operator) discardUnread(ctx context.Context, req admin.UnreadDiscard) (none admin.None, _ error) {
	t, err := o.open.Registry.Topology(ctx)
	if err != nil {
		return none, err
	}
	drive, known := t.Store(req.Store)
	if !known {
		return none, fmt.Errorf("%w: drive %s", admin.ErrNotFound, req.Store)
	}
	if !req.AllowDataLoss {
		return none, fmt.Errorf("%w: the unreadable files may hold the only copy of some data", admin.ErrMargin)
	}
	discard := calls.Question[admin.UnreadDiscard, string]{
		Service: calls.DiscardUnread, Local: o.open.Background.HandleDiscardUnread, Timeout: discardTimeout,
	}
	switch refusal, err := discard.AskOne(ctx, o.cfg.Calls, drive.Node, req); {
	case err != nil:
		return none, fmt.Errorf("%w: drive %s: %w", admin.ErrUnavailable, req.Store, err)
	case refusal != "":
		return none, fmt.Errorf("%w: drive %s: %s", admin.ErrRefused, req.Store, refusal)
	}
	return none, nil
}
