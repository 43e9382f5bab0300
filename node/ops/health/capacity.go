package health

import (
	"cmp"
	"fmt"
	"math"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
)

func rebuildLimit(u *admin.Usable, what string, bytes int64) string {
	if bytes == 0 {
		return "a lost " + what + " only after it is replaced"
	}
	return fmt.Sprintf("a lost %s up to %.0f%% full", what, math.Floor(100*float64(bytes)/float64(u.CapacityBytes)))
}

// CanRebuild says which further loss the cluster could rebuild now. It returns "" if it would not survive the loss
// of a drive, or if that is not known.
func CanRebuild(s *admin.Status) string {
	u, t := s.Usable, s.Tolerance
	if u == nil || u.Rebuildable == nil || u.CapacityBytes == 0 || t == nil || t.Drives <= 0 {
		return ""
	}
	if s.Leader == nil || s.Stores.Down+s.Stores.Fenced > 0 { // the limits assume that all drives can take data
		return ""
	}
	limit := func(what string, bytes int64) string {
		if u.CapacityBytes-u.FreeBytes > bytes {
			bytes = 0
		}
		return rebuildLimit(u, what, bytes)
	}
	return limit("drive", u.Rebuildable.DriveBytes) + when(t.Nodes > 0, ", "+limit("node", u.Rebuildable.NodeBytes))
}

func capacityLimit(s *admin.Status) string {
	if s.Usable == nil || s.Usable.Limit == nil || s.Stores.Down > 0 { // an outage distorts the forecast
		return ""
	}
	l := s.Usable.Limit
	return fmt.Sprintf("drive %s on %s (%s) fills first, so scheme %s cannot use %s of the other drives; usable capacity is %s",
		cmp.Or(l.Store.Dir, l.Store.ID.String()), l.Store.Node.Name, units.FormatBytes(l.StoreBytes), s.Scheme,
		units.FormatBytes(l.StrandedBytes), units.FormatBytes(s.Usable.CapacityBytes))
}
