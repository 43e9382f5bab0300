package verify

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// findHidden keeps the result from being equal while a MinIO server counts objects that it does not list. The count is
// for the whole bucket, so it says nothing about a prefix. What a mere copy hides is no loss.
func (c *comparison) findHidden(ctx context.Context) error {
	if c.Request.Prefix != "" || c.Destination || c.replica {
		return nil
	}
	census, err := c.Reader.TakeCensus(ctx, time.Second)
	if errors.Is(err, source.ErrNoCount) || denied(err) {
		return ctx.Err()
	}
	if err != nil || census == nil || !census.Hides() {
		return failed(err)
	}
	detail := fmt.Sprintf("%s; it hides a/b while any version or delete marker of a exists, or has not yet counted a delete", census)
	return c.count(name{}, verdict{kind: admin.FoundNotCompared, detail: detail})
}
