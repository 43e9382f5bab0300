package drives

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

func TestOnlyARunningReplacementBorrowsTheReserve(t *testing.T) {
	old, successor := layout.DriveID{1}, layout.DriveID{2}
	for state, want := range map[metadata.DriveStateRecord]bool{metadata.DriveDraining: true, metadata.DriveOut: true, metadata.DriveDead: false} {
		topology := metadata.Topology{DriveStates: []metadata.DriveState{{Drive: old, State: state, Retires: true, Successor: successor}}}
		if got := isReplacing(topology, successor); got != want || isReplacing(topology, old) {
			t.Errorf("with the old drive %s, isReplacing = %t, want %t for the successor only", state, got, want)
		}
	}
}
