package metadata

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/memory"
)

// Memory is a registry without Raft or files, for simulations. It runs the same state machine as the type Raft.
type Memory = memory.Registry

// OpenMemory returns an empty registry of a cluster at version v. The caller must close it.
func OpenMemory(ctx context.Context, v Version) (*Memory, error) { return memory.Open(ctx, v) }
