package admin

import (
	"fmt"
	"math"

	"github.com/partstore/partstore/internal/layout"
)

// Rebuild is the progress of a drive that is receiving data, or is about to.
type Rebuild struct {
	Node  NodeRef        `json:"node"`
	Store layout.StoreID `json:"store"`
	Dir   string         `json:"dir,omitempty"` // "" if the node could not be asked

	TotalBytes  int64   `json:"total_bytes"`
	LeftBytes   int64   `json:"left_bytes"`   // including the slots that have not started to move
	SecondsLeft float64 `json:"seconds_left"` // 0 if unknown

	// Restores is true if the data restores lost redundancy, and false if it only moves from working drives.
	Restores bool `json:"restores_redundancy"`
	// Paused is true after "partctl repair pause".
	Paused bool `json:"paused"`
	// Stalled is true if the drive cannot take the data, or the other drives cannot supply it.
	Stalled bool `json:"stalled"`
}

// Progress returns a text such as "40 %, 1.2 TiB and 3 hours left".
func (r Rebuild) Progress() string {
	done := float64(r.TotalBytes-r.LeftBytes) / float64(max(r.TotalBytes, 1))
	text := fmt.Sprintf("%.0f %%, %s", math.Floor(100*done), byteSize(r.LeftBytes))
	switch {
	case r.Paused:
		return text + " left, paused"
	case r.Stalled:
		return text + " left, stalled"
	case r.LeftBytes == 0:
		return "finishing"
	case r.SecondsLeft == 0:
		return text + " left"
	case r.SecondsLeft < 2*60:
		return text + " and " + count(int(math.Ceil(r.SecondsLeft)), "second") + " left"
	}
	return text + " and " + roughly(r.SecondsLeft) + " left"
}
