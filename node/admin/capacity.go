package admin

import "github.com/partstore/partstore/internal/layout"

// Usable estimates how many bytes of objects fit in the placement groups, once the slots that are to
// move have arrived.
type Usable struct {
	CapacityBytes int64 `json:"capacity_bytes"` // if the drives that are in were empty
	FreeBytes     int64 `json:"free_bytes"`     // now, on the drives that are up and in
	// RawFreeBytes is how much of the drives' free space those objects would take.
	RawFreeBytes int64 `json:"raw_free_bytes"`
	// Rebuildable is absent in the responses of earlier releases.
	Rebuildable *Rebuildable `json:"rebuildable,omitempty"`
	// Limit is set if a small drive keeps a large share of the others from being used.
	Limit *CapacityLimit `json:"limit,omitempty"`
}

// Rebuildable is how many bytes of objects the cluster may hold, so that the other drives can still
// rebuild all that one drive or one node has. It is 0 if they never can.
type Rebuildable struct {
	DriveBytes int64 `json:"drive_bytes"`
	NodeBytes  int64 `json:"node_bytes"`
}

// CapacityLimit names the drive that fills first.
type CapacityLimit struct {
	Store      StoreRef `json:"store"`
	StoreBytes int64    `json:"store_bytes"`
	// StrandedBytes of the other drives cannot be used with the full scheme.
	StrandedBytes int64 `json:"stranded_bytes"`
}

// strandedShare is the share of all space, 20%, at which stranded space becomes a finding.
const strandedShare = 5

// FleetOf returns the drives of the nodes. Its takers are those that new objects can use, or could if
// they were online.
func FleetOf(nodes []Node, scheme layout.Scheme) *layout.Fleet {
	f := &layout.Fleet{Places: map[layout.DriveID]layout.Candidate{}, Offline: map[layout.DriveID]bool{}}
	for _, n := range nodes {
		for _, s := range n.Stores {
			c := layout.Candidate{Drive: s.ID, Node: n.ID, Zone: n.Zone, CapacityBytes: s.CapacityBytes, Refuses: s.Full || s.State != StoreUp, Space: s.Volume.Space, Disk: s.Volume.Disk}
			if s.State == StoreUp {
				c.FreeBytes = max(s.FreeBytes, 0)
			}
			f.Places[s.ID], f.Offline[s.ID] = c, s.State == StoreDown
			unused := s.State == StoreDown && s.Slots == 0 || scheme == layout.SingleCopy && n.Needed() == 0 // 1+0 uses the drives of one node
			if s.Duty == "in" && !unused {
				f.Takers = append(f.Takers, c)
			}
		}
	}
	return f
}

// UsableOf returns the space of a forecast for the drives of the nodes.
func UsableOf(f layout.Forecast, nodes []Node) *Usable {
	empty, now := f.Capacity(), f.Remaining()
	u := &Usable{CapacityBytes: max(empty.Payload, now.Payload), FreeBytes: now.Payload, RawFreeBytes: now.Raw, Rebuildable: &Rebuildable{}}
	u.Rebuildable.DriveBytes, u.Rebuildable.NodeBytes = f.RebuildLimits(u.CapacityBytes)
	// Without any group that is whole, drives are missing, which other findings report.
	if empty.FullSchemeRaw == 0 || empty.Stranded <= (empty.FullSchemeRaw+empty.Stranded)/strandedShare {
		return u
	}
	for _, n := range nodes {
		for _, s := range n.Stores {
			if s.ID == empty.Smallest {
				u.Limit = &CapacityLimit{Store: StoreRef{ID: s.ID, Node: n.Ref(), Dir: s.Dir}, StoreBytes: s.CapacityBytes, StrandedBytes: empty.Stranded}
			}
		}
	}
	return u
}
