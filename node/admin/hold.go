package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
)

// HoldService keeps nodes from freeing chunks, and lets them continue. Each node records
// that in its own data directory. If some node could not be told, the error names it, and
// the change holds on the others.
type HoldService interface {
	// ReleaseRegistry ends the hold that follows a restore or recovery of the registry.
	ReleaseRegistry(ctx context.Context) error

	// PauseGarbage stops freeing chunks for the given time; 0 ends the pause.
	PauseGarbage(ctx context.Context, d time.Duration) error
}

// MaxGarbagePause limits one pause of garbage collection.
const MaxGarbagePause = 30 * 24 * time.Hour

var (
	releaseRegistry = changes[None, None]("POST /v1/registry/release", metadata.EventSettings, "release the hold after a restore")
	pauseGarbage    = changes[time.Duration, None]("POST /v1/gc/pause", metadata.EventSettings, "pause garbage collection", "for").parameter("for,required")
)

// ReleaseRegistry ends the hold that follows a restore or recovery of the registry.
func (c *Client) ReleaseRegistry(ctx context.Context) error {
	return releaseRegistry.do(ctx, c, None{})
}

// PauseGarbage stops freeing chunks for the given time; 0 ends the pause.
func (c *Client) PauseGarbage(ctx context.Context, d time.Duration) error {
	return pauseGarbage.do(ctx, c, d)
}

func (h *handler) pauseGarbage(ctx context.Context, d time.Duration) error {
	if d < 0 || d > MaxGarbagePause {
		return fmt.Errorf("%w: the pause must be a duration such as 12h, and at most %.0fh", ErrInvalid, MaxGarbagePause.Hours())
	}
	return h.cfg.Holds.PauseGarbage(ctx, d)
}
