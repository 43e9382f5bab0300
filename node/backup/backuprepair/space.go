package backuprepair

import (
	"cmp"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// onlineDrives describes the drives that are online and in.
type onlineDrives struct {
	nodes, drives int
	ids           []layout.DriveID
	anyFull       bool
	spaces        []fileSystem
}

// fileSystem is the space that some drives share.
type fileSystem struct {
	drives         int64
	capacity, free int64 // free is what a repair may use
}

func countOnline(nodes []admin.Node) (online onlineDrives) {
	for _, node := range nodes {
		spaces := map[string]fileSystem{}
		for _, d := range node.Stores {
			if d.State != admin.StoreUp || d.Duty != "in" {
				continue
			}
			online.drives++
			online.ids = append(online.ids, d.ID)
			online.anyFull = online.anyFull || d.Full
			name := cmp.Or(d.Volume.Space, d.ID.String())
			free := max(d.FreeBytes, 0) + layout.RepairShare(layout.FixedReserve(d.CapacityBytes))
			spaces[name] = fileSystem{drives: spaces[name].drives + 1, capacity: d.CapacityBytes, free: free}
		}
		for _, space := range spaces {
			online.spaces = append(online.spaces, space)
		}
		if len(spaces) > 0 {
			online.nodes++
		}
	}
	return online
}

func (o onlineDrives) freeBytes() (total int64) {
	for _, s := range o.spaces {
		total += s.free
	}
	return total
}

// fitWithoutFreeing reports whether chunks of `total` bytes can fit if each drive takes at most perDrive of them.
func (o onlineDrives) fitWithoutFreeing(total, perDrive int64) bool {
	for _, s := range o.spaces {
		total -= min(s.free/s.drives, perDrive) * s.drives
	}
	return total <= 0
}

// window returns how many bytes of parts can be stored before their remnants must be freed. It relies on the reserves,
// which uploads cannot take, or on a small share of the free space.
func (o onlineDrives) window() (bytes int64) {
	for _, s := range o.spaces {
		reserves := layout.HealReserve(s.capacity) + layout.RepairShare(layout.FixedReserve(s.capacity))
		own := max(min(reserves, s.free)/2, s.free/8)
		bytes = min(cmp.Or(bytes, own), own)
	}
	return bytes
}
