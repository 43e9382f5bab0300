package catalog

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// errNoSlot means that a step has renumbered some versions, and that the command must be repeated.
var errNoSlot = errors.New("the older versions of the key are being renumbered")

// renumberBy is how many change numbers are freed at once among the imports of a key.
const renumberBy = 1024

// catchUp indexes one more version of the source, or removes one that the source has deleted. It
// decides again what the comparison decided, so a client's change in between wins, and a repeat does nothing.
type catchUp struct {
	Job     migrationRef
	State   MigrationState
	Version SourceVersion
	Verdict Verdict   // of the comparison; VerdictSame removes the version
	Above   VersionID // the next newer import of the key; "" if there is none
}

func (*catchUp) kind() commandKind { return kindCatchUp }
func (x *catchUp) code(c *codec.Coder) {
	x.Job.code(c)
	codec.Uint(c, &x.State, MigrationCanceling)
	x.Version.code(c)
	codec.Uint(c, &x.Verdict, VerdictUnknown)
	x.Above.code(c)
}

func (x *catchUp) apply(m *Machine) (Result, error) {
	if m.meta.version() < Version8 {
		return refuse(ErrNotYet), nil
	}
	b, j, r, err := m.openMigrationIn(x.Job, x.State)
	if refused(r, err) {
		return r, err
	}
	if x.Version.check("", j.Versioning) != nil || x.Verdict == VerdictSettled || x.Verdict == VerdictConflict {
		return refuse(ErrInvalid), nil //nolint:nilerr // a refusal is a result
	}
	verdict, old, err := j.classify(m.batch, &x.Version)
	switch removes := x.Verdict == VerdictSame; {
	case err != nil:
		return Result{}, err
	case removes && old == nil, !removes && verdict == VerdictSame:
		return Result{}, nil
	case verdict != x.Verdict:
		return refuse(ErrObjectChanged), nil
	}
	if r, err := b.mayRemoveImport(j, old); refused(r, err) {
		return r, err
	}
	if x.Verdict != VerdictSame {
		return x.add(b, j, old)
	}
	return Result{}, errors.Join(b.removeImport(j, old), b.saveCatchUp(j))
}

func (x *catchUp) add(b *bucketState, j *Migration, old *versionRow) (Result, error) {
	o := x.Version.object(b.Name)
	delta := (&versionRow{Object: o, current: true}).usage()
	if old != nil {
		delta = delta.minus(old.usage())
	}
	if j.Total.Bytes+o.Size > maxIndexedBytes {
		return refuse(ErrInvalid), nil
	}
	if r, err := b.m.admit(usageChange{b, delta}); refused(r, err) {
		return r, err
	}
	var superseded time.Time
	if b.Versioning != Unversioned {
		if o.Seq = firstSeq - 1; x.Above != "" {
			above, err := findVersion(b.m.batch, b.Name, o.Key, x.Above)
			if above == nil || !above.imported() || above.Seq == 1 || x.Above == o.Version() {
				return refuse(ErrObjectChanged), err
			}
			o.Seq, superseded = above.Seq-1, above.Modified
		}
		if old == nil || old.Seq != o.Seq {
			if r, err := b.freeSeq(o.Key, o.Seq); refused(r, err) {
				return r, err
			}
		}
	}
	var err error
	if old != nil {
		err = b.removeImport(j, old)
	}
	return Result{}, errors.Join(err, b.insertImport(j, &o, superseded), b.saveCatchUp(j))
}

// freeSeq succeeds if no version of a key has a change number. Otherwise it moves up to maxStubs
// versions down, without changing their order, and refuses with errNoSlot.
func (b *bucketState) freeSeq(key string, seq uint64) (Result, error) {
	current, err := b.current(key)
	if current == nil {
		return Result{}, err
	}
	var run []uint64 // the last versions above the first wide gap, newest first
	if current.Seq == seq {
		run = append(run, seq)
	}
	err = scanRange(b.m.batch, versionKey(b.Name, key, seq), successor(keyVersionsPrefix(b.Name, key)), func(row, _ []byte) error {
		next := ^binary.BigEndian.Uint64(row[len(row)-8:])
		if len(run) == 0 && next != seq || len(run) > 0 && run[len(run)-1]-next > renumberBy {
			return errStop
		}
		run = append(run[max(0, len(run)+1-maxStubs):], next)
		return nil
	})
	switch {
	case err != nil || len(run) == 0:
		return Result{}, err
	case run[len(run)-1] <= renumberBy:
		return refuse(ErrInvalid), nil
	}
	for _, from := range slices.Backward(run) {
		v := current
		if from != current.Seq {
			v = &versionRow{}
			err = find(b.m.batch, versionKey(b.Name, key, from), v.code, codec.ErrMalformed)
		}
		if err == nil {
			err = b.renumber(v, from-renumberBy)
		}
		if err != nil {
			return Result{}, err
		}
	}
	return refuse(errNoSlot), nil
}

func (b *bucketState) renumber(v *versionRow, seq uint64) error {
	moved := *v
	moved.Seq = seq
	err := errors.Join(b.remove(v, false), b.insert(&moved))
	if err != nil || v.Stub == NoStub {
		return err
	}
	failure := codeFailure(new(string))
	if err := find(b.m.batch, stubKey(&v.Object), failure, codec.ErrMalformed); err != nil {
		return err
	}
	return errors.Join(b.m.delete(stubKey(&v.Object)), b.m.put(stubKey(&moved.Object), failure))
}

// mayRemoveImport protects what clients wrote or locked, and copies that are locked. v may be nil.
func (b *bucketState) mayRemoveImport(j *Migration, v *versionRow) (Result, error) {
	if v == nil {
		return Result{}, nil
	}
	t, err := traceOf(b.m.batch, b.Name, v.Key, v.Version())
	copied := v.Stub == NoStub && !v.DeleteMarker
	switch {
	case err != nil, !j.owns(&v.Object, t), v.DeleteMarker && j.Markers == 0, copied && (j.Copied.Versions == 0 || j.Copied.Bytes < v.Size):
		return refuse(ErrObjectChanged), err
	case v.Stub == NoStub:
		return b.mayDestroy(v, false)
	case j.Tracked:
		return b.mayDropStub(v)
	}
	return b.checkLock(v.Lock, false) // a client may have set it
}

// removeImport takes a version out of the bucket and the counters, as if it had never been indexed.
func (b *bucketState) removeImport(j *Migration, v *versionRow) (err error) {
	switch {
	case v.DeleteMarker:
		j.Markers--
	case v.Stub != NoStub:
		j.Total.add(-1, v.Size)
		err = b.m.endStub(j, &v.Object, &Amount{})
	default:
		j.Total.add(-1, v.Size)
		j.Copied.add(-1, v.Size)
		name := traceKey(b.Name, traceUnverified, v.Key, v.Version())
		var unverified bool
		if unverified, err = b.m.has(name); unverified {
			j.SizeOnly, err = j.SizeOnly-1, b.m.delete(name)
		}
		err = errors.Join(err, b.release(v))
	}
	if err = errors.Join(err, b.remove(v, false)); err != nil || !v.current {
		return err
	}
	below, err := versionBelow(b.m.batch, v)
	if below == nil || err != nil {
		return err
	}
	err = b.remove(below, false)
	below.current, below.Superseded = true, time.Time{}
	return errors.Join(err, b.insert(below))
}

func (b *bucketState) insertImport(j *Migration, o *Object, superseded time.Time) error {
	err := b.insertAtSeq(o, superseded)
	if name := traceKey(b.Name, traceChange, o.Key, o.Version()); !b.Indexing && o.VersionID == "" {
		err = errors.Join(err, b.m.put(name, new(versionTrace).code))
	}
	if j.Added++; o.DeleteMarker {
		j.Markers++
		return err
	}
	j.Total.add(1, o.Size)
	j.Left.add(1, o.Size)
	return errors.Join(err, b.m.put(stubKey(o), codeFailure(new(string))))
}

// saveCatchUp also records that earlier times can no longer be restored exactly.
func (b *bucketState) saveCatchUp(j *Migration) (err error) {
	if b.Versioning != Unversioned {
		err = b.tick()
		b.Horizon = b.Stamp
	}
	return errors.Join(err, b.save(), b.m.put(migrationKey(b.Name), j.code))
}

// ImportVersion indexes a version that a comparison has found missing, unknown, newer or older. It
// goes directly below the import with the ID above, or above all imports if that is "". What clients
// wrote stays newer. It returns ErrObjectChanged if the verdict no longer holds, and ErrObjectLocked
// if the version to be replaced is locked.
func (r *Catalog) ImportVersion(ctx context.Context, j Migration, s SourceVersion, verdict Verdict, above VersionID) error {
	if err := s.check("", j.Versioning); err != nil {
		return err
	}
	if verdict == VerdictSame {
		return nil
	}
	for {
		if err := r.do(ctx, &catchUp{j.ref(), j.State, s, verdict, above}); !errors.Is(err, errNoSlot) {
			return err
		}
	}
}

// RemoveImport permanently removes a version that Imports has returned, with the errors of ImportVersion.
func (r *Catalog) RemoveImport(ctx context.Context, j Migration, s SourceVersion) error {
	return r.do(ctx, &catchUp{Job: j.ref(), State: j.State, Version: s, Verdict: VerdictSame})
}
