package metadatatest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func upload(bucket string) metadata.Upload {
	return metadata.Upload{UploadRef: metadata.UploadRef{Bucket: bucket, Key: "k", ID: layout.NewUploadID()}}
}

// newCoordinator registers a node, and returns a function that creates empty parts uploaded by that node.
func newCoordinator(t *testing.T, r *metadatatest.Registry) func(number int) metadata.Part {
	incarnation, err := r.StartNode(t.Context(), metadata.StartNode{Request: layout.NewRequestID(), Node: layout.NodeID{1}, Name: "node"})
	must(t, err)
	var count uint64
	return func(number int) metadata.Part {
		count++
		return metadata.Part{Number: layout.PartNumber(number), Layout: layout.Layout{Attempt: layout.NewAttemptID(incarnation, 0, count)}}
	}
}

func TestPinnedBucketIsNeverConfusedWithARecreatedOne(t *testing.T) {
	for _, v := range []metadata.Version{metadata.Version7, metadata.Version8} {
		r, ctx := metadatatest.New(t, v), t.Context()
		part := newCoordinator(t, r)
		put := func(ctx context.Context) error {
			_, err := r.PutObject(ctx, metadata.PutObject{Bucket: "b", Key: "k", ID: layout.NewUploadID(), Part: part(0)})
			return err
		}
		looked, created := metadata.PinBuckets(ctx, time.Unix(1, 0)), metadata.PinBuckets(ctx, time.Unix(1, 0))
		late := metadata.PinBuckets(ctx, time.Unix(3, 0)) // this request began after the bucket was recreated, but sees the old bucket, as on a lagging node
		must(t, r.CreateBucket(created, metadata.Bucket{Name: "b", Owner: "usr-a", Created: time.Unix(1, 999)}))
		_, err := r.BucketPermissions(looked, "b")
		_, errLate := r.BucketPermissions(late, "b")
		must(t, errors.Join(err, errLate, put(looked), r.DeleteObject(created, "b", "k"), r.DeleteBucket(ctx, "b")))
		must(t, r.CreateBucket(ctx, metadata.Bucket{Name: "b", Owner: "usr-a", Created: time.Unix(2, 0)}))
		u := upload("b")
		must(t, errors.Join(put(ctx), r.CreateUpload(ctx, u)))

		for _, pinned := range []context.Context{looked, created} {
			_, errPermissions := r.BucketPermissions(pinned, "b")
			_, errObject := r.Object(pinned, "b", "k")
			_, _, errParts := r.ObjectParts(pinned, "b", "k")
			_, errList := r.Objects(pinned, "b", metadata.ListQuery{Limit: 1})
			_, errUpload := r.UploadOpen(pinned, u.UploadRef)
			for i, err := range []error{
				errPermissions, errObject, errParts, errList, errUpload, put(pinned), r.DeleteObject(pinned, "b", "k"),
				r.CommitPart(pinned, u.UploadRef, part(1)), r.ChangeSetting(pinned, "b", metadata.SettingPolicy, []byte("{}")),
			} {
				if !errors.Is(err, metadata.ErrBucketReplaced) {
					t.Errorf("version %d, call %d: %v", v, i, err)
				}
			}
		}

		must(t, errors.Join(r.DeleteObject(late, "b", "k"), r.AbortUpload(late, u.UploadRef), r.DeleteBucket(ctx, "b")))
		must(t, r.CreateBucket(ctx, metadata.Bucket{Name: "b", Owner: "usr-other", Created: time.Unix(1, 0)}))
		if err := put(late); !errors.Is(err, metadata.ErrBucketReplaced) {
			t.Errorf("version %d, another owner with an earlier clock: %v", v, err)
		}
	}
}

// fill calls add until a quota refuses it, and returns how often it succeeded.
func fill(t *testing.T, add func(i int) error) int {
	t.Helper()
	for i := range 20_000 {
		if err := add(i); errors.Is(err, metadata.ErrQuotaExceeded) {
			return i
		} else if err != nil {
			t.Fatal(err)
		}
	}
	t.Fatal("no quota was reached")
	return 0
}

func TestQuotasLimitRecords(t *testing.T) {
	r, ctx := metadatatest.New(t, metadata.Version8), t.Context()
	part := newCoordinator(t, r)
	put := func(bucket, key string) error {
		_, err := r.PutObject(ctx, metadata.PutObject{Bucket: bucket, Key: key, ID: layout.NewUploadID(), Part: part(0)})
		return err
	}
	const limit = 256 + 2*10
	must(t, errors.Join(r.CreateUser(ctx, metadata.User{ID: "usr-a"}), r.SetUserQuota(ctx, "usr-a", metadata.Quota{Bytes: 1 << 20, Objects: 10})))
	for _, name := range []string{"a", "b"} {
		must(t, r.CreateBucket(ctx, metadata.Bucket{Name: name, Owner: "usr-a", Versioning: metadata.VersioningEnabled}))
	}
	must(t, r.CreateBucket(ctx, metadata.Bucket{Name: "replica", Owner: "usr-a"}))
	must(t, r.MakeReplica(ctx, "replica"))

	hidden := func(int) error {
		return r.CreateHiddenUpload(ctx, metadata.Upload{UploadRef: metadata.HiddenUpload("replica", "k", layout.NewUploadID())})
	}
	if n := fill(t, hidden); n != limit {
		t.Errorf("%d hidden uploads, want %d", n, limit)
	}
	must(t, r.DeleteBucket(ctx, "replica"))
	if left, err := r.IdleHiddenUploads(ctx, time.Now()); err != nil || len(left) > 0 {
		t.Errorf("%d hidden uploads outlive their bucket: %v", len(left), err)
	}

	u := upload("b")
	must(t, errors.Join(r.CreateUpload(ctx, u), put("a", "exists")))
	if n := fill(t, func(i int) error { return r.DeleteObject(ctx, "a", fmt.Sprint("absent", i)) }); n != limit-2 {
		t.Errorf("%d delete markers, want %d", n, limit-2)
	}
	must(t, r.DeleteObject(ctx, "a", "exists"))
	for i, err := range []error{r.DeleteObject(ctx, "a", "exists"), put("b", "new"), r.CreateUpload(ctx, upload("b"))} {
		if e, ok := errors.AsType[*metadata.QuotaError](err); !ok || !e.Records || !e.OfUser || e.Limit != limit {
			t.Errorf("call %d above the limit: %v", i, err)
		}
	}
	must(t, r.AbortUpload(ctx, u.UploadRef))
	if q, err := r.UserQuota(ctx, "usr-a"); err != nil || q.OtherRecords != limit-1 {
		t.Errorf("%+v, %v", q, err)
	}

	must(t, r.CreateBucket(ctx, metadata.Bucket{Name: "bytes", Quota: metadata.Quota{Bytes: 1024}}))
	uploads := []metadata.Upload{upload("bytes"), upload("bytes")}
	must(t, errors.Join(r.CreateUpload(ctx, uploads[0]), r.CreateUpload(ctx, uploads[1])))
	if n := fill(t, func(i int) error { return r.CommitPart(ctx, uploads[i%2].UploadRef, part(i/2)) }); n != 10_001 {
		t.Errorf("%d empty parts", n)
	}
	if n := fill(t, func(i int) error { return put("bytes", fmt.Sprint(i)) }); n != 256+4-len(uploads) {
		t.Errorf("%d empty objects", n)
	}
}

func TestWatchersShareChangesAndAreClosedWhenFarBehind(t *testing.T) {
	r, ctx := metadatatest.New(t, metadata.Version8), t.Context()
	must(t, r.CreateBucket(ctx, metadata.Bucket{Name: "b", Owner: "usr-a", Versioning: metadata.VersioningEnabled}))
	one, all, stalled, other := r.Watch("b"), r.Watch(""), r.Watch("b"), r.Watch("other")
	list := make([]metadata.VersionDelete, 250)
	for round := range 70 {
		for i := range list {
			list[i].Key = fmt.Sprint(round, "/", i)
		}
		_, err := r.DeleteVersions(ctx, "b", list, false)
		must(t, err)
		<-one.Ready()
		got, open := one.Take()
		if same, _ := all.Take(); !open || len(got) != 1 || len(got[0].Entries) != len(list) || same[0] != got[0] || got[0].Bucket().Owner != "usr-a" {
			t.Fatalf("round %d: %d batches, open: %t", round, len(got), open)
		}
	}
	if got, open := stalled.Take(); open || len(got) > 0 {
		t.Errorf("a stalled watcher keeps %d batches, open: %t", len(got), open)
	}
	if got, open := other.Take(); !open || len(got) > 0 {
		t.Errorf("the watcher of another bucket has %d batches, open: %t", len(got), open)
	}
}
