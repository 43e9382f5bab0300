package object

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
)

// This file applies the lifecycle rules of one bucket for the Lifecycle worker. A pass of that worker scans all
// buckets in turns of a few pages each. The rules of a bucket are sorted into groups with disjoint key prefixes
// (ruleGroup), and each prefix is listed separately.

const (
	lifecycleBatch = 256 // maximum number of deletes in one registry command
	lifecycleTurn  = 10  // pages that are scanned in one bucket before the pass switches to the next
)

// errRulesChanged ends the scan of a bucket whose rules were changed or removed during the pass.
var errRulesChanged = errors.New("the lifecycle rules have changed")

// bucketScan applies all lifecycle rules of one bucket during one pass. It lists each key only once, however many
// rules apply to it.
type bucketScan struct {
	*lifecyclePass
	bucket   string
	document []byte

	started    bool
	versioned  bool
	replicated bool        // the bucket is the source of a replication; updated by the method check
	batches    bool        // false below cluster version 7, when objects must be expired one at a time
	replica    bool        // the bucket is a replica, whose rules apply only to the versions that it retains after its source deleted them
	objects    []ruleGroup // rule groups whose objects remain to be scanned; the first is in progress
	uploads    []ruleGroup
	after      string // the last key that was fully scanned in objects[0]; the next turn continues after it

	key     keyScan
	pending []metadata.VersionDelete
}

// keyScan is the state of the scan for one key, whose versions are listed newest first.
type keyScan struct {
	current *metadata.Object // the key's current version; nil between keys
	expired bool             // the current version has expired
	purged  bool             // a rule requires deleting all versions of the key
	older   int              // noncurrent versions seen so far
	kept    int              // how many of those noncurrent versions the scan does not delete
}

// turn scans about lifecycleTurn pages, and reports whether more remain. After the last page, it aborts the
// expired uploads.
func (s *bucketScan) turn(ctx context.Context) (more bool, err error) {
	if !s.started {
		if err := s.start(ctx); err != nil {
			return false, err
		}
	}
	for pages := lifecycleTurn; len(s.objects) > 0 && err == nil; {
		if pages <= 0 {
			return true, nil
		}
		pages, err = s.scanGroup(ctx, pages)
	}
	if endsPass(err) {
		return false, err
	}
	abortErr := s.abortUploads(ctx) // it makes its own checks, so objects that cannot be expired do not keep uploads open
	return false, errors.Join(err, abortErr)
}

func (s *bucketScan) start(ctx context.Context) (err error) {
	s.started = true
	// The rules of all buckets may not fit into memory, so each scan reads its own.
	if s.document, err = s.Registry.Setting(ctx, s.bucket, metadata.SettingLifecycle); err != nil {
		return err
	} else if len(s.document) == 0 {
		return errRulesChanged
	}
	rules, err := s.Settings.Lifecycle(s.document)
	if err != nil {
		return err
	}
	if r := s.Registry; r.Knows(metadata.Version7) {
		b, err := r.BucketPermissions(ctx, s.bucket)
		if err != nil {
			return err
		}
		s.batches, s.versioned = true, b.Versioning != metadata.Unversioned || b.Replica
		s.replica = b.Replica && r.Knows(metadata.Version8)
	}
	s.objects = groupRules(rules, func(r *LifecycleRule) bool { return r.Ready(s.now) && r.needsScan(s.versioned, s.now) })
	s.uploads = groupRules(rules, func(r *LifecycleRule) bool { return r.Ready(s.now) && r.AbortDays > 0 })
	return nil
}

// check returns an error if the scan must not continue. A pass can take hours, and when the bucket's owner removes
// a rule, its deletes must stop promptly.
func (s *bucketScan) check(ctx context.Context) error {
	if err := s.checkLeader(ctx); err != nil || !s.batches {
		return err
	}
	switch b, err := s.Registry.BucketPermissions(ctx, s.bucket); {
	case err != nil:
		return err
	case b.Restoring:
		return metadata.ErrBucketRestoring
	case b.Replica != (s.replica):
		return metadata.ErrReplicaBucket
	case b.Migrating: // the tags of objects that are not migrated yet may be unknown
		return metadata.ErrMigrating
	case !b.HasLifecycle(s.document):
		return errRulesChanged
	default:
		s.replicated = b.Replicated
	}
	return nil
}

// scanGroup scans the keys under the prefix of the rule group s.objects[0], until it has finished or has used up
// its budget of `pages` listing pages. It returns the unused budget. It stops only after the last version of a
// key, even if that exceeds the budget. A later turn therefore never decides about a key from a listing that is
// out of date by then.
func (s *bucketScan) scanGroup(ctx context.Context, pages int) (left int, err error) {
	g := s.objects[0]
	q := metadata.VersionQuery{Prefix: g.prefix, Marker: s.after, Limit: lifecyclePage}
	for ; ; pages-- {
		page, err := s.list(ctx, q)
		if err != nil {
			return 0, err
		}
		for i := range page.Versions {
			switch v := &page.Versions[i]; {
			case !v.Latest:
				s.visitNoncurrent(g, v)
			// the version that ended the previous page is gone, so the listing repeats this key from its current
			// version
			case s.key.current != nil && s.key.current.Key == v.Key:
				s.visitCurrent(g, &v.Object)
			default:
				if s.finishKey(); pages <= 0 {
					return 0, s.flush(ctx)
				}
				s.visitCurrent(g, &v.Object)
			}
		}
		if page.NextKey == "" {
			s.finishKey()
			s.objects, s.after = s.objects[1:], ""
			return pages - 1, s.flush(ctx)
		}
		if err := s.flush(ctx); err != nil {
			return 0, err
		}
		q.Marker, q.VersionMarker = page.NextKey, page.NextVersion
	}
}

func (s *bucketScan) list(ctx context.Context, q metadata.VersionQuery) (metadata.VersionPage, error) {
	if err := s.check(ctx); err != nil {
		return metadata.VersionPage{}, err
	}
	if s.batches {
		return s.Registry.ObjectVersions(ctx, s.bucket, q)
	}
	objects, err := s.Registry.Objects(ctx, s.bucket, q.ListQuery)
	page := metadata.VersionPage{NextKey: objects.Next}
	for _, o := range objects.Objects {
		page.Versions = append(page.Versions, metadata.ListedVersion{Object: o, Latest: true})
	}
	return page, err
}

func (s *bucketScan) visitCurrent(g ruleGroup, o *metadata.Object) {
	s.key = keyScan{current: o}
	if o.Modified.After(s.now) || s.sourceHas(o) { // keep a version that was written during the pass, or that the replica's source still has
		return
	}
	s.key.expired = g.any(func(r *LifecycleRule) bool { return r.currentDue(o, s.now) })
	if s.replica && !o.DeleteMarker { // a retained version counts as noncurrent from the time the source deleted it
		deleted := &metadata.ListedVersion{Object: *o, Superseded: o.Retained}
		s.key.expired = s.key.expired || g.any(func(r *LifecycleRule) bool { return r.noncurrentDue(deleted, 0, s.now) })
	}
	s.key.purged = s.versioned && g.any(func(r *LifecycleRule) bool { return r.keyDue(o, s.now) })
	if (s.key.expired || s.key.purged) && s.isAwaited(o) {
		s.key.expired, s.key.purged = false, false
	}
}

// visitNoncurrent decides whether to delete a noncurrent version. The rule field KeepNoncurrent protects the
// newest few noncurrent versions of a key. Versions that this scan deletes do not count toward that number. The
// result is therefore the same whether or not an interrupted pass has already deleted some of them.
func (s *bucketScan) visitNoncurrent(g ruleGroup, v *metadata.ListedVersion) {
	k := &s.key
	k.older++
	switch {
	case s.sourceHas(&v.Object), !k.purged && !g.any(func(r *LifecycleRule) bool { return r.noncurrentDue(v, k.kept, s.now) }):
		k.kept++
	case s.isLocked(&v.Object):
		k.kept++
		s.locked++
	case s.isAwaited(&v.Object):
		k.kept++
	default:
		s.queue(&v.Object, metadata.DeleteIfNoncurrent)
	}
}

// finishKey decides whether to delete the current version, after all other versions of its key have been seen.
func (s *bucketScan) finishKey() {
	k := s.key
	if s.key = (keyScan{}); k.current == nil {
		return
	}
	s.after = k.current.Key
	switch {
	case !k.expired && !k.purged:
	case k.current.DeleteMarker:
		if k.kept == 0 {
			s.queue(k.current, metadata.DeleteIfLoneMarker)
		}
	case s.replica: // a replica cannot add delete markers, so remove the version
		if !s.isLocked(k.current) {
			s.queue(k.current, metadata.DeleteAlways)
		}
	case !k.purged || k.kept > 0 || s.isLocked(k.current):
		s.queue(k.current, metadata.DeleteCurrentIfSeen)
	case k.older == 0:
		// Remove the current version permanently only if the scan saw no older version. If there are older
		// versions, their deletes have just been queued, and the next pass removes the current version. Removing
		// it now would be unsafe: if the registry refused to delete an older version, that version would become
		// current.
		s.queue(k.current, metadata.DeleteAlways)
	}
}

// sourceHas reports whether the bucket is a replica and its source still has the version, which must then be kept.
func (s *bucketScan) sourceHas(o *metadata.Object) bool {
	return s.replica && o.Retained.IsZero()
}

// isLocked reports whether object lock protects a version. This check only avoids commands that would be refused;
// the registry enforces the lock.
func (s *bucketScan) isLocked(o *metadata.Object) bool {
	return o.Lock.Hold == metadata.HoldOn || o.Lock.Until.After(s.now)
}

// isAwaited reports whether a version must be kept because it has not been replicated yet. It returns true if that
// cannot be determined.
func (s *bucketScan) isAwaited(o *metadata.Object) bool {
	if !s.replicated || s.Awaited == nil {
		return false
	}
	awaited, err := s.Awaited(o)
	return awaited || err != nil
}

func (s *bucketScan) queue(o *metadata.Object, when metadata.DeleteWhen) {
	s.pending = append(s.pending, metadata.VersionDelete{Key: o.Key, ID: o.Version(), Seen: o, When: when})
}

// flush proposes the pending deletes in order. Each delete includes the version as the scan saw it, so the
// registry keeps a version that has changed since then.
func (s *bucketScan) flush(ctx context.Context) error {
	pending, size, propose := s.pending, lifecycleBatch, s.deleteBatch
	if s.pending = nil; !s.batches {
		size, propose = 1, s.expireOne
	}
	for batch := range slices.Chunk(pending, size) {
		if err := s.wait(ctx); err != nil {
			return err
		}
		if err := propose(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func (s *bucketScan) expireOne(ctx context.Context, batch []metadata.VersionDelete) error {
	err := s.Registry.ExpireObject(ctx, *batch[0].Seen)
	if err == nil {
		s.note(func(status *LifecycleStatus) { status.Expired++ })
	}
	if errors.Is(err, metadata.ErrObjectNotFound) { // the object was replaced or deleted meanwhile
		return nil
	}
	return err
}

func (s *bucketScan) deleteVersions(ctx context.Context, batch []metadata.VersionDelete) ([]metadata.DeleteOutcome, error) {
	if s.replica {
		return s.Registry.DeleteRetained(ctx, s.bucket, batch)
	}
	return s.Registry.DeleteVersions(ctx, s.bucket, batch, false)
}

func (s *bucketScan) deleteBatch(ctx context.Context, batch []metadata.VersionDelete) error {
	began := time.Now()
	outcomes, err := s.deleteVersions(ctx, batch)
	s.busy = time.Since(began)
	s.note(func(status *LifecycleStatus) {
		for i, outcome := range outcomes {
			switch {
			case errors.Is(outcome.Err, metadata.ErrObjectLocked), errors.Is(outcome.Err, metadata.ErrRegistryHold):
				s.locked++
			case errors.Is(outcome.Err, metadata.ErrObjectChanged): // the next pass evaluates it again
			case outcome.Err != nil:
				err = outcome.Err
			case !outcome.Found:
			case batch[i].Seen.DeleteMarker:
				status.ExpiredMarkers++
			case batch[i].When == metadata.DeleteIfNoncurrent:
				status.ExpiredVersions++
			default:
				status.Expired++
			}
		}
	})
	return err
}

func (s *bucketScan) abortUploads(ctx context.Context) error {
	for _, g := range s.uploads {
		err := s.abort(ctx, s.bucket, g.prefix, s.check, abortRule{due: func(u *metadata.Upload) bool {
			return g.any(func(r *LifecycleRule) bool {
				return strings.HasPrefix(u.Key, r.Prefix) && reached(u.Created.Add(time.Duration(r.AbortDays)*day), s.now)
			})
		}})
		if err != nil {
			return err
		}
	}
	return nil
}
