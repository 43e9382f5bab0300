package background

import (
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/storage/drives"
)

// Shortfalls tells the healers of this node's drives about parts that are committed without a chunk, or with a
// smaller scheme. Every node applies every part record, so the part's coordinator need not report anything. A drive
// that has no workers yet is left out, because a healer begins with a pass over the registry's index.
type Shortfalls struct{ Drives *drives.Set }

// Notice implements metadata.Config.Shortfall.
func (s Shortfalls) Notice(x metadata.Shortfall) {
	if d, ours := s.Drives.Get(x.Holder); ours && d.Workers() != nil {
		d.Workers().Healer.Notice(x)
	}
}

// Missed implements metadata.Config.SnapshotInstalled.
func (s Shortfalls) Missed() {
	for _, d := range s.Drives.List() {
		if workers := d.Workers(); workers != nil {
			workers.Healer.RequestPass()
		}
	}
}
