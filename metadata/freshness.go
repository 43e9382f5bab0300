package metadata

import "context"

// IsRecent reports whether this node's copy of the registry is known to be at most PermissionsAge out of date.
func (r *Raft) IsRecent() bool { return replica{r}.Recent() }

type failureKey struct{}

// WithFailure returns a context in which commands and linearizable reads fail with err at once. Unlike a cancellation,
// it guarantees that no command is submitted, and it outlasts context.WithoutCancel.
func WithFailure(ctx context.Context, err error) context.Context {
	return context.WithValue(ctx, failureKey{}, err)
}

func failureOf(ctx context.Context) error {
	err, _ := ctx.Value(failureKey{}).(error)
	return err
}
