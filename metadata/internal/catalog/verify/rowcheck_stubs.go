package verify

import (
	"bytes"
	"cmp"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file is part of rowCheck (rowcheck.go), which reads all rows (key-value pairs) of the registry in key order
// and reports those that contradict each other. The first byte of a key gives the kind of row. Each kind has a
// method that receives the rest of the key, and the value.

// stubCheck is the state with which a rowCheck verifies migrations from other object stores. A stub is an object
// version whose data has not been copied from the source yet. A migration keeps a list of its stubs, with one row
// for each, and counts the stubs that are left and those that failed to be copied. The list and the counters must
// match the stubs that exist.
//
// The maps are keyed by bucket name. `jobs` holds the stored migrations. `left` and `failed` hold the numbers of
// remaining and failed stubs that the check has found.
type stubCheck struct {
	jobs   map[string]objects.Migration
	left   map[string]objects.Amount
	failed map[string]int64
	// adds 1 for each stub and subtracts 1 for each list entry, under the entry's key; a nonzero sum is a mismatch
	rows *Ledger
}

func newStubCheck() stubCheck {
	return stubCheck{map[string]objects.Migration{}, map[string]objects.Amount{}, map[string]int64{}, NewLedger()}
}

// migration checks the row of a migration.
func (k *rowCheck) migration(key, value []byte) error {
	var j objects.Migration
	if err := codec.Decode(value, j.Code); err != nil || j.Bucket != string(key) {
		return cmp.Or(err, codec.ErrMalformed)
	}
	k.stubs.jobs[j.Bucket] = j
	return nil
}

// stubRow records an entry in a migration's list of stubs. The entry's value is the error of the last attempt to
// copy the stub, or empty.
func (k *rowCheck) stubRow(key, value []byte) error {
	var row objects.StubFailure
	err := codec.Decode(value, row.Code)
	if bucket, _, _ := bytes.Cut(key, []byte{0}); row.Failure != "" {
		k.stubs.failed[string(bucket)]++
	}
	k.stubs.rows.Add(key, objects.Tally{Count: -1})
	return err
}

// trace checks a trace row, which records what happened to one object version during a migration, such as its
// deletion by a client. The row's migration must exist. That can be checked here, because the rows of migrations
// come before trace rows. After a migration has finished, its only trace rows may be those that record that a
// version was copied without verifying its checksum.
func (k *rowCheck) trace(key, value []byte) error {
	bucket, rest, _ := bytes.Cut(key, []byte{0})
	j, found := k.stubs.jobs[string(bucket)]
	unverified := bytes.HasPrefix(rest, []byte{objects.TraceUnverified})
	if !found || j.State == objects.MigrationFinished && !unverified {
		k.problem("migration entry %q has no migration", key)
	}
	if unverified {
		return codec.Decode(value, new(objects.SourceVersion).Code)
	}
	return codec.Decode(value, new(objects.VersionTrace).Code)
}

// stub checks an object version that is a stub.
func (k *rowCheck) stub(o *objects.Object) {
	if o.DeleteMarker || o.Parts != 0 || o.ID != (layout.UploadID{}) {
		k.unsafeProblem("version %s of %q in bucket %q is a stub, but has parts or is a delete marker", o.Version(), o.Key, o.Bucket)
	}
	left := k.stubs.left[o.Bucket]
	left.Add(1, o.Size)
	k.stubs.left[o.Bucket] = left
	k.stubs.rows.Add(objects.StubKey(o)[1:], objects.Tally{Count: 1})
}

func (k *rowCheck) finishStubs() {
	for name := range k.stubs.jobs {
		if !k.buckets[name] {
			k.problem("bucket %q has a migration but does not exist", name)
		}
	}
	for name, b := range k.versions.buckets {
		j, found := k.stubs.jobs[name]
		running := found && j.State != objects.MigrationFinished
		if b.Migrating != running || b.Indexing != (running && j.State != objects.MigrationCopying) {
			k.problem("bucket %q and its migration disagree on its state", name)
		}
		switch left, failed := k.stubs.left[name], k.stubs.failed[name]; {
		case left == j.Left && failed == j.Failed:
		case !running && left.Versions > 0, !found:
			k.problem("bucket %q has %d stubs, but no running migration", name, left.Versions)
		default:
			want := j
			want.Left, want.Failed = left, failed
			k.derivedProblem(correction{objects.MigrationKey(name), want.Code}, "bucket %q has %d stubs of %d bytes and %d failures, but its migration says %d, %d and %d",
				name, left.Versions, left.Bytes, failed, j.Left.Versions, j.Left.Bytes, j.Failed)
		}
	}
	for entry, diff := range k.stubs.rows.named() {
		if diff.Count < 0 {
			k.problem("migration entry %q has no stub", entry)
		} else {
			k.derivedProblem(correction{txn.RowKey(txn.RowStub, []byte(entry)), new(objects.StubFailure).Code},
				"stub %q is unknown to its migration", entry)
		}
	}
	if n := k.stubs.rows.Unnamed(); n > 0 {
		k.problem("at least %d migration entries do not match their stubs%s", n, k.cursors.namingHint())
	}
}
