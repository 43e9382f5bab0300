package object

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/internal/schedule"
)

const (
	lifecycleInterval = time.Hour // the shortest time between the starts of two passes
	lifecycleSpacing  = 200       // a pass starts at most every so many times its working time
	lifecyclePage     = 1000
)

// LifecycleRegistry is what a Lifecycle needs of the registry.
type LifecycleRegistry interface {
	BucketsWith(ctx context.Context, s metadata.Setting) (map[string][]byte, error)
	Buckets(ctx context.Context, q metadata.BucketQuery) ([]metadata.Bucket, int, error)
	Objects(ctx context.Context, bucket string, q metadata.ListQuery) (metadata.ObjectPage, error)
	ExpireObject(ctx context.Context, o metadata.Object) error
	Uploads(ctx context.Context, bucket string, q metadata.ListQuery, afterID string) (metadata.UploadPage, error)
	AbortUpload(ctx context.Context, ref metadata.UploadRef) error
}

// VersionedLifecycleRegistry is a LifecycleRegistry that has versions and deletes in batches.
// With any other, and below cluster version 7, a Lifecycle expires objects one at a time.
type VersionedLifecycleRegistry interface {
	LifecycleRegistry
	Knows(metadata.Version) bool
	BucketRights(ctx context.Context, name string) (metadata.BucketRights, error)
	ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error)
	DeleteVersions(ctx context.Context, bucket string, list []metadata.VersionDelete, bypass bool) ([]metadata.DeleteOutcome, error)
}

var _ VersionedLifecycleRegistry = (*metadata.Raft)(nil)

// Lifecycle applies the lifecycle rules of all buckets while this node leads, and
// aborts uploads that nobody finishes.
// It decides by the times in the records and one that several nodes agree on when a
// pass begins, never by a clock of its own: that may be wrong, and may jump. Each
// command names what was seen, so an object that was replaced meanwhile stays, and
// a pass that another leader repeats does no harm.
type Lifecycle struct {
	Registry LifecycleRegistry // needed from Run on
	Settings Settings
	Leads    func() bool
	Agree    func(context.Context) (time.Time, error) // what time it is, for the rules
	Now      func() time.Time                         // for status only
	Pace     time.Duration                            // the shortest pause between two commands
	MaxAge   time.Duration                            // that an upload may be open; 0: for ever
	Logger   *slog.Logger

	// Awaited reports whether replication has yet to deliver a version, which then stays. Optional.
	Awaited func(*metadata.Object) (bool, error)

	// Held reports whether the hold after a restore is in effect. No pass begins then. Optional.
	Held func(context.Context) bool

	// Schedule carries the time of the next pass across restarts. Optional.
	Schedule schedule.Task

	mu     sync.Mutex
	status LifecycleStatus
}

// LifecycleStatus is how far the worker has come.
type LifecycleStatus struct {
	Began   time.Time // of the pass under way; zero: none is
	Bucket  string    // that it is at
	Passed  time.Time // when the last whole pass ended; zero: none
	Failed  int       // buckets the last pass left out, or this one so far
	Expired int64     // since the node started
	Aborted int64

	ExpiredVersions int64     // noncurrent versions deleted since the node started
	ExpiredMarkers  int64     // delete markers, likewise
	Locked          int64     // expired versions that the last pass kept because they are locked
	Next            time.Time // when the next pass begins if this node leads then; zero during a pass
}

// Status says how far the worker has come.
func (w *Lifecycle) Status() LifecycleStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.status
}

// note changes the status.
func (w *Lifecycle) note(change func(*LifecycleStatus)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.status)
}

// at notes that the pass is at a bucket.
func (w *Lifecycle) at(bucket string, failed int) {
	w.note(func(s *LifecycleStatus) { s.Bucket, s.Failed = bucket, failed })
}

// LacksVersionRule reports whether no enabled rule removes what a bucket mostly consists of.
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

// Run makes passes while this node leads and is not held, until ctx ends. Each begins at a random
// bucket, so frequent changes of the leader do not starve the buckets with late names.
func (w *Lifecycle) Run(ctx context.Context) error {
	passed, pause := w.Schedule.Resume(lifecycleInterval, day)
	w.note(func(s *LifecycleStatus) { s.Passed = passed.Truncate(time.Second) })
	for retry := schedule.StartDelay; ; {
		w.note(func(s *LifecycleStatus) { s.Next = w.Now().Add(pause).Truncate(time.Second) })
		if tick.Sleep(ctx, pause) != nil {
			return nil
		}
		if pause = schedule.StartDelay; !w.Leads() || w.Held != nil && w.Held(ctx) {
			w.Schedule.Skip()
			continue
		}
		p, began := &lifecyclePass{Lifecycle: w, first: rand.Int()}, time.Now()
		w.Schedule.Begin()
		err := p.run(ctx)
		if err != nil && ctx.Err() == nil {
			w.Logger.WarnContext(ctx, "cannot apply lifecycle rules; will retry", "err", err)
		}
		switch took := time.Since(began); {
		case errors.Is(err, errNotLeading):
		case err != nil && len(p.failed) == 0: // it could not begin, as when other nodes are still starting
			pause, retry = retry, min(2*retry, lifecycleInterval)
		default:
			pause, retry = max(0, passPeriod(took-p.paused)-took), schedule.StartDelay
		}
		if err == nil {
			w.Schedule.Finish(pause)
		}
	}
}

// passPeriod is the time from the start of a pass to the start of the next. It limits scanning to
// 0.5% of a core, unless that would leave more than a day between passes.
func passPeriod(worked time.Duration) time.Duration {
	return min(max(lifecycleInterval, lifecycleSpacing*worked), day)
}

// errNotLeading ends a pass: another node makes the next one.
var errNotLeading = errors.New("this node is no longer the leader")

// Pass applies every rule once. A bucket that fails does not keep the others
// waiting.
func (w *Lifecycle) Pass(ctx context.Context) error { return (&lifecyclePass{Lifecycle: w}).run(ctx) }

// lifecyclePass is one pass over all buckets.
type lifecyclePass struct {
	*Lifecycle
	first int // index of the bucket to begin with, modulo their number

	now    time.Time     // that the nodes agreed on at the start
	paused time.Duration // spent waiting between commands
	busy   time.Duration // that the last batch took
	locked int64
	failed []error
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
	if err := errors.Join(p.abortForgotten(ctx), p.abortIdleContent(ctx)); err != nil {
		p.failed = append(p.failed, err)
	}
	if err := errors.Join(p.failed...); err != nil {
		return err
	}
	p.note(func(s *LifecycleStatus) { s.Passed = time.Unix(p.Now().Unix(), 0) })
	return nil
}

// applyRules lets the buckets take turns, so a large one does not delay the others. It returns an
// error only if the whole pass must end.
func (p *lifecyclePass) applyRules(ctx context.Context) error {
	documents, err := p.Registry.BucketsWith(ctx, metadata.SettingLifecycle)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(documents))
	queue := make([]*bucketScan, len(names))
	for i := range queue {
		name := names[(p.first%len(names)+i)%len(names)]
		queue[i] = &bucketScan{lifecyclePass: p, bucket: name, document: documents[name]}
	}
	for len(queue) > 0 {
		scan := queue[0]
		queue[0], queue = nil, queue[1:]
		p.at(scan.bucket, len(p.failed))
		switch more, err := scan.turn(ctx); {
		case ctx.Err() != nil, errors.Is(err, errNotLeading):
			return errors.Join(err, ctx.Err())
		case errors.Is(err, metadata.ErrBucketNotFound), errors.Is(err, metadata.ErrBucketRestoring), errors.Is(err, metadata.ErrFeedFull),
			errors.Is(err, metadata.ErrMigrating), errors.Is(err, metadata.ErrReplicaBucket), errors.Is(err, metadata.ErrNotReplica), errors.Is(err, errRulesChanged):
			// The next pass looks at the bucket again.
		case err != nil:
			p.failed = append(p.failed, fmt.Errorf("bucket %q: %w", scan.bucket, err))
		case more:
			queue = append(queue, scan)
		}
	}
	return nil
}

// abort aborts the uploads below a prefix that are due. check runs before each page.
func (p *lifecyclePass) abort(ctx context.Context, bucket, prefix string, check func(context.Context) error, due func(*metadata.Upload) bool) error {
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
			if !due(&u) {
				continue
			}
			if err := p.wait(ctx); err != nil {
				return err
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

// abortForgotten aborts uploads of any bucket that have been open for too long.
func (p *lifecyclePass) abortForgotten(ctx context.Context) error {
	if p.MaxAge == 0 {
		return nil
	}
	return p.abortInAllBuckets(ctx, func(u *metadata.Upload) bool { return reached(u.Created.Add(p.MaxAge), p.now) })
}

func (p *lifecyclePass) abortInAllBuckets(ctx context.Context, due func(*metadata.Upload) bool) error {
	buckets, _, err := p.Registry.Buckets(ctx, metadata.BucketQuery{Limit: math.MaxInt})
	for _, b := range buckets {
		failed := p.abort(ctx, b.Name, "", p.checkLeader, due)
		if ctx.Err() != nil || errors.Is(failed, errNotLeading) {
			return failed
		}
		if !errors.Is(failed, metadata.ErrBucketNotFound) && !errors.Is(failed, metadata.ErrBucketRestoring) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

// checkLeader ends a pass that is no longer ours.
func (p *lifecyclePass) checkLeader(ctx context.Context) error {
	if !p.Leads() {
		return errNotLeading
	}
	return context.Cause(ctx)
}

// wait pauses before a command. After a batch it pauses for as long as the batch took, which
// leaves at least half of the registry's time to clients.
func (p *lifecyclePass) wait(ctx context.Context) error {
	began := time.Now()
	_ = tick.Sleep(ctx, max(p.Pace, p.busy))
	p.paused, p.busy = p.paused+time.Since(began), 0
	return p.checkLeader(ctx)
}
