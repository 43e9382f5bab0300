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

// A migration imports the object versions of a bucket in another object store, the source. Each version is first
// imported as a stub, which has only metadata, and its data is copied later. The migration then compares the two
// buckets, and gives each source version a Verdict, such as "same" or "missing". This file fixes the differences
// that a comparison finds.
//
// The versions of a key are ordered by their change number (Seq), and the newest has the highest. Imported
// versions have numbers below objects.FirstSeq, and versions that clients write have numbers above it.

// renumberBy is the amount by which freeSeq lowers the change numbers of imported versions. It is large so that
// further versions can be inserted without renumbering again.
const renumberBy = 1024

// CatchUp is the command that fixes one difference between a bucket and the source of its migration. It either
// imports a version that the bucket lacks, or removes an imported version that the source has deleted.
//
// The caller passes the Verdict from its comparison. The command computes the verdict again, and changes nothing
// if the two verdicts differ. It therefore never undoes a change that a client has made since the comparison, and
// a duplicate of the command has no effect.
type CatchUp struct {
	Job     MigrationRef
	State   objects.MigrationState
	Version objects.SourceVersion
	// VerdictSame requests the removal of Version, provided that the bucket still has exactly that version; other
	// verdicts request its import
	Verdict Verdict
	Above   objects.VersionID // the imported version of the same key that is directly newer than Version; "" if there is none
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
	superseded, r, err := placeImport(b, &o, old, x.Above)
	if access.Refused(r, err) {
		return r, err
	}
	if old != nil {
		err = removeImport(b, j, old)
	}
	return txn.Result{}, errors.Join(err, insertImport(b, j, &o, superseded), saveCatchUp(b, j))
}

// placeImport gives o the change number directly below the import aboveID, or the highest of all imports if that is "".
// It returns the time of the version above. `old` is the version that o will replace, or nil.
func placeImport(b *objects.BucketState, o *objects.Object, old *objects.VersionRow, aboveID objects.VersionID) (superseded time.Time, r txn.Result, err error) {
	if b.Versioning == objects.Unversioned {
		return superseded, r, nil
	}
	if o.Seq = objects.FirstSeq - 1; aboveID != "" {
		above, err := objects.FindVersion(b.M.Batch, b.Name, o.Key, aboveID)
		if above == nil || !above.Imported() || above.Seq == 1 || aboveID == o.Version() {
			return superseded, txn.Refuse(txn.ErrObjectChanged), err
		}
		o.Seq, superseded = above.Seq-1, above.Modified
	}
	if old == nil || old.Seq != o.Seq {
		r, err = freeSeq(b, o.Key, o.Seq)
	}
	return superseded, r, err
}

// freeSeq makes the change number seq available for a new version of the key. It returns success if no version has
// that number.
//
// If a version has it, that version's number must be lowered by renumberBy. To preserve the order of the versions,
// the next older version must be lowered too if its number is within renumberBy, and so on. One call lowers at
// most MaxStubs of these versions, starting with the oldest, and then returns a result with ErrNoSlot. This is the
// only rejection after which the registry has changed. The caller repeats the command until seq is free.
func freeSeq(b *objects.BucketState, key string, seq uint64) (txn.Result, error) {
	current, err := b.Current(key)
	if current == nil {
		return txn.Result{}, err
	}
	// the change numbers to lower, highest first; after the scan, no version has a number within renumberBy below
	// the last one
	var run []uint64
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
	failure := new(objects.StubFailure).Code
	if err := txn.Find(b.M.Batch, objects.StubKey(&v.Object), failure, codec.ErrMalformed); err != nil {
		return err
	}
	return errors.Join(b.M.Delete(objects.StubKey(&v.Object)), b.M.Put(objects.StubKey(&moved.Object), failure))
}

// mayRemoveImport returns a rejection if v must not be removed. That is the case if a client wrote v, or if an
// object lock protects v. A lock that came from the source is ignored while v is a stub, provided that the
// migration has recorded which locks clients have set (j.Tracked). If v is nil, mayRemoveImport returns success.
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
	return b.CheckLock(v.Lock, false) // the migration has not recorded which locks clients have set, so every lock is enforced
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
	return errors.Join(err, unlinkVersion(b, v))
}

// unlinkVersion removes the rows of a version. If it was current, the next older one takes its place.
func unlinkVersion(b *objects.BucketState, v *objects.VersionRow) error {
	if err := b.Remove(v, false); err != nil || !v.Current {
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
	return errors.Join(err, b.M.Put(objects.StubKey(o), new(objects.StubFailure).Code))
}

// saveCatchUp stores the bucket's counters and the migration. It also advances Horizon, the earliest time to which
// a point-in-time restore can return the bucket exactly. Adding or removing an old version makes the bucket's
// earlier states impossible to reconstruct.
func saveCatchUp(b *objects.BucketState, j *objects.Migration) (err error) {
	if b.Versioning != objects.Unversioned {
		err = b.Tick()
		b.Horizon = b.Stamp
	}
	return errors.Join(err, b.Save(), b.M.Put(objects.MigrationKey(b.Name), j.Code))
}

// ImportVersion imports a source version for which a comparison returned VerdictMissing, VerdictUnknown,
// VerdictNewer or VerdictOlder. If the bucket has an imported version with the same key and ID, that version is
// replaced.
//
// The new version is placed directly below (older than) the imported version with the ID newerID. If newerID is
// "", it becomes the newest imported version of its key. Versions that clients wrote always stay newer.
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
