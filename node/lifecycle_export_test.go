package node

import (
	"context"
	"time"

	"github.com/partstore/partstore/node/object"
)

// PassLifecycleAt applies the lifecycle rules as the node would at a later time.
func (n *Node) PassLifecycleAt(ctx context.Context, at time.Time) (object.LifecycleStatus, error) {
	w := &object.Lifecycle{
		Registry: n.registry, Settings: documents{}, Leads: func() bool { return true }, Now: time.Now, Pace: lifecyclePace,
		Awaited: n.lifecycle.Awaited,
		Agree:   func(context.Context) (time.Time, error) { return at, nil },
	}
	err := w.Pass(ctx)
	return w.Status(), err
}
