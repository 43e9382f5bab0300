package takeover

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
)

// choice is the operator's decision about some conflicts.
type choice struct {
	admin.ResolveRequest
	applied atomic.Bool // it has matched a conflict
}

// chosenSide returns the side that the operator keeps, if the inventory already listed a conflict of this kind.
func (s *survey) chosenSide(c *comparison, kind conflict) admin.ConflictSide {
	q := s.choice
	if q == nil || c.Conflict != kind || q.Bucket != "" && q.Bucket != s.bucket || q.Key != "" && q.Key != c.key {
		return ""
	}
	q.applied.Store(true)
	c.chosen = q.Keep
	return q.Keep
}

// mergeOrder finds out whether a version that a client wrote hides MinIO's newest one, which the client never saw.
// Imported versions rank below those of clients.
func (s *survey) mergeOrder(ctx context.Context, it *item, c *comparison, importedNow bool) error {
	if c.here.Seq == 0 || c.known && !importedNow && c.Conflict != orderConflict {
		return nil
	}
	current, err := s.lookUp(ctx, c.key, "")
	if err != nil {
		return err
	}
	if current != nil && current.Seq == c.here.Seq {
		return s.mergeHiddenWrite(ctx, it, c)
	}
	if current == nil || c.Original.hasContentOf(current) {
		c.setConflict(noConflict)
		return nil
	}
	// An earlier choice of MinIO's side has left a version here that has the data of MinIO's previous one.
	unchangedHere := !c.known && len(it.before.Entries) > 0 && it.before.Entries[0].Promoted == current.Version()
	keep := s.chosenSide(c, orderConflict)
	switch {
	case keep == admin.KeepPartstore:
		c.setConflict(noConflict)
	case c.chosen == admin.KeepMinIO, unchangedHere:
		c.setConflict(noConflict)
		if c.Promoted, err = s.promote(ctx, *c.here); err != nil {
			c.setConflict(orderConflict)
			c.Reason = err.Error()
		}
	case importedNow, s.inventoried, current.Modified.Before(c.Original.time()):
		c.setConflict(orderConflict)
	}
	return ctx.Err()
}

// mergeHiddenWrite handles the exception: what a client wrote before the bucket had versioning ranks below all imports.
func (s *survey) mergeHiddenWrite(ctx context.Context, it *item, c *comparison) error {
	hidden, err := s.lookUp(ctx, c.key, metadata.NullVersion)
	if err != nil {
		return err
	}
	isMinIOs := slices.ContainsFunc(it.versions, func(v miniovolume.Version) bool { return originalOf(v).isImportedAs(hidden) }) ||
		slices.ContainsFunc(it.before.Entries, func(e entry) bool { return e.Original.isImportedAs(hidden) })
	decided := slices.ContainsFunc(it.before.Entries, func(e entry) bool { return e.Original.ID != metadata.NullVersion }) &&
		!slices.ContainsFunc(it.before.Entries, func(e entry) bool { return e.Conflict == orderConflict })
	if hidden == nil || hidden.Seq != 0 || isMinIOs || decided {
		c.setConflict(noConflict)
		return nil
	}
	switch s.chosenSide(c, orderConflict) {
	case admin.KeepPartstore:
		if _, err := s.promote(ctx, *hidden); err != nil {
			return c.noteRefusal(ctx, err)
		}
		c.setConflict(noConflict)
	case admin.KeepMinIO:
		c.setConflict(noConflict)
	default:
		c.setConflict(orderConflict)
	}
	return nil
}

// promote adds a version that makes the content of a noncurrent one current, and returns its ID.
func (s *survey) promote(ctx context.Context, o metadata.Object) (metadata.VersionID, error) {
	if o.DeleteMarker {
		deleted, err := s.registry.DeleteCurrent(ctx, s.bucket, o.Key, nil)
		return deleted.VersionID, err
	}
	if o.Stub != metadata.NoStub { // so that the new version shares the data, and keeps the ETag
		if err := s.cfg.Manager.Migrator.Fill(ctx, o); err != nil && !errors.Is(err, metadata.ErrStubGone) {
			return "", err
		}
	}
	current, err := s.cfg.Manager.Objects.Copy(kms.WithUser(ctx, metadata.RootUser), object.Copy{
		Bucket: s.bucket, Key: o.Key, SourceByID: true, ShareAnySize: true,
		Source: func(ctx context.Context) (metadata.Object, error) {
			return s.registry.ObjectVersion(ctx, s.bucket, o.Key, o.Version())
		},
	})
	return current.Version(), err
}
