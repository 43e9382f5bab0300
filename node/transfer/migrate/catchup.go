package migrate

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// takes reports whether the catch-up indexes a version with this verdict.
func (c *comparer) takes(v metadata.Verdict) bool {
	return c.CatchUp && (v == metadata.VerdictMissing || v == metadata.VerdictNewer) ||
		c.Delete && v == metadata.VerdictOlder || c.Undelete && v == metadata.VerdictUnknown
}

// catchUp indexes versions of a key in their places among the others, and returns the IDs of those
// that the bucket now has.
func (c *comparer) catchUp(ctx context.Context, k source.KeyVersions, verdicts []metadata.Verdict) (has map[metadata.VersionID]bool, err error) {
	history := k.Versions
	if !k.Complete {
		if history, err = c.from.History(ctx, history[0].Key); err != nil {
			return nil, err
		}
		if verdicts, err = c.classify(ctx, history); err != nil {
			return nil, err
		}
	}
	has = map[metadata.VersionID]bool{}
	var above metadata.VersionID
	for i, v := range history {
		present := verdicts[i] == metadata.VerdictSame
		if c.takes(verdicts[i]) {
			if present, err = c.resolved(c.Registry.ImportVersion(ctx, c.row, v, verdicts[i], above)); err != nil {
				return nil, err
			}
		}
		if present {
			above, has[v.Version()] = v.Version(), true
		}
	}
	return has, nil
}

func (c *comparer) remove(ctx context.Context, v metadata.SourceVersion) (bool, error) {
	removed, err := c.resolved(c.Registry.RemoveImport(ctx, c.row, v))
	if removed {
		c.Logger.WarnContext(ctx, "removed a version that the source has deleted", "bucket", c.row.Bucket, "key", v.Key, "version", v.Version())
	}
	return removed, err
}

// resolved counts a change that has succeeded. One that a client's change or a lock has prevented
// is no error: the difference stays.
func (c *comparer) resolved(err error) (bool, error) {
	switch {
	case errors.Is(err, metadata.ErrObjectChanged), errors.Is(err, metadata.ErrObjectLocked), errors.Is(err, metadata.ErrRegistryHold):
		return false, nil
	case err != nil:
		return false, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.result.Resolved++
	return true, nil
}
