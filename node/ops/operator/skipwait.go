package operator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// skipWaitTimeout allows for a sync on a drive that is busy with a rebuild.
const skipWaitTimeout = 20 * time.Second

// SkipWaitEndpoint serves admin.SkipWait.
func (o *Operator) SkipWaitEndpoint() admin.Binding { return admin.SkipWait.Handle(o.skipWait) }

func (o *Operator) skipWait(ctx context.Context, node layout.NodeID) (result admin.WaitSkipped, _ error) {
	t, err := o.open.Registry.Topology(ctx)
	if err != nil {
		return result, err
	}
	if !slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return m.ID == node }) {
		return result, fmt.Errorf("%w: node %s", admin.ErrNotFound, node)
	}
	skip := calls.Question[struct{}, bool]{Service: calls.SkipWait, Local: o.open.RebuildWait.HandleSkip, Timeout: skipWaitTimeout}
	if result.Skipped, err = skip.AskOne(ctx, o.cfg.Calls, node, struct{}{}); err != nil {
		return result, fmt.Errorf("%w: node %s: %w", admin.ErrUnavailable, o.open.View.Ref(node).Name, err)
	}
	return result, nil
}
