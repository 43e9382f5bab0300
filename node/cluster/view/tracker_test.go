package view

import (
	"errors"
	"fmt"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/node/peer/gossip"
)

// TestObservedState checks how a failed write changes the state that a drive has announced. A drive that is full,
// or fenced (read-only after a failed fsync), stays online. Any other error makes it count as offline, and no
// error brings an offline drive online.
func TestObservedState(t *testing.T) {
	const offline = gossip.StoreState(0)
	for _, tc := range []struct {
		announced gossip.StoreState
		err       error
		want      gossip.StoreState
	}{
		{gossip.StoreWritable, nil, gossip.StoreWritable},
		{gossip.StoreFull, nil, gossip.StoreFull},
		{gossip.StoreWritable, fmt.Errorf("write: %w", chunkstore.ErrFull), gossip.StoreFull},
		{gossip.StoreWritable, fmt.Errorf("write: %w", chunkstore.ErrFenced), gossip.StoreFenced},
		{gossip.StoreWritable, chunkstore.ErrUnavailable, offline},
		{gossip.StoreFull, errors.New("slow"), offline},
		{offline, nil, offline},
		{offline, chunkstore.ErrFull, offline},
	} {
		if got := observedState(tc.announced, tc.err); got != tc.want {
			t.Errorf("announced %s, %v: %s, want %s", tc.announced, tc.err, got, tc.want)
		}
	}
}
