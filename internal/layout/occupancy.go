package layout

import "math/bits"

// Occupancy describes the parts that take space on the drives.
type Occupancy struct {
	Recorded []Tally // all parts that have a record, which a deleted part keeps until it is freed
	Deleted  []Tally // those of them that are known to be deleted
	// MoreDeleted says that too many parts are deleted to read them all, so Deleted may be incomplete.
	MoreDeleted bool
	// ReplacedBytes is the size of the chunks of parts that were uploaded again or re-encoded, and are not freed yet.
	ReplacedBytes int64
}

// DurableBytes returns the size of all chunks of a tally that are recorded as durable.
func DurableBytes(t Tally) int64 { return t.ChunkBytes * int64(bits.OnesCount32(t.Layout.Durable)) }
