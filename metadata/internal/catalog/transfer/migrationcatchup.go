package transfer

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// renumberBy is the amount by which freeSeq lowers the change numbers of imported versions. A change number (Seq)
// orders the versions of a key. The gap leaves space for further insertions.
const renumberBy = 1024

// CatchUp is the command that fixes one difference between a bucket and the object store that it is being migrated
// from. It imports a version that the bucket lacks, or removes an imported version that the source has deleted. A
// version is imported as a stub, which has metadata only; its data is copied later.
//
// The caller found the difference by comparing both listings, and passes the Verdict of that comparison. The
// command evaluates the version again, so a client's change in the meantime takes precedence, and a duplicate does
// nothing.
type CatchUp struct {
	Job     MigrationRef
	State   objects.MigrationState
	Version objects.SourceVersion
	Verdict Verdict           // VerdictSame means that the version is to be removed
	Above   objects.VersionID // the next newer imported version of the key; "" if there is none
}

func (*CatchUp) CommandKind() txn.Kind { return txn.KindCatchUp }
func (x *CatchUp) Code(c *codec.Coder) {
	x.Job.Code(c)
	codec.Uint(c, &x.State, objects.MigrationCanceling)
	x.Version.Code(c)
	codec.Uint(c, &x.Verdict, VerdictUnknown)
	x.Above.Code(c)
}

func (x *CatchUp) Apply(m *objects.Machine) (txn.Result, error) {
	if m.Meta.Version() < txn.Version8 {
		return txn.Refuse(txn.ErrNotYet), nil
	}
	b, j, r, err := openMigrationIn(m, x.Job, x.State)
	if access.Refused(r, err) {
		return r, err
	}
	if checkSourceVersion(&x.Version, "", j.Versioning) != nil || x.Verdict == VerdictSettled || x.Verdict == VerdictConflict {
		return txn.Refuse(txn.ErrInvalid), nil //nolint:nilerr // a refusal is a result
	}
	verdict, old, err := classifyVersion(j, m.Batch, &x.Version)
	switch removes := x.Verdict == VerdictSame; {
	case err != nil:
		return txn.Result{}, err
	case removes && old == nil, !removes && verdict == VerdictSame:
		return txn.Result{}, nil
	case verdict != x.Verdict:
		return txn.Refuse(txn.ErrObjectChanged), nil
	}
	if r, err := mayRemoveImport(b, j, old); access.Refused(r, err) {
		return r, err
	}
	if x.Verdict != VerdictSame {
		return x.add(b, j, old)
	}
	return txn.Result{}, errors.Join(removeImport(b, j, old), saveCatchUp(b, j))
}

func (x *CatchUp) add(b *objects.BucketState, j *objects.Migration, old *objects.VersionRow) (txn.Result, error) {
	o := objectOf(&x.Version, b.Name)
	delta := (&objects.VersionRow{Object: o, Current: true}).Usage()
	if old != nil {
		delta = delta.Minus(old.Usage())
	}
	if j.Total.Bytes+o.Size > MaxIndexedBytes {
		return txn.Refuse(txn.ErrInvalid), nil
	}
	if r, err := b.M.Admit(objects.UsageChange{Bucket: b, Delta: delta}); access.Refused(r, err) {
		return r, err
	}
	var superseded time.Time
	if b.Versioning != objects.Unversioned {
		if o.Seq = objects.FirstSeq - 1; x.Above != "" {
			above, err := objects.FindVersion(b.M.Batch, b.Name, o.Key, x.Above)
			if above == nil || !above.Imported() || above.Seq == 1 || x.Above == o.Version() {
				return txn.Refuse(txn.ErrObjectChanged), err
			}
			o.Seq, superseded = above.Seq-1, above.Modified
		}
		if old == nil || old.Seq != o.Seq {
			if r, err := freeSeq(b, o.Key, o.Seq); access.Refused(r, err) {
				return r, err
			}
		}
	}
	var err error
	if old != nil {
		err = removeImport(b, j, old)
	}
	return txn.Result{}, errors.Join(err, insertImport(b, j, &o, superseded), saveCatchUp(b, j))
}

// freeSeq succeeds if no version of the key has the change number seq. Otherwise it works towards freeing that
// number: it lowers the numbers of up to MaxStubs versions, without changing their order, and rejects the command
// with ErrNoSlot. The caller repeats the command until seq is free.
func freeSeq(b *objects.BucketState, key string, seq uint64) (txn.Result, error) {
	current, err := b.Current(key)
	if current == nil {
		return txn.Result{}, err
	}
	var run []uint64 // the versions to renumber, newest first; the last is above a gap wider than renumberBy
	if current.Seq == seq {
		run = append(run, seq)
	}
	err = txn.ScanRange(b.M.Batch, objects.VersionKey(b.Name, key, seq), txn.Successor(objects.KeyVersionsPrefix(b.Name, key)), func(row, _ []byte) error {
		next := ^binary.BigEndian.Uint64(row[len(row)-8:])
		if len(run) == 0 && next != seq || len(run) > 0 && run[len(run)-1]-next > renumberBy {
			return txn.ErrStop
		}
		run = append(run[max(0, len(run)+1-MaxStubs):], next)
		return nil
	})
	switch {
	case err != nil || len(run) == 0:
		return txn.Result{}, err
	case run[len(run)-1] <= renumberBy:
		return txn.Refuse(txn.ErrInvalid), nil
	}
	for _, from := range slices.Backward(run) {
		v := current
		if from != current.Seq {
			v = &objects.VersionRow{}
			err = txn.Find(b.M.Batch, objects.VersionKey(b.Name, key, from), v.Code, codec.ErrMalformed)
		}
		if err == nil {
			err = renumber(b, v, from-renumberBy)
		}
		if err != nil {
			return txn.Result{}, err
		}
	}
	return txn.Refuse(txn.ErrNoSlot), nil
}

func renumber(b *objects.BucketState, v *objects.VersionRow, seq uint64) error {
	moved := *v
	moved.Seq = seq
	err := errors.Join(b.Remove(v, false), b.Insert(&moved))
	if err != nil || v.Stub == objects.NoStub {
		return err
	}
	failure := objects.CodeFailure(new(string))
	if err := txn.Find(b.M.Batch, objects.StubKey(&v.Object), failure, codec.ErrMalformed); err != nil {
		return err
	}
	return errors.Join(b.M.Delete(objects.StubKey(&v.Object)), b.M.Put(objects.StubKey(&moved.Object), failure))
}

// mayRemoveImport returns a rejection if v must not be removed, because a client wrote or locked it, or because
// its data has been copied and it is under object lock. v may be nil.
func mayRemoveImport(b *objects.BucketState, j *objects.Migration, v *objects.VersionRow) (txn.Result, error) {
	if v == nil {
		return txn.Result{}, nil
	}
	t, err := objects.TraceOf(b.M.Batch, b.Name, v.Key, v.Version())
	copied := v.Stub == objects.NoStub && !v.DeleteMarker
	switch {
	case err != nil, !j.Owns(&v.Object, t), v.DeleteMarker && j.Markers == 0, copied && (j.Copied.Versions == 0 || j.Copied.Bytes < v.Size):
		return txn.Refuse(txn.ErrObjectChanged), err
	case v.Stub == objects.NoStub:
		return b.MayDestroy(v, false)
	case j.Tracked:
		return b.MayDropStub(v)
	}
	return b.CheckLock(v.Lock, false) // a client may have set this lock
}

// removeImport removes a version from the bucket and from the migration's counters, as if it had never been
// imported.
func removeImport(b *objects.BucketState, j *objects.Migration, v *objects.VersionRow) (err error) {
	switch {
	case v.DeleteMarker:
		j.Markers--
	case v.Stub != objects.NoStub:
		j.Total.Add(-1, v.Size)
		err = b.M.EndStub(j, &v.Object, &objects.Amount{})
	default:
		j.Total.Add(-1, v.Size)
		j.Copied.Add(-1, v.Size)
		name := objects.TraceKey(b.Name, objects.TraceUnverified, v.Key, v.Version())
		var unverified bool
		if unverified, err = b.M.Has(name); unverified {
			j.SizeOnly, err = j.SizeOnly-1, b.M.Delete(name)
		}
		err = errors.Join(err, b.Release(v))
	}
	if err = errors.Join(err, b.Remove(v, false)); err != nil || !v.Current {
		return err
	}
	below, err := objects.VersionBelow(b.M.Batch, v)
	if below == nil || err != nil {
		return err
	}
	err = b.Remove(below, false)
	below.Current, below.Superseded = true, time.Time{}
	return errors.Join(err, b.Insert(below))
}

func insertImport(b *objects.BucketState, j *objects.Migration, o *objects.Object, superseded time.Time) error {
	err := insertAtSeq(b, o, superseded)
	if name := objects.TraceKey(b.Name, objects.TraceChange, o.Key, o.Version()); !b.Indexing && o.VersionID == "" {
		err = errors.Join(err, b.M.Put(name, new(objects.VersionTrace).Code))
	}
	if j.Added++; o.DeleteMarker {
		j.Markers++
		return err
	}
	j.Total.Add(1, o.Size)
	j.Left.Add(1, o.Size)
	return errors.Join(err, b.M.Put(objects.StubKey(o), objects.CodeFailure(new(string))))
}

// saveCatchUp stores the bucket's counters and the migration. The bucket's history has changed, so it also
// advances Horizon, the earliest time to which the bucket can be restored exactly.
func saveCatchUp(b *objects.BucketState, j *objects.Migration) (err error) {
	if b.Versioning != objects.Unversioned {
		err = b.Tick()
		b.Horizon = b.Stamp
	}
	return errors.Join(err, b.Save(), b.M.Put(objects.MigrationKey(b.Name), j.Code))
}

// ImportVersion imports a source version for which a comparison returned VerdictMissing, VerdictUnknown,
// VerdictNewer or VerdictOlder. Among the versions of its key, it becomes the next older one after the imported
// version with the ID newerID. If newerID is "", it becomes the newest imported version. Versions that clients
// wrote always stay newer.
//
// ImportVersion returns ErrObjectChanged if the verdict no longer holds, and ErrObjectLocked if the version to be
// replaced is locked.
func (r *Catalog) ImportVersion(ctx context.Context, j objects.Migration, s objects.SourceVersion, verdict Verdict, newerID objects.VersionID) error {
	if err := checkSourceVersion(&s, "", j.Versioning); err != nil {
		return err
	}
	if verdict == VerdictSame {
		return nil
	}
	for {
		if err := r.db.Do(ctx, &CatchUp{RefOfMigration(&j), j.State, s, verdict, newerID}); !errors.Is(err, txn.ErrNoSlot) {
			return err
		}
	}
}

// RemoveImport permanently removes an imported version, as returned by Catalog.Imports. It returns the same errors
// as ImportVersion.
func (r *Catalog) RemoveImport(ctx context.Context, j objects.Migration, s objects.SourceVersion) error {
	return r.db.Do(ctx, &CatchUp{Job: RefOfMigration(&j), State: j.State, Version: s, Verdict: VerdictSame})
}
