package takeover

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
)

// comparison is one original together with what else is known about its version ID.
type comparison struct {
	*entry
	key         string
	there       miniovolume.Version
	here        *metadata.Object   // nil if the bucket has no version with the ID
	known       bool               // the inventory has this original
	predecessor *entry             // the original that the inventory has under the same ID instead, or nil
	above       metadata.VersionID // the next newer original that the bucket has
	chosen      admin.ConflictSide // set once the operator's choice has been applied to it
}

// merge takes over what only MinIO has changed in a key, and sets it.after.
func (s *survey) merge(ctx context.Context, it *item) error {
	if s.run == nil && it.isUnchanged() && !slices.ContainsFunc(it.before.Entries, isOpen) && it.object.Leftover == "" {
		it.after = record{Key: it.object.Key, Entries: it.before.Entries}
		return nil
	}
	it.after = record{Key: it.object.Key, Leftover: it.object.Leftover, Entries: make([]entry, len(it.versions))}
	known, byID := map[original]entry{}, map[metadata.VersionID]*entry{}
	for i, e := range it.before.Entries {
		known[e.Original], byID[e.Original.ID] = e, &it.before.Entries[i]
	}
	var above metadata.VersionID
	for i, v := range it.versions {
		o := originalOf(v)
		c := comparison{entry: &it.after.Entries[i], key: it.object.Key, there: v, above: above}
		if *c.entry, c.known = known[o]; !c.known {
			*c.entry, c.predecessor = entry{Original: o, Labels: labelsOf(v).digest()}, byID[o.ID]
		}
		c.Presence = inVolume
		if err := s.mergeVersion(ctx, it, &c, i == 0); err != nil {
			return err
		}
		if o.isImportedAs(c.here) && c.here.Imported() {
			above = o.ID
		}
	}
	return s.keepRemoved(ctx, it)
}

// isUnchanged reports whether the volume has what the inventory says.
func (it *item) isUnchanged() bool {
	before := slices.DeleteFunc(slices.Clone(it.before.Entries), func(e entry) bool { return e.Presence != inVolume })
	return slices.EqualFunc(before, it.versions, func(e entry, v miniovolume.Version) bool {
		return e.Original == originalOf(v) && e.Labels == labelsOf(v).digest()
	})
}

// isOpen reports whether a change in the registry could matter to an entry.
func isOpen(e entry) bool { return e.Outcome == pending || e.Presence != inVolume || e.isFinding() }

// lookUp returns a version in the registry, the current one if id is "", or nil.
func (s *survey) lookUp(ctx context.Context, key string, id metadata.VersionID) (*metadata.Object, error) {
	o, err := s.registry.ObjectVersion(ctx, s.bucket, key, id)
	if isAbsent(err) {
		return nil, nil
	}
	return &o, err
}

func isAbsent(err error) bool {
	return object.IsAbsent(err) || errors.Is(err, metadata.ErrBucketNotFound) || errors.Is(err, metadata.ErrInvalidVersionID)
}

func (s *survey) mergeVersion(ctx context.Context, it *item, c *comparison, newest bool) (err error) {
	if c.here, err = s.lookUp(ctx, c.key, c.Original.ID); err != nil {
		return err
	}
	found := c.Original.isImportedAs(c.here)
	if !found {
		if err := s.mergeAbsent(ctx, c, it.concealed); err != nil || !c.Original.isImportedAs(c.here) {
			return err
		}
	}
	c.noteCopy()
	if c.Conflict == orderConflict && !newest {
		c.setConflict(noConflict)
	}
	if newest && !it.concealed {
		if err := s.mergeOrder(ctx, it, c, !found); err != nil {
			return err
		}
	}
	return s.mergeLabels(ctx, c)
}

// noteCopy records that c.here stands for the original. It keeps what a verification has found.
func (c *comparison) noteCopy() {
	switch {
	case c.here.Stub != metadata.NoStub:
		c.setOutcome(pending, "")
	case !c.wasHere(), c.Outcome == settled:
		c.setOutcome(copied, "")
		c.Checked = 0
	}
	if c.Conflict == contentConflict {
		c.setConflict(noConflict)
	}
}

func (c *comparison) settle() {
	c.setOutcome(settled, "")
	c.setConflict(noConflict)
	c.Labels = labelsOf(c.there).digest()
}

// mergeAbsent decides about an original that the bucket lacks, and may import it.
func (s *survey) mergeAbsent(ctx context.Context, c *comparison, unreadableKey bool) error {
	history, err := s.registry.ImportHistory(ctx, s.bucket, c.Original.source(c.key))
	if err != nil {
		return err
	}
	// The one stub of an unreadable key stands for all its versions, so only an overwrite in a bucket without versioning
	// shows that a client wants none of them. That of an unreadable folder stands for other keys too.
	mayBeSettled := !unreadableKey || s.first.Versioning == metadata.Unversioned && c.here != nil && !strings.HasSuffix(c.key, "/")
	overwritten := (c.Outcome == pending || c.Outcome == dropped) && c.here != nil
	switch {
	case c.Outcome != settled && c.Original.hasContentOf(c.here) && !s.isOutdatedImport(c):
		c.noteCopy()
	case c.wasHere(), mayBeSettled && (overwritten || history.Ended && history.ByClient):
		c.settle()
	case c.Outcome == pending, history.Ended && !c.known:
		c.setOutcome(dropped, "")
		c.setConflict(noConflict)
		c.Checked = 0
	case unreadableKey:
		c.Reason = c.there.Unreadable.Err.Error()
	case s.gone:
		c.setConflict(noConflict)
	case c.known:
		return s.applyChoice(ctx, c)
	default:
		return s.mergeNew(ctx, c, history)
	}
	return nil
}

// mergeNew decides about an original that neither the bucket nor the inventory has.
func (s *survey) mergeNew(ctx context.Context, c *comparison, history metadata.ImportHistory) error {
	deletedHere := history.ByClient
	if p := c.predecessor; s.inventoried {
		deletedHere = p != nil && p.Presence != removed && (p.wasHere() || p.Outcome == pending || p.Conflict == contentConflict)
	}
	switch {
	case s.isOutdatedImport(c):
		return s.importVersion(ctx, c)
	case c.here != nil, deletedHere && !c.Original.Marker:
		c.setConflict(contentConflict)
	case s.inventoried, s.copyMissing, s.neverIndexed(c.Original):
		return s.importVersion(ctx, c)
	}
	return nil
}

// isOutdatedImport reports whether c.here came from MinIO, which has since overwritten it with the original.
func (s *survey) isOutdatedImport(c *comparison) bool {
	switch {
	case c.here == nil:
		return false
	case c.here.Stub != metadata.NoStub: // its data is gone
		return true
	case c.there.Unreadable != nil, c.Original.time().Before(c.here.Modified): // the copy may be the better one
		return false
	case c.predecessor != nil:
		return c.predecessor.Original.isImportedAs(c.here)
	}
	return c.here.Imported() || c.here.Modified.Before(s.first.Started)
}

// neverIndexed reports whether the migration shows that no client can have deleted an original. It is used without
// an inventory. A wrong clock can make it bring back a deleted version, but never lose one.
func (s *survey) neverIndexed(o original) bool {
	row := s.first
	if row.Tracked && row.State == metadata.MigrationCopying {
		return true
	}
	return hasMigration(row) && o.time().After(row.Compared) && o.time().After(row.Finished)
}

// applyChoice does what the operator has chosen for an original that the inventory lists as absent.
func (s *survey) applyChoice(ctx context.Context, c *comparison) error {
	switch keep := s.chosenSide(c, contentConflict); {
	case keep == admin.KeepPartstore:
		c.settle()
	case keep == admin.KeepMinIO, s.copyMissing && c.here == nil && c.Conflict == noConflict:
		if _, err := s.digestOriginal(ctx, c.there); err != nil { // it must not replace or hide readable data
			return c.noteRefusal(ctx, err)
		}
		return s.importVersion(ctx, c)
	case c.here != nil:
		c.setConflict(contentConflict)
	}
	return nil
}

// keepRemoved carries over the entries whose originals the volume no longer shows. MinIO's deletes are not repeated,
// but a stub without an original is removed, because it could never be read.
func (s *survey) keepRemoved(ctx context.Context, it *item) error {
	listed := map[metadata.VersionID]original{}
	for _, e := range it.after.Entries {
		listed[e.Original.ID] = e.Original
	}
	if it.object.Leftover != "" { // release 0.5 indexed such a key as unreadable
		if _, err := s.removeStub(ctx, it.object.Key, original{ID: metadata.NullVersion, ETag: miniovolume.UnknownETag}); err != nil {
			return err
		}
	}
	for _, e := range it.before.Entries {
		now, hasID := listed[e.Original.ID]
		switch {
		case now == e.Original, hasID && !it.concealed:
			continue
		case it.concealed:
			e.Presence = max(e.Presence, concealed)
		case s.partlyFreed && e.Presence != removed && len(it.versions) == 0: // its files were freed
			continue
		default:
			hasCopy, err := s.removeStub(ctx, it.object.Key, e.Original)
			if err != nil {
				return err
			}
			if !hasCopy && !e.wasHere() {
				continue
			}
			e = entry{Original: e.Original, Labels: e.Labels, Presence: removed, Outcome: settled}
			if hasCopy {
				e.Outcome = copied
			}
		}
		it.after.Entries = append(it.after.Entries, e)
	}
	return nil
}
