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

// Limits of one step that builds or deletes the index of a migration.
const (
	MaxStubs     = 256
	maxStubBytes = 128 << 10 // of keys
)

// MaxIndexedBytes keeps the sizes that a source claims from overflowing the usage counters.
const MaxIndexedBytes = 100 << 50

// checkSourceVersion returns why the entry cannot follow the given key in the listing of a source, or nil.
func checkSourceVersion(s *objects.SourceVersion, after string, source objects.VersioningState) error {
	var problem string
	switch null := s.VersionID == "" || s.VersionID == objects.NullVersion; {
	case s.Key == "" || len(s.Key) > txn.MaxKeySize:
		problem = fmt.Sprintf("does not have 1 to %d bytes", txn.MaxKeySize)
	case s.Key < after:
		problem = fmt.Sprintf("is listed after %.200q, but keys must be in byte order", after)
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

// IndexStubs adds the next entries of the source's listing. The step number makes a repeat fail.
type IndexStubs struct {
	Job      MigrationRef
	Step     uint64
	Versions []objects.SourceVersion
	Next     *objects.ListPosition // nil if the page continues in the next step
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
		err = errors.Join(err, m.Put(objects.StubKey(&v.Object), objects.CodeFailure(new(string))))
	}
	if j.Step, j.Partial, j.Error = j.Step+1, x.Next == nil, ""; x.Next != nil {
		j.Position = *x.Next
	}
	if x.Done {
		err = errors.Join(err, completeIndex(b, j))
	}
	return saveMigration(m, j, err, b.Save())
}

// plan returns the rows to write, and advances j.last. The versions of a key count down from just
// below FirstSeq, so they are older than every local write. A version that is listed twice is skipped.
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

// completeIndex opens the bucket to clients. Earlier times cannot be restored exactly, because the
// source may have deleted versions.
func completeIndex(b *objects.BucketState, j *objects.Migration) (err error) {
	b.Indexing, j.State, j.Indexed = false, objects.MigrationCopying, b.M.Now
	if b.Versioning != objects.Unversioned {
		err = b.Tick()
		b.Horizon = b.Stamp
	}
	return errors.Join(err, b.SaveBucket(),
		noteMigration(b.M, j, "the index of %d versions is complete, and clients can use the bucket", j.Total.Versions))
}

// IndexStubs adds the page of the source's listing that begins at j.Position: keys in byte order, and
// the versions of a key newest first. next is where the following page begins. If done is set, the
// index is complete and the bucket opens to clients.
//
// A large page takes several commands. After an error, read the migration again and continue at its
// Position; what is already indexed is skipped. ErrInvalid comes with the key that is at fault.
func (r *Catalog) IndexStubs(ctx context.Context, j objects.Migration, page []objects.SourceVersion, next objects.ListPosition, done bool) (objects.Migration, error) {
	for j.Partial && len(page) > 0 && page[0].Key < j.Last.Key {
		page = page[1:]
	}
	after, total := j.Last.Key, j.Total.Bytes
	for i := range page {
		if err := checkSourceVersion(&page[i], after, j.Versioning); err != nil {
			return j, err
		}
		if after, total = page[i].Key, total+page[i].Size; total > MaxIndexedBytes {
			return j, fmt.Errorf("%w: the source lists more than 100 PiB up to the key %.200q", txn.ErrInvalid, after)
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

// CancelMigration deletes some versions of an incomplete index. The last step deletes the job and
// opens the bucket. No client has written to it, and no stub was filled.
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

// nextToCancel returns up to MaxStubs versions from a key on. A current version comes after the
// other versions of its key, which must not exist without it.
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

// CancelMigration deletes a migration whose index is not complete, and leaves the bucket empty and
// open. If it fails halfway, call it again. Once the index is complete it returns ErrMigrating.
func (r *Catalog) CancelMigration(ctx context.Context, j objects.Migration) error {
	for {
		if err := r.db.Do(ctx, &CancelMigration{RefOfMigration(&j)}); errors.Is(err, txn.ErrMigrationChanged) {
			return nil
		} else if err != nil {
			return err
		}
	}
}
