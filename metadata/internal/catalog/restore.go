package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Errors of point-in-time restores.
var (
	ErrBeforeHorizon  = errors.New("the time is before the earliest exact restore time")
	ErrFutureRestore  = errors.New("the time is in the future")
	ErrNoRestore      = errors.New("restore not found")
	ErrRestoreChanged = errors.New("the restore has advanced or ended")
)

// EventBucketRestore is the kind of event for a restore that starts, stalls or ends.
const EventBucketRestore = "bucket-restore"

// RestoreRequest asks for the keys with a prefix to be as they were at a time.
type RestoreRequest struct {
	Bucket  string
	Prefix  string
	To      time.Time
	Inexact bool // To may be before the bucket's horizon
}

func (q *RestoreRequest) code(c *codec.Coder) {
	c.String(&q.Bucket, maxNameSize)
	c.String(&q.Prefix, maxKeySize)
	c.Time(&q.To)
	c.Bool(&q.Inexact)
}

// RestoreState says whether a restore has ended, and how.
type RestoreState uint8

// The states. The values are part of the formats.
const (
	RestoreRunning RestoreState = iota
	RestoreDone
	RestoreAborted
)

// BucketRestore is the running or most recent restore of a bucket.
type BucketRestore struct {
	ID layout.RequestID
	RestoreRequest
	State    RestoreState
	Stamp    time.Time           // Modified of its versions; later than every earlier change
	Cursor   string              // the last key that is done
	Advanced layout.RegistryTime // of the last step
	Problem  string              // why the next step failed, if it did

	Checked, Restored, Deleted, Skipped int64 // keys
}

// UndoTo returns the time at which the bucket was as it was just before the restore.
func (r BucketRestore) UndoTo() time.Time { return r.Stamp.Add(-time.Millisecond) }

const maxRestoreProblem = 700 // bytes; leaves room in an event for the bucket's name

func (r *BucketRestore) code(c *codec.Coder) {
	c.Fixed(r.ID[:])
	r.RestoreRequest.code(c)
	codec.Uint(c, &r.State, RestoreAborted)
	c.Time(&r.Stamp)
	c.String(&r.Cursor, maxKeySize)
	c.Uint((*uint64)(&r.Advanced))
	c.String(&r.Problem, maxRestoreProblem)
	for _, n := range []*int64{&r.Checked, &r.Restored, &r.Deleted, &r.Skipped} {
		c.Size(n)
	}
}

func restoreKey(bucket string) []byte { return rowKey(rowRestore, []byte(bucket)) }

// restoreStamp is the stamp of a restore that begins now. Unlike a write, it never resets the
// stamps after a clock correction, which would erase the history that the restore needs.
func restoreStamp(u *usageRow, now time.Time) time.Time {
	next := u.Stamp.Add(time.Millisecond)
	if now = now.Truncate(time.Millisecond); now.After(next) {
		return now
	}
	return next
}

// refusal returns why the restore cannot begin now, or nil.
func (q *RestoreRequest) refusal(b *Bucket, u *usageRow, now time.Time) error {
	switch {
	case b.Restoring:
		return ErrBucketRestoring
	case b.Migrating:
		return ErrMigrating
	case b.ReadOnly() != nil: // the steps of a running restore go on, because it keeps the bucket closed
		return b.ReadOnly()
	case b.Versioning != VersioningEnabled:
		return ErrBucketState
	case !q.To.Before(restoreStamp(u, now)):
		return ErrFutureRestore
	case q.To.Before(u.Horizon) && !q.Inexact:
		return ErrBeforeHorizon
	}
	return nil
}

// beginRestore closes a bucket to clients and writes its row T.
type beginRestore struct {
	Request layout.RequestID
	RestoreRequest
}

func (*beginRestore) kind() commandKind { return kindBeginRestore }
func (x *beginRestore) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.RestoreRequest.code(c)
}

func (x *beginRestore) apply(m *Machine) (Result, error) {
	return m.onceSince(Version7, x.Request, func() (Result, error) {
		b, res, err := m.openBucket(x.Bucket)
		if refused(res, err) {
			return res, err
		}
		if why := x.refusal(&b.Bucket, &b.usageRow, m.now); why != nil {
			return refuse(why), nil
		}
		b.Stamp, b.Restoring = restoreStamp(&b.usageRow, m.now), true
		r := BucketRestore{ID: x.Request, RestoreRequest: x.RestoreRequest, Stamp: b.Stamp, Advanced: m.meta.time}
		res.Payload, err = codec.Encode(r.code)
		return res, errors.Join(err, b.saveBucket(), m.put(restoreKey(b.Name), r.code))
	})
}

// restorePosition is what a command expects of a restore. The cursor only advances, so a repeat
// of a step is refused without a row that remembers it.
type restorePosition struct {
	Bucket string
	ID     layout.RequestID
	Cursor string
}

func (r BucketRestore) position() restorePosition { return restorePosition{r.Bucket, r.ID, r.Cursor} }

func (p *restorePosition) code(c *codec.Coder) {
	c.String(&p.Bucket, maxNameSize)
	c.Fixed(p.ID[:])
	c.String(&p.Cursor, maxKeySize)
}

// runningRestore returns the restore with this ID, or nil if it is not running.
func (m *Machine) runningRestore(bucket string, id layout.RequestID) (*BucketRestore, error) {
	var r BucketRestore
	if found, err := m.get(restoreKey(bucket), r.code); err != nil || !found || r.ID != id || r.State != RestoreRunning {
		return nil, err
	}
	return &r, nil
}

// endRestore reopens the bucket.
func (m *Machine) endRestore(r *BucketRestore, state RestoreState) error {
	var b Bucket
	if err := find(m.batch, bucketKey(r.Bucket), b.code, codec.ErrMalformed); err != nil {
		return err
	}
	b.Restoring, r.State, r.Problem = false, state, ""
	return errors.Join(m.put(bucketKey(r.Bucket), b.code), m.put(restoreKey(r.Bucket), r.code))
}

// stepRestore carries out a RestorePlan. The last step reopens the bucket.
type stepRestore struct {
	At               restorePosition
	Changes          []RestoreChange
	Checked, Skipped int64
	Next             string // the new cursor; "" in the last step
}

func (*stepRestore) kind() commandKind { return kindStepRestore }
func (x *stepRestore) code(c *codec.Coder) {
	x.At.code(c)
	codec.List(c, &x.Changes, maxRestoreChanges, (*RestoreChange).code)
	codec.Uint(c, &x.Checked, maxRestoreChecks)
	codec.Uint(c, &x.Skipped, maxRestoreChanges)
	c.String(&x.Next, maxKeySize)
}

func (x *stepRestore) apply(m *Machine) (Result, error) {
	r, err := m.runningRestore(x.At.Bucket, x.At.ID)
	if err != nil || r == nil || r.Cursor != x.At.Cursor {
		return refuse(ErrRestoreChanged), err
	}
	b, res, err := m.openBucket(r.Bucket)
	if refused(res, err) {
		return res, err
	}
	versions, valid, err := x.versions(m, r)
	if err != nil || !valid {
		return refuse(ErrInvalid), err
	}
	b.stamped = true // Stamp is still that of the restore: nothing else has written to the bucket
	for i := range versions {
		if err := r.push(m, b, &versions[i]); err != nil {
			return Result{}, err
		}
	}
	if err := b.save(); err != nil {
		return Result{}, err
	}
	r.Checked, r.Skipped, r.Advanced, r.Problem = r.Checked+x.Checked, r.Skipped+x.Skipped, m.meta.time, ""
	if r.Cursor = x.Next; x.Next != "" {
		return Result{}, m.put(restoreKey(r.Bucket), r.code)
	}
	return Result{}, errors.Join(m.endRestore(r, RestoreDone), m.note(Event{Kind: EventBucketRestore, At: m.now,
		Reason: fmt.Sprintf("restored bucket %q to %s: %d keys restored, %d deleted, %d skipped; a restore to %s undoes it",
			r.Bucket, r.To.Format(time.RFC3339Nano), r.Restored, r.Deleted, r.Skipped, r.UndoTo().Format(time.RFC3339Nano))}))
}

// versions returns what the step pushes. It validates the whole step before the first write.
func (x *stepRestore) versions(m *Machine, r *BucketRestore) (all []Object, valid bool, err error) {
	last := r.Cursor
	for _, c := range x.Changes {
		if c.Key <= last || !strings.HasPrefix(c.Key, r.Prefix) {
			return nil, false, nil
		}
		last = c.Key
		if c.Delete {
			all = append(all, Object{Bucket: r.Bucket, Key: c.Key, DeleteMarker: true})
			continue
		}
		var v versionRow
		found, err := m.get(versionKey(r.Bucket, c.Key, c.Seq), v.code)
		if err != nil || !found || v.DeleteMarker || (len(v.DataKey) == 0) != (len(c.DataKey) == 0) {
			return nil, false, err
		}
		v.VersionID, v.Seq, v.Lock, v.DataKey = "", 0, Lock{}, c.DataKey
		all = append(all, v.Object)
	}
	return all, x.Next == "" || x.Next >= last && x.Next > r.Cursor, nil
}

// push makes o the current version of its key. Quotas do not apply: a half-restored bucket would
// be worse than a full one.
func (r *BucketRestore) push(m *Machine, b *bucketState, o *Object) error {
	p, res, err := b.planPush(o)
	if refused(res, err) { // with versioning enabled, a push destroys nothing and is never refused
		return cmp.Or(err, res.Err())
	}
	if o.DeleteMarker {
		r.Deleted++
	} else {
		r.Restored++
		err = m.addName(o.ID)
	}
	return errors.Join(err, b.push(p, o, r.ID, ChangeCopy))
}

// haltRestore records why a restore cannot advance from a position. Without a problem, it aborts
// the restore at any position. It is accepted in a full registry.
type haltRestore struct {
	At      restorePosition
	Problem string
}

func (*haltRestore) kind() commandKind { return kindHaltRestore }
func (x *haltRestore) code(c *codec.Coder) {
	x.At.code(c)
	c.String(&x.Problem, maxRestoreProblem)
}

func (x *haltRestore) apply(m *Machine) (Result, error) {
	r, err := m.runningRestore(x.At.Bucket, x.At.ID)
	switch {
	case err != nil || r == nil || x.Problem != "" && r.Cursor != x.At.Cursor:
		return refuse(ErrRestoreChanged), err
	case x.Problem == "":
		return Result{}, m.endRestore(r, RestoreAborted)
	case x.Problem == r.Problem:
		return Result{}, nil
	}
	r.Problem = x.Problem
	return Result{}, errors.Join(m.put(restoreKey(r.Bucket), r.code),
		m.note(Event{Kind: EventBucketRestore, At: m.now, Reason: fmt.Sprintf("the restore of bucket %q is stalled: %s", r.Bucket, r.Problem)}))
}

// restore checks a row T. These sort before the buckets.
func (k *rowCheck) restore(key, value []byte) error {
	var r BucketRestore
	if err := codec.Decode(value, r.code); err != nil || r.Bucket != string(key) {
		return cmp.Or(err, codec.ErrMalformed)
	}
	k.restores = append(k.restores, r)
	return nil
}

// restoreOf checks that a bucket is closed exactly while its restore is running.
func (k *rowCheck) restoreOf(b *Bucket) {
	running := false
	if i := slices.IndexFunc(k.restores, func(r BucketRestore) bool { return r.Bucket == b.Name }); i >= 0 {
		running = k.restores[i].State == RestoreRunning
		k.restores = slices.Delete(k.restores, i, i+1)
	}
	if running != b.Restoring {
		k.problem("bucket %q and its restore disagree on whether it is running", b.Name)
	}
}

// BeginRestore closes a bucket to clients. The caller, or any later leader, then repeats
// PlanRestore and StepRestore. It returns ErrBucketState unless versioning is enabled.
func (r *Catalog) BeginRestore(ctx context.Context, req RestoreRequest) (started BucketRestore, err error) {
	err = r.proposeFor(ctx, &beginRestore{Request: layout.NewRequestID(), RestoreRequest: req}, started.code)
	return started, err
}

// CheckRestore returns the error that BeginRestore would return at the given time.
func (r *Catalog) CheckRestore(ctx context.Context, req RestoreRequest, now time.Time) error {
	b, u, err := r.bucketHistory(ctx, req.Bucket)
	if err != nil {
		return err
	}
	return req.refusal(&b, &u, now)
}

// RestoreHorizon returns the earliest time to which a bucket can be restored exactly. It is zero
// if the bucket was never versioned.
func (r *Catalog) RestoreHorizon(ctx context.Context, bucket string) (time.Time, error) {
	_, u, err := r.bucketHistory(ctx, bucket)
	return u.Horizon, err
}

func (r *Catalog) bucketHistory(ctx context.Context, bucket string) (b Bucket, u usageRow, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		_, err := getRow(rows, usageKey(bucket), u.code)
		return cmp.Or(err, find(rows, bucketKey(bucket), b.code, ErrBucketNotFound))
	})
	return b, u, err
}

// StepRestore carries out the plan that was read at the cursor of at. It returns
// ErrRestoreChanged if the restore is no longer there, possibly because of this very call.
func (r *Catalog) StepRestore(ctx context.Context, at BucketRestore, p RestorePlan) error {
	return r.do(ctx, p.step(at))
}

func (p RestorePlan) step(at BucketRestore) *stepRestore {
	return &stepRestore{At: at.position(), Changes: p.Changes, Checked: p.Checked, Skipped: int64(len(p.Skipped)), Next: p.Next}
}

// StallRestore records why the restore cannot advance. The next successful step clears that.
func (r *Catalog) StallRestore(ctx context.Context, at BucketRestore, problem string) error {
	if len(problem) > maxRestoreProblem {
		problem = strings.ToValidUTF8(problem[:maxRestoreProblem], "")
	}
	if problem == "" || problem == at.Problem {
		return nil
	}
	return r.do(ctx, &haltRestore{At: at.position(), Problem: problem})
}

// AbortRestore reopens a bucket, and leaves the restored keys as they are. It returns the final
// state, which is RestoreDone if the last step came first, or ErrNoRestore if none is running.
func (r *Catalog) AbortRestore(ctx context.Context, bucket string) (BucketRestore, error) {
	at, err := r.BucketRestore(ctx, bucket)
	if err != nil || at.State != RestoreRunning {
		return at, cmp.Or(err, ErrNoRestore)
	}
	if err := r.do(ctx, &haltRestore{At: at.position()}); err != nil && !errors.Is(err, ErrRestoreChanged) {
		return at, err
	}
	return r.BucketRestore(ctx, bucket)
}

// BucketRestore returns the running or most recent restore of a bucket, or ErrNoRestore.
func (r *Catalog) BucketRestore(ctx context.Context, bucket string) (restore BucketRestore, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		return cmp.Or(find(rows, bucketKey(bucket), nil, ErrBucketNotFound), find(rows, restoreKey(bucket), restore.code, ErrNoRestore))
	})
	return restore, err
}

// RunningRestores returns the running restores in this node's copy, which may lag.
func (r *Catalog) RunningRestores() (running []BucketRestore, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		return each(rows, rowRestore, (*BucketRestore).code, func(restore BucketRestore) {
			if restore.State == RestoreRunning {
				running = append(running, restore)
			}
		})
	})
	return running, err
}
