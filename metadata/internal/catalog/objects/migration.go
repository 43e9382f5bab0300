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

// MigrationState says how far a migration is.
type MigrationState uint8

// The states. The values are part of the formats.
const (
	MigrationIndexing  MigrationState = iota // the bucket is closed to clients
	MigrationCopying                         // the index is complete
	MigrationFinished                        // no stub is left
	MigrationCanceling                       // the incomplete index is being deleted; the bucket is still closed
)

// Amount counts versions, without delete markers, and their bytes.
type Amount struct{ Versions, Bytes int64 }

func (a *Amount) Add(versions, size int64) {
	a.Versions, a.Bytes = a.Versions+versions, a.Bytes+versions*size
}

// ListPosition is where the listing of a source continues. The registry only stores it.
type ListPosition struct{ Key, Version string }

func (p *ListPosition) Code(c *codec.Coder) {
	c.String(&p.Key, 2*txn.MaxKeySize) // some stores append to the key
	c.String(&p.Version, txn.MaxKeySize)
}

// MigrationRequest asks for an empty bucket to be filled from a target.
type MigrationRequest struct {
	Bucket, Target string
	Notes          string // for the operator, such as the settings that are not copied

	// The settings of the source.
	Versioning       VersioningState
	ObjectLock       bool
	DefaultRetention DefaultRetention
}

// Limits of the texts of a migration, in bytes. Longer ones are cut.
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
	Paused bool   // only the worker heeds it
	Error  string // why the job as a whole does not advance; an index step clears it

	Started, Indexed, Finished time.Time
	Position                   ListPosition // of the next page of the source's listing

	// The state machine keeps these exact. Total is the sum of the four that follow it.
	Total    Amount // indexed so far
	Left     Amount // stubs
	Copied   Amount
	Replaced Amount // overwritten or deleted by clients before they were copied
	Dropped  Amount // by DropStub
	Markers  int64  // delete markers that were indexed
	SizeOnly int64  // of Copied: versions whose ETag could not be verified
	Failed   int64  // of Left: stubs with a failure

	MigrationOutcome

	Step    uint64 // index steps so far
	Partial bool   // a part of the page at Position is indexed
	Last    IndexedVersion
}

// IndexedVersion is the last version that was indexed. While canceling, key is the last one deleted.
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

// MayHaveIndexed reports whether a migration that is not Tracked could have had a version in its
// first index, so that a client could have deleted it without a trace.
func (j Migration) MayHaveIndexed(s SourceVersion) bool {
	if until := j.Reopening.IndexedUntil; !until.IsZero() {
		return s.Modified.Before(until.Add(MaxClockStep))
	}
	return !j.Tracked && j.State != MigrationIndexing && s.Key <= j.Last.Key && s.Modified.Before(j.Indexed.Add(MaxClockStep))
}

// MigrationOutcome is what a migration knows about its own completeness. It needs Version8.
type MigrationOutcome struct {
	Tracked bool // every change by a client has left a trace

	Compared    time.Time // when the bucket was last compared with the source
	Differences int64     // that this comparison left

	Added int64 // versions and delete markers that ImportVersion has indexed

	Canceled  bool
	Unchecked bool // it was finished without a comparison

	Reopening Reopening // zero unless it had ended before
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
	VersionID    VersionID // "" or NullVersion for the null version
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

// A stub is a version whose bytes are still at the source of a migration. Its row is an ordinary
// one, without an upload ID or parts. Each stub also has a row L, which holds its last failure and
// lets the worker find stubs without reading the other versions.

func StubsPrefix(bucket string) []byte { return append(txn.RowKey(txn.RowStub, []byte(bucket)), 0) }

// StubKey does not change when the version becomes current or noncurrent.
func StubKey(o *Object) []byte {
	key := VersionKey(o.Bucket, o.Key, o.Seq)
	key[0] = txn.RowStub
	return key
}

func CodeFailure(text *string) func(*codec.Coder) {
	return func(c *codec.Coder) { c.String(text, MaxMigrationError) }
}

// EndStub deletes the row L of a stub, and moves it from j.Left to another counter. The caller saves j.
func (m *Machine) EndStub(j *Migration, stub *Object, outcome *Amount) error {
	var failure string
	if found, err := m.Get(StubKey(stub), CodeFailure(&failure)); err != nil || !found {
		return err
	}
	if failure != "" {
		j.Failed--
	}
	j.Left.Add(-1, stub.Size)
	outcome.Add(1, stub.Size)
	return m.Delete(StubKey(stub))
}

// releaseStub accounts for a stub that is destroyed, unless DropStub already has.
func (m *Machine) releaseStub(stub *Object) error {
	var j Migration
	if err := txn.Find(m.Batch, MigrationKey(stub.Bucket), j.Code, codec.ErrMalformed); err != nil {
		return err
	}
	return errors.Join(m.EndStub(&j, stub, &j.Replaced), m.Put(MigrationKey(j.Bucket), j.Code))
}
