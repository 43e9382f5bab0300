package objects

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// MigrationState is the phase of a migration, which copies a bucket from another object store, the source.
//
// A migration first indexes the source: it lists the source in steps, and creates a stub for each version. A stub
// is a version whose data has not been copied yet. The migration then copies the data while clients use the
// bucket. It also compares the bucket with new listings of the source, to find versions that the first listing
// missed. The commands are in package transfer; see "Migration" in its DESIGN.md.
type MigrationState uint8

// The states. The values are stored and must not change.
const (
	MigrationIndexing  MigrationState = iota // stubs are being created; clients cannot use the bucket
	MigrationCopying                         // all stubs exist, and their data is being copied
	MigrationFinished                        // no stub is left
	MigrationCanceling                       // canceled during indexing, and the stubs are being deleted; clients cannot use the bucket
)

// Amount is a number of versions and their total size. Delete markers are not counted.
type Amount struct{ Versions, Bytes int64 }

func (a *Amount) Add(versions, size int64) {
	a.Versions, a.Bytes = a.Versions+versions, a.Bytes+versions*size
}

// ListPosition is where the listing of a source continues. The registry stores it without interpreting it.
type ListPosition struct{ Key, Version string }

func (p *ListPosition) Code(c *codec.Coder) {
	c.String(&p.Key, 2*txn.MaxKeySize) // twice the key size, because some object stores append their own data to the key in a listing marker
	c.String(&p.Version, txn.MaxKeySize)
}

// MigrationRequest is a request to fill an empty bucket from a bucket in another object store. Target is the name
// of the target that describes that source bucket.
type MigrationRequest struct {
	Bucket, Target string
	Notes          string // remarks for the operator, such as which settings are not copied

	// The settings of the source.
	Versioning       VersioningState
	ObjectLock       bool
	DefaultRetention DefaultRetention
}

// Size limits of Notes and Error, in bytes. Longer texts are truncated.
const (
	MaxMigrationNotes = 4096
	MaxMigrationError = 512
)

func Clip(text string, size int) string {
	return strings.ToValidUTF8(text[:min(len(text), size)], "")
}

func (q *MigrationRequest) Code(c *codec.Coder) {
	c.String(&q.Bucket, txn.MaxNameSize)
	c.String(&q.Target, txn.MaxNameSize)
	c.String(&q.Notes, MaxMigrationNotes)
	codec.Uint(c, &q.Versioning, VersioningSuspended)
	c.Bool(&q.ObjectLock)
	q.DefaultRetention.Code(c)
}

// Migration is the running or most recent migration of a bucket.
type Migration struct {
	ID layout.RequestID
	MigrationRequest
	State  MigrationState
	Paused bool // pauses the background task that copies the data; the state machine does not enforce the pause
	// the error that blocks the whole migration, as opposed to a single stub; the next indexing step clears it
	Error string

	Started, Indexed, Finished time.Time
	Position                   ListPosition // where the next page of the source's listing starts

	// The state machine keeps these counters exact. Total is the sum of Left, Copied, Replaced and Dropped.
	Total    Amount // all versions that were indexed so far
	Left     Amount // stubs that remain to be copied
	Copied   Amount
	Replaced Amount // stubs that clients overwrote or deleted before their data was copied
	Dropped  Amount // stubs that the migration deleted without copying their data
	Markers  int64  // delete markers that were indexed
	SizeOnly int64  // how many versions in Copied were verified only by their size, not by their ETag
	Failed   int64  // how many stubs in Left have a recorded failure

	MigrationOutcome

	Step    uint64 // the number of indexing steps so far
	Partial bool   // only some versions of the page at Position have been indexed so far
	Last    IndexedVersion
}

// IndexedVersion identifies the last version that was indexed. While the migration is being canceled, Key is
// instead the last object key whose stubs the cancellation has deleted.
type IndexedVersion struct {
	Key      string
	Seq      uint64
	Modified time.Time
}

func (j *Migration) Code(c *codec.Coder) {
	c.Fixed(j.ID[:])
	j.MigrationRequest.Code(c)
	codec.Uint(c, &j.State, MigrationCanceling)
	c.Bool(&j.Paused)
	c.String(&j.Error, MaxMigrationError)
	for _, t := range []*time.Time{&j.Started, &j.Indexed, &j.Finished} {
		c.Time(t)
	}
	j.Position.Code(c)
	for _, a := range []*Amount{&j.Total, &j.Left, &j.Copied, &j.Replaced, &j.Dropped} {
		c.Size(&a.Versions)
		c.Size(&a.Bytes)
	}
	for _, n := range []*int64{&j.Markers, &j.SizeOnly, &j.Failed} {
		c.Size(n)
	}
	c.Uint(&j.Step)
	c.Bool(&j.Partial)
	c.String(&j.Last.Key, txn.MaxKeySize)
	c.Uint(&j.Last.Seq)
	c.Time(&j.Last.Modified)
	txn.CodeEnd(c, &j.MigrationOutcome, (*MigrationOutcome).Code)
}

func MigrationKey(bucket string) []byte { return txn.RowKey(txn.RowMigration, []byte(bucket)) }

func SourceVersionOf(o *Object) *SourceVersion {
	return &SourceVersion{Key: o.Key, VersionID: o.VersionID, DeleteMarker: o.DeleteMarker, Size: o.Size, ETag: o.ETag, Modified: o.Modified}
}

// Version returns the ID as clients see it.
func (s SourceVersion) Version() VersionID { return cmp.Or(s.VersionID, NullVersion) }

// MayHaveIndexed is called for a version s that the source has and the bucket lacks. It reports whether the
// migration may have indexed s, and a client may then have deleted it without leaving a VersionTrace. That is
// possible only if j.Tracked is false. If the result is false and s has no VersionTrace, the migration has missed
// s.
func (j Migration) MayHaveIndexed(s SourceVersion) bool {
	if until := j.Reopening.IndexedUntil; !until.IsZero() {
		return s.Modified.Before(until.Add(MaxClockStep))
	}
	return !j.Tracked && j.State != MigrationIndexing && s.Key <= j.Last.Key && s.Modified.Before(j.Indexed.Add(MaxClockStep))
}

// MigrationOutcome holds the results that show whether a migration has copied everything. It needs cluster version
// 8.
type MigrationOutcome struct {
	Tracked bool // every overwrite or delete of a migrated version by a client has been recorded in a VersionTrace

	Compared    time.Time // when the bucket was last compared with the source
	Differences int64     // how many differences remained after that comparison

	Added int64 // versions and delete markers that the first listing missed, and that were added after a comparison

	Canceled  bool
	Unchecked bool // the migration was finished without a comparison

	Reopening Reopening // zero unless the migration had finished and was then started again to copy missed versions
}

func (o *MigrationOutcome) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version8)
	c.Bool(&o.Tracked)
	c.Time(&o.Compared)
	for _, n := range []*int64{&o.Differences, &o.Added} {
		c.Size(n)
	}
	c.Bool(&o.Canceled)
	c.Bool(&o.Unchecked)
	txn.CodeEnd(c, &o.Reopening, (*Reopening).Code)
}

// SourceVersion is one entry in the listing of a migration's source.
type SourceVersion struct {
	Key          string
	VersionID    VersionID // "" or NullVersion if the version was written while versioning was not enabled
	DeleteMarker bool
	Size         int64
	ETag         string // without quotes
	Modified     time.Time
}

func (s *SourceVersion) Code(c *codec.Coder) {
	c.String(&s.Key, txn.MaxKeySize)
	s.VersionID.Code(c)
	c.Bool(&s.DeleteMarker)
	c.Size(&s.Size)
	c.String(&s.ETag, txn.MaxNameSize)
	c.Time(&s.Modified)
}

// A stub is stored like any other version, but has no upload ID and no parts. Each stub also has an extra row (a
// key-value pair in Pebble) of the kind txn.RowStub. That row holds the error from the last try to copy the stub,
// and lets the migration find the stubs without reading the other versions.

func StubsPrefix(bucket string) []byte { return append(txn.RowKey(txn.RowStub, []byte(bucket)), 0) }

// StubKey returns the key of a stub's txn.RowStub. The key does not change when the version becomes current or
// noncurrent.
func StubKey(o *Object) []byte {
	key := VersionKey(o.Bucket, o.Key, o.Seq)
	key[0] = txn.RowStub
	return key
}

// StubFailure is the value of a txn.RowStub. It is zero if no failure is recorded.
type StubFailure struct {
	Failure string // why the last try to copy the data failed
	Cause   FailureCause
}

// FailureCause classifies a StubFailure. The values are stored.
type FailureCause uint8

// The values of FailureCause.
const (
	FailureUnclassified FailureCause = iota // it was recorded below cluster version 12
	FailureOther
	FailureUnreadable // the source is a MinIO volume, which has the version but cannot supply it
)

func (f *StubFailure) Code(c *codec.Coder) {
	c.String(&f.Failure, MaxMigrationError)
	txn.CodeEnd(c, &f.Cause, func(cause *FailureCause, c *codec.Coder) {
		txn.Needs(c, txn.Version12)
		codec.Uint(c, cause, FailureUnreadable)
	})
}

// EndStub deletes the txn.RowStub of a stub. It subtracts the stub from j.Left and adds it to outcome, which is a
// counter such as &j.Copied. It does nothing if the txn.RowStub does not exist. The caller must save j.
func (m *Machine) EndStub(j *Migration, stub *Object, outcome *Amount) error {
	var row StubFailure
	if found, err := m.Get(StubKey(stub), row.Code); err != nil || !found {
		return err
	}
	if row.Failure != "" {
		j.Failed--
	}
	j.Left.Add(-1, stub.Size)
	outcome.Add(1, stub.Size)
	return m.Delete(StubKey(stub))
}

// releaseStub updates the migration's counters for a stub that is being deleted. It counts the stub as Replaced,
// unless EndStub was already called for it, as happens when the migration itself drops the stub.
func (m *Machine) releaseStub(stub *Object) error {
	var j Migration
	if err := txn.Find(m.Batch, MigrationKey(stub.Bucket), j.Code, codec.ErrMalformed); err != nil {
		return err
	}
	return errors.Join(m.EndStub(&j, stub, &j.Replaced), m.Put(MigrationKey(j.Bucket), j.Code))
}
