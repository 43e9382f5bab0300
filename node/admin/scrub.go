package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Scrub is the scrub progress of one drive, or of all drives of a node. Times are from the node's clock.
type Scrub struct {
	Began    time.Time `json:"began"`    // of the pass under way
	Read     int       `json:"read"`     // chunks, by that pass
	Total    int       `json:"total"`    // the number of chunks when the pass began or resumed
	Hurried  bool      `json:"hurried"`  // the pass was requested, and is not spread over the period
	Verified time.Time `json:"verified"` // begin of the last complete pass; zero: none yet
	Damaged  int       `json:"damaged"`  // chunks found damaged, by all passes
	// PeriodSeconds is the time between the starts of two passes; for a node, the longest of its drives.
	PeriodSeconds float64 `json:"period_seconds,omitempty"`
}

// RunScrub starts the scrub of a drive.
var RunScrub = changes[layout.DriveID, None]("POST /v1/scrub/run", NoEvent, "scrub", "store").parameter("store,required")

// RunScrub starts a scrub of a drive now.
func (c *Client) RunScrub(ctx context.Context, store layout.DriveID) error {
	return RunScrub.do(ctx, c, store)
}
