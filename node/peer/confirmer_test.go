package peer

import "github.com/partstore/partstore/node/erasure"

// The engine skips the confirmation for a writer that lacks the method.
var _ erasure.Confirmer = (*remoteWriter)(nil)
