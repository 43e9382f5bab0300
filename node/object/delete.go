package object

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/partstore/partstore/metadata"
)

// Delete is a request to delete an object. With a VersionID, it permanently removes that version or delete marker.
// Without one, it adds a delete marker if the bucket is versioned, and otherwise removes the object.
type Delete struct {
	Target
	If func(metadata.Object) error // an optional condition; it is called again if the object changes before the delete
	// bypass S3 Object Lock retention in governance mode; the caller must have checked the permission BypassNeed
	Bypass bool
}

// Delete deletes an object or a version. It succeeds if the version does not exist. It also succeeds if the object
// does not exist, unless d.If is set.
func (s *Service) Delete(ctx context.Context, d Delete) (deleted metadata.Deleted, err error) {
	if err := d.checkVersion(); err != nil {
		return deleted, err
	}
	err = retryChanged(ctx, func() (err error) {
		deleted, err = s.tryDelete(ctx, d)
		return err
	})
	return deleted, err
}

// tryDelete returns metadata.ErrObjectChanged if the object changes after d.If was evaluated for it.
func (s *Service) tryDelete(ctx context.Context, d Delete) (metadata.Deleted, error) {
	if d.If == nil {
		return s.remove(ctx, d, nil)
	}
	o, err := s.cfg.Registry.ObjectVersion(ctx, d.Bucket, d.Key, d.VersionID)
	if d.VersionID == "" {
		err = d.markerError(o, err)
	}
	if err == nil {
		err = d.If(o)
	}
	if d.VersionID != "" && IsAbsent(err) {
		return metadata.Deleted{VersionID: d.VersionID}, nil
	}
	if err != nil {
		return metadata.Deleted{}, err
	}
	deleted, err := s.remove(ctx, d, &o)
	if errors.Is(err, metadata.ErrObjectNotFound) {
		err = metadata.ErrObjectChanged
	}
	return deleted, err
}

// remove proposes one delete to the registry. seen is the version for which the caller has evaluated d.If, or nil.
// If seen is not nil, the delete takes effect only if the stored version still equals seen.
func (s *Service) remove(ctx context.Context, d Delete, seen *metadata.Object) (metadata.Deleted, error) {
	if d.VersionID == "" {
		return s.cfg.Registry.DeleteCurrent(ctx, d.Bucket, d.Key, seen)
	}
	outcomes, err := s.deleteVersions(ctx, d.Bucket, []metadata.VersionDelete{{Key: d.Key, ID: d.VersionID, Seen: seen}}, d.Bypass)
	switch {
	case err != nil:
		return metadata.Deleted{}, err
	case seen != nil && !outcomes[0].Found && outcomes[0].Err == nil:
		return metadata.Deleted{}, metadata.ErrObjectChanged
	}
	return outcomes[0].Deleted, outcomes[0].Err
}

// batchKey groups the deletes that can be sent to the registry in one call of Service.deleteVersions.
type batchKey struct {
	bucket string
	bypass bool
}

// deleteBatch holds unconditional deletes of specific versions, and the index of each in the request.
type deleteBatch struct {
	list      []metadata.VersionDelete
	positions []int
}

// DeleteMany runs n deletes, and returns the result and error of each. It obtains the requests by calling next(0)
// to next(n-1) in order, on the caller's goroutine. next must validate and authorize each request. It is called
// again for each conditional delete that is repeated because its object changed.
func (s *Service) DeleteMany(ctx context.Context, n int, next func(i int) (Delete, error)) ([]metadata.Deleted, []error) {
	deleted, errs := make([]metadata.Deleted, n), make([]error, n)
	pending := make([]int, n)
	for i := range pending {
		pending[i] = i
	}
	err := retryChanged(ctx, func() error {
		s.tryDeletes(ctx, pending, next, deleted, errs)
		pending = slices.DeleteFunc(pending, func(i int) bool { return !errors.Is(errs[i], metadata.ErrObjectChanged) })
		if len(pending) > 0 {
			return metadata.ErrObjectChanged
		}
		return nil
	})
	for _, i := range pending {
		errs[i] = s.Doubt(err)
	}
	return deleted, errs
}

// tryDeletes tries the deletes at the given positions once, and stores their outcomes in deleted and errs.
func (s *Service) tryDeletes(ctx context.Context, positions []int, next func(i int) (Delete, error), deleted []metadata.Deleted, errs []error) {
	deletes, batches := newDeleters(), map[batchKey]deleteBatch{}
	for _, i := range positions {
		d, err := next(i)
		switch errs[i] = cmp.Or(ctx.Err(), err, d.checkVersion()); {
		case errs[i] != nil:
		case d.VersionID != "" && d.If == nil:
			key := batchKey{d.Bucket, d.Bypass}
			b := batches[key]
			batches[key] = deleteBatch{append(b.list, metadata.VersionDelete{Key: d.Key, ID: d.VersionID}), append(b.positions, i)}
		default:
			deletes.start(func() {
				result, err := s.tryDelete(ctx, d)
				deleted[i], errs[i] = result, s.Doubt(err)
			})
		}
	}
	for key, b := range batches {
		outcomes, err := s.deleteVersions(ctx, key.bucket, b.list, key.bypass)
		for j, i := range b.positions {
			if errs[i] = s.Doubt(err); j < len(outcomes) {
				deleted[i], errs[i] = outcomes[j].Deleted, s.Doubt(outcomes[j].Err)
			}
		}
	}
	deletes.Wait()
}

// AllClosed takes the errors from DeleteMany. If every delete failed with the same error because the bucket
// accepts no writes at present, for example during a restore, AllClosed returns that error. In all other cases it
// returns nil.
//
// If the result is not nil, the caller should fail the whole request with it. Clients retry after status 503, but
// do not retry the individual errors in a response with status 200.
func AllClosed(errs []error) error {
	for _, closed := range []error{metadata.ErrBucketRestoring, metadata.ErrBucketIndexing, metadata.ErrFeedFull, metadata.ErrReplicaBucket} {
		if all(errs, closed) {
			return closed
		}
	}
	return nil
}

func all(errs []error, target error) bool {
	return len(errs) > 0 && !slices.ContainsFunc(errs, func(err error) bool { return !errors.Is(err, target) })
}

// deletesAtOnce is how many deletes of one request run concurrently, which lets the registry batch them into
// shared log entries.
const deletesAtOnce = 64

// DeleteManyMemory estimates the memory that DeleteMany needs for n deletes, in bytes. It covers their results and
// goroutine stacks, but not their keys.
func DeleteManyMemory(n int) int64 { return int64(256*n + (8<<10)*min(n, deletesAtOnce)) }

// deleters runs the deletes of one request, at most deletesAtOnce at a time.
type deleters struct {
	sync.WaitGroup
	slots chan struct{}
}

func newDeleters() *deleters { return &deleters{slots: make(chan struct{}, deletesAtOnce)} }

// start waits until fewer than deletesAtOnce deletes are running, and then calls run in a new goroutine.
func (d *deleters) start(run func()) {
	d.slots <- struct{}{}
	d.Go(func() {
		defer func() { <-d.slots }()
		run()
	})
}
