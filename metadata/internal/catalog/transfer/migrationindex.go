package transfer

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// These are the limits on one command that builds or deletes the index of a migration.
//
// A migration copies a bucket from another object store. Its index consists of a stub, which is an object version
// without data, for each version in the source's listing. The bucket is closed to clients until the index is
// complete.
const (
	MaxStubs     = 256
	maxStubBytes = 128 << 10 // total size of the object keys
)

// MaxIndexedBytes limits the total size of the versions in a source's listing, so that the usage counters cannot
// overflow.
const MaxIndexedBytes = 100 << 50

// checkSourceVersion returns an error if s is not a valid entry of the source's listing, or if its key sorts
// before prevKey.
func checkSourceVersion(s *objects.SourceVersion, prevKey string, source objects.VersioningState) error {
	var problem string
	switch null := s.VersionID == "" || s.VersionID == objects.NullVersion; {
	case s.Key == "" || len(s.Key) > txn.MaxKeySize:
		problem = fmt.Sprintf("does not have 1 to %d bytes", txn.MaxKeySize)
	case s.Key < prevKey:
		problem = fmt.Sprintf("is listed after %.200q, but keys must be in byte order", prevKey)
	case source == objects.Unversioned && (s.DeleteMarker || !null):
		problem = "has versions, but the source was not versioned when the migration started"
	case !null && !s.VersionID.Importable():
		problem = fmt.Sprintf("has a version ID that is not printable text of at most %d bytes", txn.MaxNameSize)
	case !objects.Printable(s.ETag):
		problem = fmt.Sprintf("has an ETag that is not printable text of at most %d bytes", txn.MaxNameSize)
	case s.Size < 0 || s.Size > txn.MaxObjectSize:
		problem = fmt.Sprintf("has the size %d", s.Size)
	case !txn.ValidDate(s.Modified):
		problem = "has a modification time outside the years 1970 to 9999"
	default:
		return nil
	}
	return fmt.Errorf("%w: the source's key %.200q %s", txn.ErrInvalid, s.Key, problem)
}

func objectOf(s *objects.SourceVersion, bucket string) objects.Object {
	o := objects.Object{Bucket: bucket, Key: s.Key, Modified: s.Modified, DeleteMarker: s.DeleteMarker}
	if s.VersionID != objects.NullVersion {
		o.VersionID = s.VersionID
	}
	if !s.DeleteMarker {
		o.Size, o.ETag, o.Stub = s.Size, s.ETag, objects.StubListed
	}
	return o
}

// IndexStubs is the command that adds the next entries of the source's listing to the index. It is accepted only
// if its Step equals the migration's Step, and it then increments the migration's Step. If the command appears in
// the log twice, the second one is therefore rejected.
type IndexStubs struct {
	Job      MigrationRef
	Step     uint64
	Versions []objects.SourceVersion
	Next     *objects.ListPosition // where the source's next page begins; nil if further commands follow for the current page
	Done     bool
}

func (*IndexStubs) CommandKind() txn.Kind { return txn.KindIndexStubs }
func (x *IndexStubs) Code(c *codec.Coder) {
	x.Job.Code(c)
	c.Uint(&x.Step)
	codec.List(c, &x.Versions, MaxStubs, (*objects.SourceVersion).Code)
	txn.CodePointer(c, &x.Next, (*objects.ListPosition).Code)
	c.Bool(&x.Done)
}

func (x *IndexStubs) Apply(m *objects.Machine) (txn.Result, error) {
	b, j, r, err := openMigration(m, x.Job)
	if access.Refused(r, err) {
		return r, err
	}
	if j.State != objects.MigrationIndexing || j.Step != x.Step {
		return txn.Refuse(txn.ErrMigrationChanged), nil
	}
	rows, r, err := x.plan(b, j)
	if access.Refused(r, err) {
		return r, err
	}
	for _, v := range rows {
		if err = errors.Join(err, b.Insert(v)); v.DeleteMarker {
			j.Markers++
			continue
		}
		j.Total.Add(1, v.Size)
		j.Left.Add(1, v.Size)
		err = errors.Join(err, m.Put(objects.StubKey(&v.Object), new(objects.StubFailure).Code))
	}
	if j.Step, j.Partial, j.Error = j.Step+1, x.Next == nil, ""; x.Next != nil {
		j.Position = *x.Next
	}
	if x.Done {
		err = errors.Join(err, completeIndex(b, j))
	}
	return saveMigration(m, j, err, b.Save())
}

// plan returns the versions to write, and sets j.Last to the last of them. If the listing repeats a version, plan
// skips the repetition.
//
// A change number (Seq) orders the versions of a key, and the newest has the highest. The source lists the newest
// version first, so plan numbers the versions of each key downwards from objects.FirstSeq-1. Clients' writes get
// numbers from objects.FirstSeq up, so every imported version is older than every version that a client writes.
func (x *IndexStubs) plan(b *objects.BucketState, j *objects.Migration) (rows []*objects.VersionRow, r txn.Result, err error) {
	var delta objects.Usage
	planned := map[[2]string]bool{}
	for i := range x.Versions {
		s := &x.Versions[i]
		v := &objects.VersionRow{Object: objectOf(s, b.Name), Current: s.Key != j.Last.Key}
		if checkSourceVersion(s, j.Last.Key, j.Versioning) != nil {
			return nil, txn.Refuse(txn.ErrInvalid), nil //nolint:nilerr // a refusal is a result
		}
		name := [2]string{s.Key, string(v.VersionID)}
		if !v.Current {
			stored, err := objects.FindVersion(b.M.Batch, b.Name, s.Key, v.Version())
			switch {
			case err != nil:
				return nil, r, err
			case stored != nil || planned[name]:
				continue
			case j.Last.Seq <= 1:
				return nil, txn.Refuse(txn.ErrInvalid), nil
			}
			v.Seq, v.Superseded = j.Last.Seq-1, j.Last.Modified
		} else if b.Versioning != objects.Unversioned {
			v.Seq = objects.FirstSeq - 1
		}
		planned[name], j.Last = true, objects.IndexedVersion{Key: s.Key, Seq: v.Seq, Modified: v.Modified}
		rows, delta = append(rows, v), delta.Plus(v.Usage())
	}
	if j.Total.Bytes+delta.Bytes+delta.NoncurrentBytes > MaxIndexedBytes {
		return nil, txn.Refuse(txn.ErrInvalid), nil
	}
	r, err = b.M.Admit(objects.UsageChange{Bucket: b, Delta: delta})
	return rows, r, err
}

// completeIndex opens the bucket to clients. In a versioned bucket, it also sets Horizon to the present. Horizon
// is the earliest time to which a point-in-time restore can return the bucket exactly. Earlier states of the
// bucket cannot be reconstructed, because the source may have permanently deleted versions that were current at
// those times.
func completeIndex(b *objects.BucketState, j *objects.Migration) (err error) {
	b.Indexing, j.State, j.Indexed = false, objects.MigrationCopying, b.M.Now
	if b.Versioning != objects.Unversioned {
		err = b.Tick()
		b.Horizon = b.Stamp
	}
	return errors.Join(err, b.SaveBucket(),
		noteMigration(b.M, j, "the index of %d versions is complete, and clients can use the bucket", j.Total.Versions))
}

// IndexStubs adds the page of the source's listing that begins at j.Position. The keys must be in byte order, and
// the versions of each key newest first. `next` is the position at which the following page begins. If `done` is
// true, the index is complete and the bucket opens to clients.
//
// A large page takes several commands. After an error, read the migration again and continue at its Position;
// versions that are already indexed are skipped. If the listing is invalid, the error wraps ErrInvalid and names
// the offending key.
func (r *Catalog) IndexStubs(ctx context.Context, j objects.Migration, page []objects.SourceVersion, next objects.ListPosition, done bool) (objects.Migration, error) {
	for j.Partial && len(page) > 0 && page[0].Key < j.Last.Key {
		page = page[1:]
	}
	prevKey, total := j.Last.Key, j.Total.Bytes
	for i := range page {
		if err := checkSourceVersion(&page[i], prevKey, j.Versioning); err != nil {
			return j, err
		}
		if prevKey, total = page[i].Key, total+page[i].Size; total > MaxIndexedBytes {
			return j, fmt.Errorf("%w: the source lists more than 100 PiB up to the key %.200q", txn.ErrInvalid, prevKey)
		}
	}
	for {
		n := 0
		for size := 0; n < min(len(page), MaxStubs) && size < maxStubBytes; n++ {
			size += len(page[n].Key)
		}
		x := &IndexStubs{Job: RefOfMigration(&j), Step: j.Step, Versions: page[:n]}
		if page = page[n:]; len(page) == 0 {
			x.Next, x.Done = &next, done
		}
		var now objects.Migration
		if err := r.db.ProposeFor(ctx, x, now.Code); err != nil {
			return j, err
		}
		if j = now; len(page) == 0 {
			return j, nil
		}
	}
}

// CancelMigration is the command that deletes up to MaxStubs versions of an incomplete index. When none are left,
// it deletes the migration and opens the bucket. No data is lost, because no client has written to the bucket and
// no data has been copied yet.
type CancelMigration struct{ Job MigrationRef }

func (*CancelMigration) CommandKind() txn.Kind { return txn.KindCancelMigration }
func (x *CancelMigration) Code(c *codec.Coder) { x.Job.Code(c) }

func (x *CancelMigration) Apply(m *objects.Machine) (txn.Result, error) {
	b, j, r, err := openMigration(m, x.Job)
	switch {
	case access.Refused(r, err):
		return r, err
	case j.State == objects.MigrationCopying:
		return txn.Refuse(txn.ErrMigrating), nil
	case j.State == objects.MigrationIndexing:
		j.State, j.Last = objects.MigrationCanceling, objects.IndexedVersion{}
	}
	rows, err := nextToCancel(b, j.Last.Key)
	if err != nil {
		return txn.Result{}, err
	}
	if len(rows) == 0 {
		b.Migrating, b.Indexing = false, false
		return txn.Result{}, errors.Join(b.SaveBucket(), m.Delete(objects.MigrationKey(b.Name)), noteMigration(m, j, "canceled"))
	}
	for _, v := range rows {
		if !v.DeleteMarker {
			err = errors.Join(err, m.EndStub(j, &v.Object, &j.Dropped))
		}
		err, j.Last.Key = errors.Join(err, b.Remove(v, false)), v.Key
	}
	return txn.Result{}, errors.Join(err, b.Save(), m.Put(objects.MigrationKey(b.Name), j.Code))
}

// nextToCancel returns up to MaxStubs versions for CancelMigration to delete, starting at the given object key. It
// lists the current version of a key after the key's noncurrent versions. The current version is thus deleted
// last, because noncurrent versions must never exist without a current one.
func nextToCancel(b *objects.BucketState, from string) (rows []*objects.VersionRow, err error) {
	c, err := objects.NewVersionCursor(b.M.Batch, b.Name, "")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	for ok := c.Seek(from); ok && len(rows) < MaxStubs; ok = c.NextKey() {
		current, err := c.Version()
		if err != nil {
			return nil, err
		}
		for below := uint64(math.MaxUint64); c.SeekOlder(below); {
			v, err := c.Version()
			if rows, below = append(rows, &v), v.Seq-1; err != nil || len(rows) == MaxStubs {
				return rows, err
			}
		}
		rows = append(rows, &current)
	}
	return rows, nil
}

// CancelMigration deletes a migration whose index is not complete, and leaves the bucket empty and open. If it
// fails halfway, call it again. It returns ErrMigrating if the index is already complete.
func (r *Catalog) CancelMigration(ctx context.Context, j objects.Migration) error {
	for {
		if err := r.db.Do(ctx, &CancelMigration{RefOfMigration(&j)}); errors.Is(err, txn.ErrMigrationChanged) {
			return nil
		} else if err != nil {
			return err
		}
	}
}
