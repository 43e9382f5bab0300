package admin

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Amount is a number of chunks and the payload bytes in them.
type Amount struct {
	Chunks int   `json:"chunks"`
	Bytes  int64 `json:"bytes"`
}

// GarbageStatus is what waits to be freed, by the answering node's copy of the
// registry.
type GarbageStatus struct {
	GraceSeconds  float64        `json:"grace_seconds"` // how long everything waits
	Entries       int            `json:"entries"`       // of the queue: whole uploads, and single parts
	Parts         int            `json:"parts"`
	Waiting       Amount         `json:"waiting"`
	Due           Amount         `json:"due"`            // of those, past the grace period
	OldestSeconds float64        `json:"oldest_seconds"` // how long the first entry has waited
	Stores        []GarbageShare `json:"stores"`         // by node

	Freeing Freeing `json:"freeing,omitzero"`
}

// GarbageShare is one store's share.
type GarbageShare struct {
	Store   layout.DriveID `json:"store"`
	Node    NodeRef        `json:"node"`
	Waiting Amount         `json:"waiting"`
	Freed   *Amount        `json:"freed"` // since the node started; null if it could not be asked

	// UncompactedBytes is at most how much space deleted and unfinished chunks still take on a file system
	// such as Btrfs, which gets it back by compaction. Freed includes the deleted ones.
	UncompactedBytes int64 `json:"uncompacted_bytes,omitempty"`
}

// GarbageSwept is what a sweep did.
type GarbageSwept struct {
	Freed   Amount `json:"freed"`   // deleted, or found gone
	Parts   int    `json:"parts"`   // taken off the queue
	Waiting int    `json:"waiting"` // due parts that still have a chunk on an unreachable drive
	Refused int    `json:"refused"` // entries that a record still references; this must not happen
	// InUse counts the deleted objects whose grace period has passed, but which are still being downloaded or copied.
	InUse int `json:"in_use,omitempty"`
	// Unfinished says that the sweep reached its time limit. The leader continues it.
	Unfinished bool `json:"unfinished"`
}

// The routes of garbage collection.
var (
	ShowGarbage  = shows[None, GarbageStatus]("GET /v1/gc")
	SweepGarbage = changes[None, GarbageSwept]("POST /v1/gc/run", NoEvent, "collect garbage")

	// SkipGrace has the leader free all data that has been deleted so far, without waiting for gc_grace. It fails with
	// ErrRefused during a hold.
	SkipGrace = changes[None, GarbageSwept]("POST /v1/gc/skip-grace", metadata.EventSettings, "free deleted data before its grace period ends")
)

// Garbage asks what waits to be freed.
func (c *Client) Garbage(ctx context.Context) (GarbageStatus, error) {
	return ShowGarbage.Call(ctx, c, None{})
}

// SweepGarbage has the leader free now what is due.
func (c *Client) SweepGarbage(ctx context.Context) (GarbageSwept, error) {
	return SweepGarbage.Call(ctx, c, None{})
}
