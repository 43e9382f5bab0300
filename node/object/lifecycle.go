package object

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/schedule"
)

const (
	lifecycleInterval = time.Hour // minimum time between the starts of two passes
	lifecycleSpacing  = 200       // the time between passes is this multiple of a pass's working time; see passPeriod
	lifecyclePage     = 1000
)

// LifecycleRegistry is the part of the registry that a Lifecycle needs.
type LifecycleRegistry interface {
	BucketNamesWith(ctx context.Context, s metadata.Setting) ([]string, error)
	Setting(ctx context.Context, bucket string, s metadata.Setting) ([]byte, error)
	Buckets(ctx context.Context, q metadata.BucketQuery) ([]metadata.Bucket, int, error)
	Objects(ctx context.Context, bucket string, q metadata.ListQuery) (metadata.ObjectPage, error)
	ExpireObject(ctx context.Context, o metadata.Object) error
	Uploads(ctx context.Context, bucket string, q metadata.ListQuery, afterID string) (metadata.UploadPage, error)
	AbortUpload(ctx context.Context, ref metadata.UploadRef) error
	Knows(metadata.Version) bool
	BucketPermissions(ctx context.Context, name string) (metadata.BucketPermissions, error)
	ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error)
	DeleteVersions(ctx context.Context, bucket string, list []metadata.VersionDelete, bypass bool) ([]metadata.DeleteOutcome, error)
	DeleteRetained(ctx context.Context, bucket string, list []metadata.VersionDelete) ([]metadata.DeleteOutcome, error)
	IdleHiddenUploads(ctx context.Context, before time.Time) ([]metadata.UploadRef, error)
}

// Lifecycle is the worker that applies the lifecycle rules of all buckets, and aborts multipart uploads that have
// been open for too long. It works in passes over all buckets, and is active only on the registry's leader.
//
// The worker compares the timestamps of objects with a time that several nodes agree on at the start of the pass.
// It does not rely on the local clock alone, which may be wrong or may jump. Each delete command includes the
// version as the scan saw it, and the registry keeps an object that has been replaced since. It is therefore
// harmless if a new leader repeats a pass.
type Lifecycle struct {
	Registry LifecycleRegistry // must be set before Run is called
	Settings Settings
	Leads    func() bool
	Agree    func(context.Context) (time.Time, error) // returns the agreed time for evaluating the rules
	Now      func() time.Time                         // the local clock; used only for the status
	Pace     time.Duration                            // minimum pause between two registry commands
	MaxAge   time.Duration                            // how long an upload may stay open; 0 for no limit
	Logger   *slog.Logger

	// LiveMaxAge replaces MaxAge. Optional.
	LiveMaxAge tunable.Duration

	// Awaited reports whether replication has yet to deliver a version. Such a version is not deleted. Optional.
	Awaited func(*metadata.Object) (bool, error)

	// Held reports whether deletion is suspended, for example because the registry was restored from a backup. While
	// it returns true, no pass starts, and a running pass ends before its next deletion. Optional.
	Held func(context.Context) bool

	// Schedule persists the time of the next pass across restarts. Optional.
	Schedule schedule.Task

	abortingOld sync.Mutex // held by abortOldUploads, so that no upload is counted twice

	mu     sync.Mutex
	status LifecycleStatus
}

// LifecycleStatus reports the progress of a Lifecycle.
type LifecycleStatus struct {
	Began   time.Time // start of the current pass; zero if none is running
	Bucket  string    // the bucket being scanned
	Passed  time.Time // end of the last pass without errors; zero if there was none
	Failed  int       // number of buckets that failed in the current pass, or in the last pass if none is running
	Expired int64     // objects expired since the node started
	Aborted int64

	ExpiredVersions int64     // noncurrent versions deleted since the node started
	ExpiredMarkers  int64     // delete markers deleted since the node started
	Locked          int64     // expired versions that the last pass kept because of object lock
	Next            time.Time // when the next pass starts, provided that this node is the leader; zero during a pass
}

// Status returns the worker's progress.
func (w *Lifecycle) Status() LifecycleStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.status
}

// note updates the status under the lock.
func (w *Lifecycle) note(change func(*LifecycleStatus)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.status)
}

// at records the bucket being scanned and the number of failures so far.
func (w *Lifecycle) at(bucket string, failed int) {
	w.note(func(s *LifecycleStatus) { s.Bucket, s.Failed = bucket, failed })
}

// LacksVersionRule reports whether a bucket consists mostly of noncurrent versions or delete markers, and has no
// enabled rule that removes them.
func (w *Lifecycle) LacksVersionRule(b metadata.NoncurrentBucket) (lacks bool, err error) {
	var g ruleGroup
	if len(b.Lifecycle) > 0 {
		if g.rules, err = w.Settings.Lifecycle(b.Lifecycle); err != nil {
			return false, err
		}
	}
	versions := g.any(func(r *LifecycleRule) bool { return !r.Off && r.removesNoncurrent() })
	markers := g.any(func(r *LifecycleRule) bool { return !r.Off && r.removesMarkers() })
	return b.Usage.MostlyNoncurrent() && !versions || b.Usage.MostlyMarkers() && !markers, nil
}

// Run runs passes until ctx ends. It skips them while this node is not the leader or Held returns true. Each pass
// begins at a random bucket, so that frequent leader changes do not starve the buckets whose names sort last.
func (w *Lifecycle) Run(ctx context.Context) error {
	passed, pause := w.Schedule.Resume(lifecycleInterval, day)
	w.note(func(s *LifecycleStatus) { s.Passed = passed.Truncate(time.Second) })
	var follower sync.WaitGroup
	defer follower.Wait()
	untilFirstPass := pause
	follower.Go(func() { w.followMaxAge(ctx, untilFirstPass) })
	backoff := tick.Backoff{First: schedule.StartDelay, Max: lifecycleInterval}
	for retry := backoff.First; ; {
		w.note(func(s *LifecycleStatus) { s.Next = w.Now().Add(pause).Truncate(time.Second) })
		if tick.Sleep(ctx, pause) != nil {
			return nil
		}
		if pause = schedule.StartDelay; !w.Leads() || w.isHeld(ctx) {
			w.Schedule.Skip()
			continue
		}
		p, began := w.newPass(rand.Int()), time.Now()
		w.Schedule.Begin()
		err := p.run(ctx)
		if err != nil && ctx.Err() == nil {
			w.Logger.WarnContext(ctx, "cannot apply lifecycle rules; will retry", "err", err)
		}
		switch took := time.Since(began); {
		case endsPass(err):
		case err != nil && len(p.failed) == 0: // the pass could not start, for example because other nodes are still starting
			pause, retry = retry, backoff.Next(retry)
		default:
			pause, retry = max(0, passPeriod(took-p.paused)-took), schedule.StartDelay
		}
		if err == nil {
			w.Schedule.Finish(pause)
		}
	}
}

// passPeriod returns the time from the start of one pass to the start of the next. `worked` is how long the
// earlier of the two passes took, without its pauses. The period is lifecycleSpacing times `worked`, so that
// scanning uses about 0.5% of one CPU core. However, it is at least an hour and at most a day.
func passPeriod(worked time.Duration) time.Duration {
	return min(max(lifecycleInterval, lifecycleSpacing*worked), day)
}

// errNotLeading ends a pass. The new leader runs the next one.
var errNotLeading = errors.New("this node is no longer the leader")

// errHeld ends a pass. The next one starts when Held returns false.
var errHeld = errors.New("deletion is on hold; run partctl health")

func endsPass(err error) bool {
	return errors.Is(err, errNotLeading) || errors.Is(err, errHeld) || errors.Is(err, tunable.ErrChanged)
}

func (w *Lifecycle) isHeld(ctx context.Context) bool { return w.Held != nil && w.Held(ctx) }

// Pass applies every rule once. An error in one bucket does not stop the processing of the others.
func (w *Lifecycle) Pass(ctx context.Context) error { return w.newPass(0).run(ctx) }

// lifecyclePass is one pass over all buckets.
type lifecyclePass struct {
	*Lifecycle
	first int // index of the first bucket to scan, modulo the number of buckets

	now    time.Time     // the time that the nodes agreed on at the start
	paused time.Duration // total time spent in the method wait
	busy   time.Duration // how long the last batch of deletes took; the next call of wait pauses that long and clears it
	locked int64
	failed []error
}

func (w *Lifecycle) newPass(first int) *lifecyclePass {
	return &lifecyclePass{Lifecycle: w, first: first}
}

func (p *lifecyclePass) run(ctx context.Context) (err error) {
	ctx = metadata.WithOrigin(ctx, metadata.Origin{Cause: metadata.CauseLifecycle})
	p.note(func(s *LifecycleStatus) { s.Began, s.Next, s.Failed = p.Now(), time.Time{}, 0 })
	defer func() {
		p.note(func(s *LifecycleStatus) { s.Began, s.Bucket, s.Failed = time.Time{}, "", len(p.failed) })
	}()
	if p.now, err = p.Agree(ctx); err != nil {
		return err
	}
	if err := p.applyRules(ctx); err != nil {
		return err
	}
	p.note(func(s *LifecycleStatus) { s.Locked = p.locked })
	for _, abort := range []func(context.Context) error{p.abortOldUploads, p.abortIdleContent} { // neither depends on the other
		switch err := abort(ctx); {
		case endsPass(err):
			return err
		case err != nil:
			p.failed = append(p.failed, err)
		}
	}
	if err := errors.Join(p.failed...); err != nil {
		return err
	}
	p.note(func(s *LifecycleStatus) { s.Passed = time.Unix(p.Now().Unix(), 0) })
	return nil
}

// applyRules scans the buckets in round-robin order, a few pages at a time, so that a large bucket does not delay
// the others. It returns an error only if the whole pass must end.
func (p *lifecyclePass) applyRules(ctx context.Context) error {
	names, err := p.Registry.BucketNamesWith(ctx, metadata.SettingLifecycle)
	if err != nil {
		return err
	}
	queue := make([]*bucketScan, len(names))
	for i := range queue {
		name := names[(p.first%len(names)+i)%len(names)]
		queue[i] = &bucketScan{lifecyclePass: p, bucket: name}
	}
	for len(queue) > 0 {
		scan := queue[0]
		queue[0], queue = nil, queue[1:]
		p.at(scan.bucket, len(p.failed))
		switch more, err := scan.turn(ctx); {
		case ctx.Err() != nil, endsPass(err):
			return errors.Join(err, ctx.Err())
		case errors.Is(err, metadata.ErrBucketNotFound), errors.Is(err, metadata.ErrBucketRestoring), errors.Is(err, metadata.ErrFeedFull),
			errors.Is(err, metadata.ErrMigrating), errors.Is(err, metadata.ErrReplicaBucket), errors.Is(err, metadata.ErrNotReplica), errors.Is(err, errRulesChanged):
			// The bucket is gone, has new rules, or accepts no deletes at present. That is not a failure, and the
			// next pass tries the bucket again.
		case err != nil:
			p.failed = append(p.failed, fmt.Errorf("bucket %q: %w", scan.bucket, err))
		case more:
			queue = append(queue, scan)
		}
	}
	return nil
}

// abortRule selects the uploads to abort.
type abortRule struct {
	due func(*metadata.Upload) bool
	// confirm is called right before each abort, and fails unless the setting behind the rule still applies. Optional.
	confirm func(context.Context) error
}

// abort aborts the uploads under prefix that the rule selects. It calls the function `check`
// before each page of the listing, and stops if that returns an error.
func (p *lifecyclePass) abort(ctx context.Context, bucket, prefix string, check func(context.Context) error, rule abortRule) error {
	q, afterID := metadata.ListQuery{Prefix: prefix, Limit: lifecyclePage}, ""
	for {
		if err := check(ctx); err != nil {
			return err
		}
		page, err := p.Registry.Uploads(ctx, bucket, q, afterID)
		if err != nil {
			return err
		}
		for _, u := range page.Uploads {
			if !rule.due(&u) {
				continue
			}
			if err := p.wait(ctx); err != nil {
				return err
			}
			if rule.confirm != nil {
				if err := rule.confirm(ctx); err != nil {
					return err
				}
			}
			if err := p.Registry.AbortUpload(ctx, u.UploadRef); err != nil {
				return err
			}
			p.note(func(s *LifecycleStatus) { s.Aborted++ })
		}
		if q.Marker, afterID = page.NextKey, page.NextID; q.Marker == "" {
			return nil
		}
	}
}

func (p *lifecyclePass) abortInAllBuckets(ctx context.Context, rule abortRule) error {
	buckets, _, err := p.Registry.Buckets(ctx, metadata.BucketQuery{Limit: math.MaxInt})
	for _, b := range buckets {
		failed := p.abort(ctx, b.Name, "", p.checkLeader, rule)
		if ctx.Err() != nil || endsPass(failed) {
			return failed
		}
		if !errors.Is(failed, metadata.ErrBucketNotFound) && !errors.Is(failed, metadata.ErrBucketRestoring) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// checkLeader returns an error if the pass must end, because this node is no longer the leader or ctx has ended.
func (p *lifecyclePass) checkLeader(ctx context.Context) error {
	if !p.Leads() {
		return errNotLeading
	}
	return context.Cause(ctx)
}

// wait pauses for at least Pace before a registry command. After a batch of deletes, it pauses at least as long as
// the batch took, which leaves at least half of the registry's time to clients. It then returns an error if the
// command must not be proposed.
func (p *lifecyclePass) wait(ctx context.Context) error {
	began := time.Now()
	_ = tick.Sleep(ctx, max(p.Pace, p.busy))
	held := p.isHeld(ctx)
	p.paused, p.busy = p.paused+time.Since(began), 0
	if held {
		return errHeld
	}
	return p.checkLeader(ctx)
}
