package lost

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// Readable reads a whole part, and reports whether that succeeded.
func (p *Parts) Readable(ctx context.Context, part metadata.OwnedPart) bool {
	return p.probe(ctx, part) == readable
}
