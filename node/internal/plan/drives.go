package plan

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Candidates are the stores that groups may be made of.
func Candidates(t metadata.Topology) (stores []layout.Candidate) {
	for _, s := range t.Stores {
		if t.Duty(s.ID).State == metadata.DutyIn {
			stores = append(stores, layout.Candidate{Store: s.ID, Node: s.Node, Zone: s.Zone, CapacityBytes: s.CapacityBytes})
		}
	}
	return stores
}

// DescribeStore says what the registry knows of a store.
func DescribeStore(t metadata.Topology, s metadata.Store, slots SlotCount, state admin.StoreState) admin.Store {
	duty := t.Duty(s.ID)
	return admin.Store{
		ID: s.ID, State: state, CapacityBytes: s.CapacityBytes, FreeBytes: -1,
		Duty: duty.State.String(), Reason: duty.Reason, Version: duty.Version,
		Slots: slots.Held, Arriving: slots.Arriving, Leaving: slots.Leaving,
	}
}

// CountSlotFootprints returns the space that the chunks in each slot take up now.
func CountSlotFootprints(ctx context.Context, count PartCounter, t metadata.Topology) (layout.SlotBytes, error) {
	tallies, err := count(ctx)
	return layout.Footprints(t.Groups, tallies), err
}
