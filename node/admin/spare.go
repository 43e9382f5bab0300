package admin

import "time"

// SpareCount counts the groups and parts that can lose Spare more chunks and stay readable.
type SpareCount struct {
	Spare  int   `json:"spare"` // -1: it cannot be read now
	Groups int64 `json:"groups"`
	Parts  int64 `json:"parts"`
}

// Margins describes the redundancy of the cluster. It counts all groups and parts by their number of spare chunks,
// on the drives that the responding node currently considers alive.
type Margins struct {
	// BySpare has every step from -1 to the most parity that a group has.
	BySpare []SpareCount `json:"by_spare"`
	// Counted is when the part records were read; zero: not yet.
	Counted time.Time `json:"counted"`
}
