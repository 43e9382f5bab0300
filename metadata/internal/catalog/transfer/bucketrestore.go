package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A point-in-time restore returns the keys of a versioned bucket to their state at an earlier time. The bucket is
// closed to clients while the restore runs. The restore proceeds in key order, in steps. For each step, the leader
// calls PlanRestore to find the changes for the next keys, and StepRestore to apply them. The restore's cursor is
// the last key that has been processed. See "Point-in-time restore" in DESIGN.md.

// EventBucketRestore is the kind of event that is recorded when a point-in-time restore starts, stalls or ends.
const EventBucketRestore = "bucket-restore"

// RestoreRequest asks to return the keys with Prefix to their state at the time To. The restore deletes nothing:
// it adds copies of old versions, and delete markers.
type RestoreRequest struct {
	Bucket  string
	Prefix  string
	To      time.Time
	Inexact bool // allows a To that is too early to be restored exactly; see Catalog.RestoreHorizon
}

func (q *RestoreRequest) Code(c *codec.Coder) {
	c.String(&q.Bucket, txn.MaxNameSize)
	c.String(&q.Prefix, txn.MaxKeySize)
	c.Time(&q.To)
	c.Bool(&q.Inexact)
}

// RestoreState says whether a restore has ended, and how.
type RestoreState uint8

// These are the states of a restore. The values are stored and must not change.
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
	Stamp    time.Time           // modification time of all versions that the restore adds; later than all earlier changes
	Cursor   string              // the last key that has been processed
	Advanced layout.RegistryTime // when the last step was applied, on the registry's monotonic clock
	Problem  string              // why the last try to advance the restore failed; "" once a step succeeds

	// These count keys. Checked counts all keys that were examined. Restored keys got an old version back, and
	// Deleted keys got a delete marker. Skipped keys were left unchanged because their old version no longer
	// exists.
	Checked, Restored, Deleted, Skipped int64
}

// UndoTo returns the time to which the bucket must be restored to undo this restore.
func (r BucketRestore) UndoTo() time.Time { return r.Stamp.Add(-time.Millisecond) }

const maxRestoreProblem = 700 // bytes; short enough to fit in the text of a cluster event together with the bucket's name

func (r *BucketRestore) Code(c *codec.Coder) {
	c.Fixed(r.ID[:])
	r.RestoreRequest.Code(c)
	codec.Uint(c, &r.State, RestoreAborted)
	c.Time(&r.Stamp)
	c.String(&r.Cursor, txn.MaxKeySize)
	c.Uint((*uint64)(&r.Advanced))
	c.String(&r.Problem, maxRestoreProblem)
	for _, n := range []*int64{&r.Checked, &r.Restored, &r.Deleted, &r.Skipped} {
		c.Size(n)
	}
}

func RestoreKey(bucket string) []byte { return txn.RowKey(txn.RowRestore, []byte(bucket)) }

// restoreStamp returns the Stamp for a restore that begins now. The result is always later than u.Stamp, the time
// of the bucket's last change, even if u.Stamp is far ahead of the clock.
//
// When u.Stamp is far ahead, an ordinary write resets it to the clock's time and marks the modification times of
// all existing versions as unreliable. A restore must not do that, because it uses those times to select the
// versions to restore.
func restoreStamp(u *objects.UsageRow, now time.Time) time.Time {
	next := u.Stamp.Add(time.Millisecond)
	if now = now.Truncate(time.Millisecond); now.After(next) {
		return now
	}
	return next
}

// refusal returns the reason why the restore cannot begin now, or nil if it can.
func (q *RestoreRequest) refusal(b *objects.Bucket, u *objects.UsageRow, now time.Time) error {
	switch {
	case b.Restoring:
		return txn.ErrBucketRestoring
	case b.Migrating:
		return txn.ErrMigrating
	// only checked at the start: if the bucket becomes read-only later, the restore must still finish, so that the
	// bucket reopens
	case b.ReadOnly() != nil:
		return b.ReadOnly()
	case b.Versioning != objects.VersioningEnabled:
		return txn.ErrBucketState
	case !q.To.Before(restoreStamp(u, now)):
		return txn.ErrFutureRestore
	case q.To.Before(u.Horizon) && !q.Inexact:
		return txn.ErrBeforeHorizon
	}
	return nil
}

// BeginRestore is the command that closes a bucket to clients and stores a new BucketRestore.
type BeginRestore struct {
	Request layout.RequestID
	RestoreRequest
}

func (*BeginRestore) CommandKind() txn.Kind { return txn.KindBeginRestore }
func (x *BeginRestore) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.RestoreRequest.Code(c)
}

func (x *BeginRestore) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version7, x.Request, func() (txn.Result, error) {
		b, res, err := m.OpenBucket(x.Bucket)
		if access.Refused(res, err) {
			return res, err
		}
		if why := x.refusal(&b.Bucket, &b.UsageRow, m.Now); why != nil {
			return txn.Refuse(why), nil
		}
		b.Stamp, b.Restoring = restoreStamp(&b.UsageRow, m.Now), true
		r := BucketRestore{ID: x.Request, RestoreRequest: x.RestoreRequest, Stamp: b.Stamp, Advanced: m.Meta.Time}
		res.Payload, err = codec.Encode(r.Code)
		return res, errors.Join(err, b.SaveBucket(), m.Put(RestoreKey(b.Name), r.Code))
	})
}

// RestorePosition holds the restore ID and the cursor that a command expects the bucket's restore to have. A step
// advances the cursor, so if the same step appears in the log twice, the second one no longer matches and is
// rejected.
type RestorePosition struct {
	Bucket string
	ID     layout.RequestID
	Cursor string
}

func (r BucketRestore) Position() RestorePosition { return RestorePosition{r.Bucket, r.ID, r.Cursor} }

func (p *RestorePosition) Code(c *codec.Coder) {
	c.String(&p.Bucket, txn.MaxNameSize)
	c.Fixed(p.ID[:])
	c.String(&p.Cursor, txn.MaxKeySize)
}

// runningRestore returns the restore with this ID, or nil if it is not running.
func runningRestore(m *objects.Machine, bucket string, id layout.RequestID) (*BucketRestore, error) {
	var r BucketRestore
	if found, err := m.Get(RestoreKey(bucket), r.Code); err != nil || !found || r.ID != id || r.State != RestoreRunning {
		return nil, err
	}
	return &r, nil
}

// endRestore stores the final state of a restore and reopens the bucket.
func endRestore(m *objects.Machine, r *BucketRestore, state RestoreState) error {
	var b objects.Bucket
	if err := txn.Find(m.Batch, txn.BucketKey(r.Bucket), b.Code, codec.ErrMalformed); err != nil {
		return err
	}
	b.Restoring, r.State, r.Problem = false, state, ""
	return errors.Join(m.Put(txn.BucketKey(r.Bucket), b.Code), m.Put(RestoreKey(r.Bucket), r.Code))
}

// StepRestore is the command that carries out a RestorePlan. The last step reopens the bucket.
type StepRestore struct {
	At               RestorePosition
	Changes          []RestoreChange
	Checked, Skipped int64
	Next             string // the new cursor; "" in the last step
}

func (*StepRestore) CommandKind() txn.Kind { return txn.KindStepRestore }
func (x *StepRestore) Code(c *codec.Coder) {
	x.At.Code(c)
	codec.List(c, &x.Changes, maxRestoreChanges, (*RestoreChange).Code)
	codec.Uint(c, &x.Checked, maxRestoreChecks)
	codec.Uint(c, &x.Skipped, maxRestoreChanges)
	c.String(&x.Next, txn.MaxKeySize)
}

func (x *StepRestore) Apply(m *objects.Machine) (txn.Result, error) {
	r, err := runningRestore(m, x.At.Bucket, x.At.ID)
	if err != nil || r == nil || r.Cursor != x.At.Cursor {
		return txn.Refuse(txn.ErrRestoreChanged), err
	}
	b, res, err := m.OpenBucket(r.Bucket)
	if access.Refused(res, err) {
		return res, err
	}
	versions, valid, err := x.versions(m, r)
	if err != nil || !valid {
		return txn.Refuse(txn.ErrInvalid), err
	}
	// b.Push uses b.Stamp as the modification time of each version, and setting Stamped keeps it from advancing
	// b.Stamp first. All versions thus get the time r.Stamp: b.Stamp still has that value, because the bucket is
	// closed to other writes.
	b.Stamped = true
	for i := range versions {
		if err := r.push(m, b, &versions[i]); err != nil {
			return txn.Result{}, err
		}
	}
	if err := b.Save(); err != nil {
		return txn.Result{}, err
	}
	r.Checked, r.Skipped, r.Advanced, r.Problem = r.Checked+x.Checked, r.Skipped+x.Skipped, m.Meta.Time, ""
	if r.Cursor = x.Next; x.Next != "" {
		return txn.Result{}, m.Put(RestoreKey(r.Bucket), r.Code)
	}
	return txn.Result{}, errors.Join(endRestore(m, r, RestoreDone), m.Note(topology.Event{Kind: EventBucketRestore, At: m.Now,
		Reason: fmt.Sprintf("restored bucket %q to %s: %d keys restored, %d deleted, %d skipped; a restore to %s undoes it",
			r.Bucket, r.To.Format(time.RFC3339Nano), r.Restored, r.Deleted, r.Skipped, r.UndoTo().Format(time.RFC3339Nano))}))
}

// versions returns the object versions and delete markers that the step adds. It validates the whole step before
// anything is written, because the state machine does not roll back the writes of a command that is rejected.
func (x *StepRestore) versions(m *objects.Machine, r *BucketRestore) (all []objects.Object, valid bool, err error) {
	last := r.Cursor
	for _, c := range x.Changes {
		if c.Key <= last || !strings.HasPrefix(c.Key, r.Prefix) {
			return nil, false, nil
		}
		last = c.Key
		if c.Delete {
			all = append(all, objects.Object{Bucket: r.Bucket, Key: c.Key, DeleteMarker: true})
			continue
		}
		var v objects.VersionRow
		found, err := m.Get(objects.VersionKey(r.Bucket, c.Key, c.Seq), v.Code)
		if err != nil || !found || v.DeleteMarker || (len(v.DataKey) == 0) != (len(c.DataKey) == 0) {
			return nil, false, err
		}
		v.VersionID, v.Seq, v.Lock, v.DataKey = "", 0, objects.Lock{}, c.DataKey
		all = append(all, v.Object)
	}
	return all, x.Next == "" || x.Next >= last && x.Next > r.Cursor, nil
}

// push makes o the current version of its key. It ignores quotas, because a half-restored bucket would be worse
// than a bucket that exceeds its quota.
func (r *BucketRestore) push(m *objects.Machine, b *objects.BucketState, o *objects.Object) error {
	p, res, err := b.PlanPush(o)
	// cannot happen: with versioning enabled, adding a version deletes no other version, so no object lock can
	// forbid it
	if access.Refused(res, err) {
		return cmp.Or(err, res.Err())
	}
	if o.DeleteMarker {
		r.Deleted++
	} else {
		r.Restored++
		err = m.AddName(o.ID)
	}
	return errors.Join(err, b.Push(p, o, r.ID, objects.ChangeCopy))
}

// HaltRestore is the command that records a problem with a restore, or aborts the restore. If Problem is set, it
// is stored as the reason why the restore cannot advance, provided that the cursor is still At.Cursor. If Problem
// is empty, the restore is aborted and At.Cursor is ignored. The command is accepted even when the registry is out
// of space.
type HaltRestore struct {
	At      RestorePosition
	Problem string
}

func (*HaltRestore) CommandKind() txn.Kind { return txn.KindHaltRestore }
func (x *HaltRestore) Code(c *codec.Coder) {
	x.At.Code(c)
	c.String(&x.Problem, maxRestoreProblem)
}

func (x *HaltRestore) Apply(m *objects.Machine) (txn.Result, error) {
	r, err := runningRestore(m, x.At.Bucket, x.At.ID)
	switch {
	case err != nil || r == nil || x.Problem != "" && r.Cursor != x.At.Cursor:
		return txn.Refuse(txn.ErrRestoreChanged), err
	case x.Problem == "":
		return txn.Result{}, endRestore(m, r, RestoreAborted)
	case x.Problem == r.Problem:
		return txn.Result{}, nil
	}
	r.Problem = x.Problem
	return txn.Result{}, errors.Join(m.Put(RestoreKey(r.Bucket), r.Code),
		m.Note(topology.Event{Kind: EventBucketRestore, At: m.Now, Reason: fmt.Sprintf("the restore of bucket %q is stalled: %s", r.Bucket, r.Problem)}))
}

// BeginRestore starts a restore and closes the bucket to clients. The caller, or any later leader, then calls
// PlanRestore and StepRestore until the restore is done. BeginRestore returns ErrBucketState unless versioning is
// enabled.
func (r *Catalog) BeginRestore(ctx context.Context, req RestoreRequest) (started BucketRestore, err error) {
	err = r.db.ProposeFor(ctx, &BeginRestore{Request: layout.NewRequestID(), RestoreRequest: req}, started.Code)
	return started, err
}

// CheckRestore returns the error that BeginRestore would return at the given time.
func (r *Catalog) CheckRestore(ctx context.Context, req RestoreRequest, now time.Time) error {
	b, u, err := BucketHistory(ctx, r.db, req.Bucket)
	if err != nil {
		return err
	}
	return req.refusal(&b, &u, now)
}

// RestoreHorizon returns the bucket's horizon: the earliest time to which it can be restored exactly. Versions
// that were current before then may have been permanently deleted. The result is zero if the bucket was never
// versioned.
func (r *Catalog) RestoreHorizon(ctx context.Context, bucket string) (time.Time, error) {
	_, u, err := BucketHistory(ctx, r.db, bucket)
	return u.Horizon, err
}

func BucketHistory(ctx context.Context, db *txn.Client, bucket string) (b objects.Bucket, u objects.UsageRow, err error) {
	err = db.Read(ctx, func(rows pebble.Reader) error {
		_, err := txn.GetRow(rows, objects.UsageKey(bucket), u.Code)
		return cmp.Or(err, txn.Find(rows, txn.BucketKey(bucket), b.Code, txn.ErrBucketNotFound))
	})
	return b, u, err
}

// StepRestore carries out the plan p, which must have been made for the keys that follow `at.Cursor`. It returns
// ErrRestoreChanged if the restore has advanced or ended since. That error does not prove that the plan was not
// applied: if the command was proposed twice, the first proposal may have succeeded.
func (r *Catalog) StepRestore(ctx context.Context, at BucketRestore, p RestorePlan) error {
	return r.db.Do(ctx, p.Step(at))
}

func (p RestorePlan) Step(at BucketRestore) *StepRestore {
	return &StepRestore{At: at.Position(), Changes: p.Changes, Checked: p.Checked, Skipped: int64(len(p.Skipped)), Next: p.Next}
}

// StallRestore records why the restore cannot advance. The next successful step clears the problem.
func (r *Catalog) StallRestore(ctx context.Context, at BucketRestore, problem string) error {
	if len(problem) > maxRestoreProblem {
		problem = strings.ToValidUTF8(problem[:maxRestoreProblem], "")
	}
	if problem == "" || problem == at.Problem {
		return nil
	}
	return r.db.Do(ctx, &HaltRestore{At: at.Position(), Problem: problem})
}

// AbortRestore stops a restore and reopens the bucket. Keys that were already restored stay restored. It returns
// the final state of the restore, which is RestoreDone if the restore finished first. It returns ErrNoRestore if
// no restore is running.
func (r *Catalog) AbortRestore(ctx context.Context, bucket string) (BucketRestore, error) {
	at, err := r.BucketRestore(ctx, bucket)
	if err != nil || at.State != RestoreRunning {
		return at, cmp.Or(err, txn.ErrNoRestore)
	}
	if err := r.db.Do(ctx, &HaltRestore{At: at.Position()}); err != nil && !errors.Is(err, txn.ErrRestoreChanged) {
		return at, err
	}
	return r.BucketRestore(ctx, bucket)
}

// BucketRestore returns the running or most recent restore of a bucket, or ErrNoRestore.
func (r *Catalog) BucketRestore(ctx context.Context, bucket string) (restore BucketRestore, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		return cmp.Or(txn.Find(rows, txn.BucketKey(bucket), nil, txn.ErrBucketNotFound), txn.Find(rows, RestoreKey(bucket), restore.Code, txn.ErrNoRestore))
	})
	return restore, err
}

// RunningRestores returns the running restores in this node's copy of the registry, which may lag.
func (r *Catalog) RunningRestores() (running []BucketRestore, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		return txn.Each(rows, txn.RowRestore, (*BucketRestore).Code, func(restore BucketRestore) {
			if restore.State == RestoreRunning {
				running = append(running, restore)
			}
		})
	})
	return running, err
}
