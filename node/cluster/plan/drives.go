package plan

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Candidates returns the drives that may be assigned to placement groups. These are the drives in state "in", as
// opposed to draining, out or dead.
func Candidates(t metadata.Topology) (drives []layout.Candidate) {
	for _, s := range t.Stores {
		if t.DriveState(s.ID).State == metadata.DriveIn {
			drives = append(drives, layout.Candidate{Drive: s.ID, Node: s.Node, Zone: s.Zone, CapacityBytes: s.CapacityBytes})
		}
	}
	return drives
}

// DescribeDrive returns the admin API's description of the drive s, built from the registry's topology t and from
// the given slot counts and state. FreeBytes is -1 (unknown), because the registry does not record free space.
func DescribeDrive(t metadata.Topology, s metadata.Drive, slots SlotCount, state admin.StoreState) admin.Store {
	current := t.DriveState(s.ID)
	return admin.Store{
		ID: s.ID, State: state, CapacityBytes: s.CapacityBytes, FreeBytes: -1,
		Duty: current.State.String(), Reason: current.Reason, Version: current.Version, Retiring: current.AwaitsRetirement(),
		Slots: slots.Held, Arriving: slots.Arriving, Leaving: slots.Leaving,
	}
}

// CountSlotFootprints returns the disk space, including the overhead per chunk, that the chunks of each slot
// currently use. A slot is one drive's position in a placement group.
func CountSlotFootprints(ctx context.Context, count PartCounter, t metadata.Topology) (layout.SlotBytes, error) {
	tallies, err := count(ctx)
	return layout.Footprints(t.Groups, tallies), err
}
