package peer

import "github.com/partstore/partstore/node/object/erasure"

// Package erasure silently skips the confirmation for a writer without a Confirm method, so check at compile time
// that remoteWriter has one.
var _ erasure.Confirmer = (*remoteWriter)(nil)
