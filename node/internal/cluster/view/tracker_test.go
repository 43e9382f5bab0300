package view

import (
	"errors"
	"fmt"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/node/cluster"
)

// TestObservedState checks how a failed write changes the state that a drive has announced. A drive that is full,
// or fenced (read-only after a failed fsync), stays online. Any other error makes it count as offline, and no
// error brings an offline drive online.
func TestObservedState(t *testing.T) {
	const offline = cluster.StoreState(0)
	for _, tc := range []struct {
		announced cluster.StoreState
		err       error
		want      cluster.StoreState
	}{
		{cluster.StoreWritable, nil, cluster.StoreWritable},
		{cluster.StoreFull, nil, cluster.StoreFull},
		{cluster.StoreWritable, fmt.Errorf("write: %w", chunkstore.ErrFull), cluster.StoreFull},
		{cluster.StoreWritable, fmt.Errorf("write: %w", chunkstore.ErrFenced), cluster.StoreFenced},
		{cluster.StoreWritable, chunkstore.ErrUnavailable, offline},
		{cluster.StoreFull, errors.New("slow"), offline},
		{offline, nil, offline},
		{offline, chunkstore.ErrFull, offline},
	} {
		if got := observedState(tc.announced, tc.err); got != tc.want {
			t.Errorf("announced %s, %v: %s, want %s", tc.announced, tc.err, got, tc.want)
		}
	}
}
