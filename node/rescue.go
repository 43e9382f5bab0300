package node

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// rescuePatience bounds how long an upload waits for the leader to reassign a slot.
const rescuePatience = 8 * time.Second

// awaitPlacement is called before an upload is refused. It tries the avoided stores again. If
// no group accepts parts although enough drives are healthy, it waits for the leader to
// reassign a slot to them, so that the client sees a delay instead of an error.
func (n *Node) awaitPlacement(ctx context.Context) {
	n.recheckStores(ctx)
	ctx, cancel := context.WithTimeout(ctx, rescuePatience)
	defer cancel()
	for ctx.Err() == nil {
		t, version := n.registry.LocalTopology()
		if !rescuable(t, n.currentView()) {
			return
		}
		select {
		case <-ctx.Done():
		case <-n.registry.TopologyChanged(version):
		case <-time.After(viewInterval / 4):
		}
	}
}

// rescuable reports whether uploads are refused only because the healthy drives share no group.
func rescuable(t metadata.Topology, view *layout.View) bool {
	if _, err := layout.Place(view, layout.AttemptID{}, -1); err == nil || errors.Is(err, layout.ErrNoRoom) {
		return false
	}
	healthy := 0
	for _, s := range candidates(t) {
		if view.Writable(s.Store) {
			healthy++
		}
	}
	return t.Scheme().Parity > 0 && healthy >= t.Scheme().FewestStores()
}
