package admin

import (
	"cmp"
	"fmt"

	"github.com/partstore/partstore/internal/layout"
)

// Usable estimates how many bytes of objects fit under the current scheme. It accounts for
// redundancy and for drives of unequal size.
type Usable struct {
	CapacityBytes int64 `json:"capacity_bytes"` // if the drives that are in were empty
	FreeBytes     int64 `json:"free_bytes"`     // now, on the drives that are up and in
	// RawFreeBytes is how much of the drives' free space those objects would take.
	RawFreeBytes int64 `json:"raw_free_bytes"`
	// Limit is set if a small drive keeps a large share of the others from being used.
	Limit *CapacityLimit `json:"limit,omitempty"`
}

// CapacityLimit names the drive that fills first.
type CapacityLimit struct {
	Store      StoreRef `json:"store"`
	StoreBytes int64    `json:"store_bytes"`
	// StrandedBytes of the other drives cannot be used with the full scheme.
	StrandedBytes int64 `json:"stranded_bytes"`
}

// strandedShare is the share of all space, 20%, from which on stranded space is a finding.
const strandedShare = 5

// EstimateUsable sets s.Usable from the drives of the nodes, s.Scheme and s.Groups.
func (s *Status) EstimateUsable(nodes []Node) {
	switch {
	case s.Scheme.Data == 0: // the cluster is still forming
	case s.Groups.Empty > 0 && s.Stores.Up == 1: // the second slot of each group has no drive yet
		s.Usable = usable(layout.SingleCopy, nodes)
	default:
		s.Usable = usable(s.Scheme, nodes)
	}
}

func usable(scheme layout.Scheme, nodes []Node) *Usable {
	var in, up []layout.Candidate
	var total int64
	limits := map[layout.StoreID]CapacityLimit{}
	for _, n := range nodes {
		if scheme == layout.SingleCopy && n.Needed() == 0 { // 1+0 uses the drives of one node
			continue
		}
		for _, s := range n.Stores {
			if s.Duty != "in" || scheme == layout.SingleCopy && s.State == StoreDown && s.Slots == 0 {
				continue
			}
			c := layout.Candidate{Store: s.ID, Node: n.ID, CapacityBytes: s.CapacityBytes, FreeBytes: s.FreeBytes}
			if s.Full {
				c.FreeBytes = 0
			}
			if in = append(in, c); s.State == StoreUp {
				up = append(up, c)
			}
			total += s.CapacityBytes
			limits[s.ID] = CapacityLimit{Store: StoreRef{ID: s.ID, Node: n.Ref(), Dir: s.Dir}, StoreBytes: s.CapacityBytes}
		}
	}
	empty := scheme.Usable(in, func(c layout.Candidate) int64 { return c.CapacityBytes })
	now := scheme.Usable(up, func(c layout.Candidate) int64 { return c.FreeBytes })
	u := &Usable{CapacityBytes: empty.Payload, FreeBytes: now.Payload, RawFreeBytes: now.Raw}
	if limit, found := limits[empty.Smallest]; found && len(in) >= scheme.Total() && empty.Stranded > total/strandedShare {
		limit.StrandedBytes = empty.Stranded
		u.Limit = &limit
	}
	return u
}

func (s *Status) capacityLimit() string {
	if s.Usable == nil || s.Usable.Limit == nil {
		return ""
	}
	l := s.Usable.Limit
	return fmt.Sprintf("drive %s on %s (%s) fills first, so scheme %s cannot use %s of the other drives; usable capacity is %s",
		cmp.Or(l.Store.Dir, l.Store.ID.String()), l.Store.Node.Name, byteSize(l.StoreBytes), s.Scheme, byteSize(l.StrandedBytes), byteSize(s.Usable.CapacityBytes))
}

func byteSize(n int64) string {
	size, unit := float64(n)/(1<<10), 0
	for ; size >= 1024 && unit < len("KMGTP")-1; unit++ {
		size /= 1024
	}
	return fmt.Sprintf("%.1f %ciB", size, "KMGTP"[unit])
}
