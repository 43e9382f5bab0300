package admin

import (
	"fmt"
	"math"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
)

// Rebuild is the progress of a drive that is receiving data, or is about to.
type Rebuild struct {
	Node  NodeRef        `json:"node"`
	Store layout.DriveID `json:"store"`
	Dir   string         `json:"dir,omitempty"` // "" if the node could not be asked

	TotalBytes  int64   `json:"total_bytes"`
	LeftBytes   int64   `json:"left_bytes"`   // including the slots that have not started to move
	SecondsLeft float64 `json:"seconds_left"` // until all drives are done; 0 if unknown

	// Restores is true if the data restores lost redundancy, and false if it only moves from working drives.
	Restores bool `json:"restores_redundancy"`
	// Paused is true after "partctl repair pause".
	Paused bool `json:"paused"`
	// Stalled is true if the drive cannot take the data, the other drives cannot supply it, or AwaitsMaintenance is true.
	Stalled bool `json:"stalled"`
	// AwaitsMaintenance is true if the move is stalled only until the maintenance of the drive's node ends.
	AwaitsMaintenance bool `json:"awaits_maintenance,omitempty"`
}

// Progress returns a text such as "40 %, 1.2 TiB and 3 hours left".
func (r Rebuild) Progress() string {
	w := Work{Done: r.TotalBytes - r.LeftBytes, Left: r.LeftBytes, Paused: r.Paused, Stalled: r.Stalled}
	if r.SecondsLeft > 0 {
		w.SecondsLeft = &r.SecondsLeft
	}
	return w.Progress()
}

// Progress returns a text such as "40 %, 1.2 TiB and 3 hours left".
func (w Work) Progress() string {
	left := units.FormatBytes(w.Left)
	if w.Unit == "chunks" {
		left = words.Count(int(w.Left), "chunk")
	}
	text := fmt.Sprintf("%d %%, %s", 100*w.Done/max(w.Done+w.Left, 1), left)
	switch {
	case w.Paused:
		return text + " left, paused"
	case w.Waiting > 0 && w.Waiting == w.Left:
		return left + " left, waiting for a drive that can take it"
	case w.Waiting > 0:
		return text + " left, of which no drive can take " + units.FormatBytes(w.Waiting)
	case w.Stalled:
		return text + " left, stalled"
	case w.Left == 0:
		return "finishing"
	case w.SecondsLeft == nil:
		return text + " left"
	case *w.SecondsLeft < 2*60:
		return text + " and " + words.Count(int(math.Ceil(*w.SecondsLeft)), "second") + " left"
	}
	return text + " and " + units.Roughly(*w.SecondsLeft) + " left"
}
