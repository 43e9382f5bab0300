package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// ScrubService scrubs stores.
type ScrubService interface {
	// RunScrub has the node of a store begin to read it in full now; one that does so
	// goes on. A store that is not known is an error wrapping ErrNotFound, and one
	// whose node cannot be asked ErrUnavailable.
	RunScrub(ctx context.Context, store layout.StoreID) error
}

// Scrub is how far a node has come in reading a whole store, or all of its stores.
// Times are those of the node's clock.
type Scrub struct {
	Began    time.Time `json:"began"`    // of the pass under way
	Read     int       `json:"read"`     // chunks, by that pass
	Total    int       `json:"total"`    // chunks there were when it began or went on
	Hurried  bool      `json:"hurried"`  // it was asked for, and does not take the period
	Verified time.Time `json:"verified"` // begin of the last complete pass; zero: none yet
	Damaged  int       `json:"damaged"`  // chunks found damaged, by all passes
	// PeriodSeconds is the time between the starts of two passes; for a node, the longest of its drives.
	PeriodSeconds float64 `json:"period_seconds,omitempty"`
}

var runScrub = changes[layout.StoreID, None]("POST /v1/scrub/run", noEvent, "scrub", "store").parameter("store,required")

// RunScrub has the node of a store begin to read it in full now.
func (c *Client) RunScrub(ctx context.Context, store layout.StoreID) error {
	return runScrub.do(ctx, c, store)
}
