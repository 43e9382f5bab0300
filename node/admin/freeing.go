package admin

import (
	"fmt"
	"math"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
)

// Freeing is the space that deleted data still takes on the drives. It is zero if there is none.
type Freeing struct {
	Bytes int64 `json:"bytes"` // including parity; an estimate if many objects were deleted
	// FirstSeconds and LastSeconds say when the oldest and the newest of the data will be freed.
	FirstSeconds float64 `json:"first_seconds"`
	LastSeconds  float64 `json:"last_seconds"`
	// Enough is false if the space is too little for full drives to accept uploads again.
	Enough bool `json:"enough"`
	// Hold says why nothing is freed for now, and what ends that.
	Hold string `json:"hold,omitempty"`
}

// String returns a text such as "about 1.2 GiB of deleted data will be freed within 10 minutes unless it is being
// downloaded (size includes parity)".
func (f Freeing) String() string {
	what := fmt.Sprintf("about %s of deleted data", units.FormatBytes(f.Bytes))
	if f.Hold != "" {
		return what + " (size includes parity) is on hold: " + f.Hold
	}
	within := words.Count(int(math.Ceil(f.LastSeconds)), "second")
	switch {
	case f.LastSeconds > 3*3600:
		within = words.Count(int(math.Ceil(f.LastSeconds/3600)), "hour")
	case f.LastSeconds > 2*60:
		within = words.Count(int(math.Ceil(f.LastSeconds/60)), "minute")
	}
	return what + " will be freed within " + within + " unless it is being downloaded (size includes parity)"
}
