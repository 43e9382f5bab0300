package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata"
)

// MaxGarbagePause limits one pause of garbage collection.
const MaxGarbagePause = 30 * 24 * time.Hour

// The routes that hold and release chunks.
var (
	ReleaseRegistry = changes[None, None]("POST /v1/registry/release", metadata.EventSettings, "release the hold after a restore")
	PauseGarbage    = changes[time.Duration, None]("POST /v1/gc/pause", metadata.EventSettings, "pause garbage collection", "for").parameter("for,required")
)

// ReleaseRegistry ends the hold that follows a restore or recovery of the registry.
func (c *Client) ReleaseRegistry(ctx context.Context) error {
	return ReleaseRegistry.do(ctx, c, None{})
}

// PauseGarbage stops freeing chunks for the given time; 0 ends the pause.
func (c *Client) PauseGarbage(ctx context.Context, d time.Duration) error {
	return PauseGarbage.do(ctx, c, d)
}
