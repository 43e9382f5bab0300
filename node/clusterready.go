package node

import (
	"context"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// clusterServes reports whether, as this node sees the cluster, every placement group can be read and uploads are
// accepted. Full drives count as writable, because a client that waits for the cluster may be about to free space.
// A restored cluster cannot be read while any part awaits its data.
// It contacts no other node, and leaves the registry's quorum to Ready.
func (n *Node) clusterServes() (reads, writes bool) {
	c := n.core.Load()
	if c == nil {
		return false, false
	}
	view := c.view.Current()
	_, err := layout.Place(view, layout.AttemptID{}, -1)
	hasDrives := err == nil || errors.Is(err, layout.ErrDrivesFull)
	awaiting, err := c.census.Awaiting(context.Background()) // it has its own timeout
	restored := err == nil && awaiting.Parts == 0
	return restored && admin.CountGroups(view).Unreadable == 0, hasDrives && !lacksSecondCopy(c.registry.Status(), view)
}

// lacksSecondCopy reports whether the registry refuses writes because it cannot store them twice. The registry itself
// notices that only after a write has failed.
func lacksSecondCopy(registry metadata.Status, view *layout.View) bool {
	expected := slices.ContainsFunc(registry.Servers, func(s metadata.Server) bool { return s.Backs })
	online := slices.ContainsFunc(registry.Servers, func(s metadata.Server) bool { return s.Backs && view.Nodes[s.Node].Alive })
	return registry.Alone || expected && !online && registry.Mirror == ""
}
