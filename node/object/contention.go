package object

import (
	"context"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

// retryChanged repeats attempt while it fails with metadata.ErrObjectChanged, until the deadline of
// tick.RetryConflicts. Before each repetition it authorizes the request again. attempt must look up its objects, and
// evaluate the permissions and conditions that depend on them.
func retryChanged(ctx context.Context, attempt func() error) error {
	var forgetAttempt func()
	return tick.RetryConflicts(ctx, metadata.ErrObjectChanged, func() error {
		if forgetAttempt != nil {
			forgetAttempt()
			if err := checkCommit(ctx); err != nil {
				return err
			}
		}
		forgetAttempt = markChecks(ctx)
		return attempt()
	})
}

// findAndCommit looks up an object with find, and passes it to commit. It repeats both if the object has changed in
// between.
func findAndCommit(ctx context.Context, find func(context.Context) (metadata.Object, error), commit func(metadata.Object) (metadata.Object, error)) (result metadata.Object, err error) {
	err = retryChanged(ctx, func() error {
		found, err := find(ctx)
		if err == nil {
			result, err = commit(found)
		}
		return err
	})
	return result, err
}

// markChecks returns a function that makes the request's Judge forget the checks made after this call. Otherwise the
// checks of failed attempts would pile up, and use up the request's Effort.
func markChecks(ctx context.Context) (forget func()) {
	j, guarded := ctx.Value(authorizerKey{}).(*Judge)
	if !guarded {
		return func() {}
	}
	effort, grants, passed := j.Effort, j.grants, len(j.log.passed)
	return func() {
		j.Effort, j.grants, j.served = effort, grants, nil
		j.log.passed = j.log.passed[:passed]
	}
}
