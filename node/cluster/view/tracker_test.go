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
	const offline = gossip.DriveStatus(0)
	for _, tc := range []struct {
		announced gossip.DriveStatus
		err       error
		want      gossip.DriveStatus
	}{
		{gossip.DriveWritable, nil, gossip.DriveWritable},
		{gossip.DriveFull, nil, gossip.DriveFull},
		{gossip.DriveWritable, fmt.Errorf("write: %w", chunkstore.ErrFull), gossip.DriveFull},
		{gossip.DriveWritable, fmt.Errorf("write: %w", chunkstore.ErrFenced), gossip.DriveFenced},
		{gossip.DriveWritable, chunkstore.ErrUnavailable, offline},
		{gossip.DriveFull, errors.New("slow"), offline},
		{offline, nil, offline},
		{offline, chunkstore.ErrFull, offline},
	} {
		if got := observedState(tc.announced, tc.err); got != tc.want {
			t.Errorf("announced %s, %v: %s, want %s", tc.announced, tc.err, got, tc.want)
		}
	}
}
