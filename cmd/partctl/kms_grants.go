package main

import (
	"context"

	"github.com/partstore/partstore/node/admin"
)

// warnOfMissingGrants names those who have access to a bucket, but may not use its KMS key. The command has
// succeeded, so a failed check is not an error.
func (e *env) warnOfMissingGrants(ctx context.Context, c *admin.Client, q admin.MissingGrantQuery) {
	missing, _ := admin.ListMissingGrants.Call(ctx, c, q)
	for _, g := range missing.First {
		e.warn([]string{g.Warning()})
	}
}
