package capability

import (
	"context"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// Redundancy decides for an object.Service whether a write is redundant enough to be acknowledged.
type Redundancy interface {
	// Outdated reports whether a part that has not been proposed yet must be placed again.
	Outdated(layout.Layout) bool
	// Confirm returns nil once a part that was just recorded may be acknowledged.
	Confirm(context.Context, layout.UploadID, metadata.Part) error
	// ReinforceObject re-encodes the weak parts of an object that was created from an upload.
	ReinforceObject(context.Context, metadata.Object)
	// ReinforceCopy does the same for an object that shares the parts of another.
	ReinforceCopy(context.Context, metadata.Object)
}
