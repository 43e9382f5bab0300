package object_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

func (b aclBench) target(id metadata.VersionID) object.Target {
	return object.Target{Bucket: "bucket", Key: "key", VersionID: id, Judge: b.service.NewJudge(b.Context())}
}

func (b aclBench) stat(id metadata.VersionID) metadata.Object {
	b.Helper()
	o, err := b.service.Stat(b.Context(), b.target(id))
	b.must(err)
	return o
}

// newVersion adds a version of "key" and returns its ID.
func (b aclBench) newVersion() metadata.VersionID {
	b.Helper()
	b.must(b.put(false))
	return b.stat("").VersionID
}

func (b aclBench) versions() []metadata.ListedVersion {
	b.Helper()
	page, err := b.service.ListVersions(b.Context(), "bucket", metadata.VersionQuery{Limit: 1000})
	b.must(err)
	return page.Versions
}

func newVersionedBench(t *testing.T) aclBench {
	b := newACLBench(t, metadata.Known)
	b.must(b.service.SetVersioning(t.Context(), "bucket", metadata.VersioningEnabled))
	return b
}

func TestChangesAddNoVersion(t *testing.T) {
	b := newVersionedBench(t)
	old, current := b.newVersion(), b.newVersion()
	before := b.stat(old)
	_, err := b.service.PutTags(t.Context(), b.target(old), metadata.Tags{"age": "old"})
	b.must(errors.Join(err, errorOf(b.service.PutTags(t.Context(), object.Target{Bucket: "bucket", Key: "key", Judge: b.service.NewJudge(t.Context())}, metadata.Tags{"age": "new"}))))
	_, err = b.service.PutACL(t.Context(), b.target(old), true)
	b.must(err)
	if o := b.stat(old); o.Tags["age"] != "old" || !o.PublicRead || !o.Modified.Equal(before.Modified) {
		t.Errorf("the old version is %+v", o)
	}
	if o := b.stat(""); o.VersionID != current || o.Tags["age"] != "new" || o.PublicRead || len(b.versions()) != 3 {
		t.Errorf("the current version is %+v, one of %d", o, len(b.versions()))
	}
}

func TestAPublicVersionIsPublicOnlyWhileItIsCurrent(t *testing.T) {
	b := newVersionedBench(t)
	b.must(errors.Join(b.enable(), b.put(true)))
	for id, want := range map[metadata.VersionID]bool{"": true, b.stat("").VersionID: false} {
		x, err := b.service.Explain(t.Context(), object.Question{Action: "s3:GetObject", Bucket: "bucket", Key: "key", Context: map[string]string{"s3:VersionId": string(id)}})
		if err != nil || x.Allowed != want || id != "" && x.Reason != "nothing allows s3:GetObjectVersion for anonymous requests" {
			t.Errorf("version %q: %+v, %v", id, x, err)
		}
	}
	target := b.target("")
	b.must(target.Judge.May(policy.Subject{}, policy.GetObject, b.permissions(), "key"))
	b.must(b.registry.DeleteObject(t.Context(), "bucket", "key"))
	if _, err := b.service.Stat(t.Context(), target); !errors.Is(err, object.ErrDenied) || errors.As(err, new(*object.MarkerError)) {
		t.Errorf("Stat after a delete = %v, want a denial that does not mention the marker", err)
	}
}

func TestConditionalDeletesOfVersions(t *testing.T) {
	b := newVersionedBench(t)
	old, current := b.newVersion(), b.newVersion()
	var checked []string
	onlyUntagged := func(o metadata.Object) error {
		if checked = append(checked, string(o.VersionID)); len(o.Tags) > 0 {
			return object.ErrPrecondition
		}
		_, err := b.service.PutTags(t.Context(), b.target(o.VersionID), metadata.Tags{"changed": "meanwhile"})
		return err
	}
	for id, want := range map[metadata.VersionID]metadata.VersionID{old: old, "": current} {
		checked = nil
		_, err := b.service.Delete(t.Context(), object.Delete{Target: b.target(id), If: onlyUntagged})
		if !errors.Is(err, object.ErrPrecondition) || fmt.Sprint(checked) != fmt.Sprintf("[%s %[1]s]", want) {
			t.Errorf("delete of %q = %v after checking %v", id, err, checked)
		}
	}
	always := func(metadata.Object) error { return nil }
	for range 2 { // the second delete finds no version, and must still succeed
		if d, err := b.service.Delete(t.Context(), object.Delete{Target: b.target(old), If: always}); err != nil || d.VersionID != old {
			t.Errorf("delete by ID = %+v, %v", d, err)
		}
	}
	b.must(errorOf(b.service.Delete(t.Context(), object.Delete{Target: object.Target{Bucket: "bucket", Key: "key"}, If: always})))
	if err := errorOf(b.service.Delete(t.Context(), object.Delete{Target: object.Target{Bucket: "bucket", Key: "key"}, If: always})); !errors.Is(err, metadata.ErrObjectNotFound) || len(b.versions()) != 3 {
		t.Errorf("conditional delete of a marker = %v, leaving %d versions", err, len(b.versions()))
	}
}

func TestDeleteManyBatchesVersions(t *testing.T) {
	b := newVersionedBench(t)
	b.must(b.service.SetObjectLock(t.Context(), "bucket", metadata.DefaultRetention{Mode: metadata.Governance, Days: 1}))
	ids := make([]metadata.VersionID, 100)
	for i := range ids {
		ids[i] = b.newVersion()
	}
	commands := 0
	b.registry.SetHook(func(write bool) error {
		if write {
			commands++
		}
		return nil
	})
	deleted, errs := b.service.DeleteMany(t.Context(), len(ids), func(i int) (object.Delete, error) {
		return object.Delete{Target: b.target(ids[i]), Bypass: i%2 == 0}, nil
	})
	for i, err := range errs {
		if bypassed := i%2 == 0; bypassed && (err != nil || deleted[i].VersionID != ids[i]) || !bypassed && !errors.Is(err, metadata.ErrObjectLocked) {
			t.Errorf("delete %d = %+v, %v", i, deleted[i], err)
		}
	}
	if left := len(b.versions()); commands != 2 || left != 51 {
		t.Errorf("%d commands left %d versions, want 2 and 51", commands, left)
	}
}

func TestCopiesDoNotInheritLocks(t *testing.T) {
	b := newVersionedBench(t)
	b.must(b.service.SetObjectLock(t.Context(), "bucket", metadata.DefaultRetention{}))
	_, err := b.service.PutLegalHold(t.Context(), b.target(""), metadata.HoldOff)
	b.must(errors.Join(err, b.service.CreateBucket(t.Context(), "plain", "usr-root")))
	source := func(ctx context.Context) (metadata.Object, error) { return b.service.Stat(ctx, b.target("")) }
	copied, err := b.service.Copy(t.Context(), object.Copy{Bucket: "bucket", Key: "copy", Source: source})
	b.must(err)
	moved, err := b.service.Move(t.Context(), object.Target{Bucket: "plain", Key: "moved"}, metadata.Condition{}, source)
	b.must(err)
	if copied.Lock != (metadata.Lock{}) || moved.Lock != (metadata.Lock{}) || moved.VersionID != "" {
		t.Errorf("copied %+v, moved %+v", copied, moved)
	}
}

// The service of this test has no drives, so it would panic if it tried to store the payload.
func TestABadLockIsRefusedBeforeThePayload(t *testing.T) {
	b := newVersionedBench(t)
	b.must(b.service.CreateBucketAs(t.Context(), &iam.Credential{Owner: "usr-root"}, "locked", true))
	for bucket, want := range map[string]error{"bucket": metadata.ErrLockNotEnabled, "locked": metadata.ErrRetentionPast} {
		d := object.Draft{Bucket: bucket, Key: "key", Attributes: object.Attributes{}}
		d.Lock.Retention = metadata.Retention{Mode: metadata.Compliance, Until: time.Now().Add(-time.Hour)}
		_, put := b.service.Put(t.Context(), d, object.Payload{Size: 1})
		_, upload := b.service.CreateUpload(t.Context(), d, nil)
		if !errors.Is(put, want) || !errors.Is(upload, want) {
			t.Errorf("%s: Put = %v, CreateUpload = %v, want %v", bucket, put, upload, want)
		}
	}
}

func TestAMarkerKeepsABucketAndItsUploads(t *testing.T) {
	b := newVersionedBench(t)
	upload := metadata.UploadRef{Bucket: "bucket", Key: "open", ID: layout.NewUploadID()}
	b.must(errors.Join(b.registry.CreateUpload(t.Context(), metadata.Upload{UploadRef: upload}), b.registry.DeleteObject(t.Context(), "bucket", "key")))
	for _, v := range []metadata.VersionID{metadata.NullVersion, b.versions()[0].VersionID} {
		err := b.service.DeleteBucket(t.Context(), object.DeleteBucket{Name: "bucket", AbortUploads: true})
		if _, open := b.registry.UploadOpen(t.Context(), upload); !errors.Is(err, metadata.ErrBucketNotEmpty) || open != nil {
			t.Fatalf("DeleteBucket = %v, and the upload: %v", err, open)
		}
		_, err = b.service.Delete(t.Context(), object.Delete{Target: b.target(v)})
		b.must(err)
	}
	b.must(b.service.DeleteBucket(t.Context(), object.DeleteBucket{Name: "bucket", AbortUploads: true}))
}

func TestVersionRequestsDuringAnUpgrade(t *testing.T) {
	b := newACLBench(t, metadata.Version6)
	ctx := t.Context()
	for what, err := range map[string]error{
		"enable versioning": b.service.SetVersioning(ctx, "bucket", metadata.VersioningEnabled),
		"enable lock":       b.service.SetObjectLock(ctx, "bucket", metadata.DefaultRetention{}),
		"create with lock":  b.service.CreateBucketAs(ctx, &iam.Credential{Owner: "usr-root"}, "locked", true),
	} {
		if !errors.Is(err, metadata.ErrNotYet) {
			t.Errorf("%s = %v", what, err)
		}
	}
	b.must(b.service.SetVersioning(ctx, "bucket", metadata.VersioningSuspended))
	if state, err := b.service.Versioning(ctx, "bucket"); err != nil || state != metadata.VersioningSuspended || b.permissions().Versioning != metadata.Unversioned {
		t.Errorf("Versioning = %v, %v; the bucket has %v", state, err, b.permissions().Versioning)
	}
	_, err := b.service.PutTags(ctx, b.target(metadata.NullVersion), metadata.Tags{"a": "b"})
	if listed := b.versions(); err != nil || len(listed) != 1 || listed[0].Tags["a"] != "b" {
		t.Errorf("PutTags = %v, leaving %+v", err, listed)
	}
	ids := []metadata.VersionID{"0123456789abcdef0123456789abcdef", metadata.NullVersion}
	_, errs := b.service.DeleteMany(ctx, len(ids), func(i int) (object.Delete, error) { return object.Delete{Target: b.target(ids[i])}, nil })
	if !errors.Is(errs[0], metadata.ErrInvalidVersionID) || errs[1] != nil || len(b.versions()) != 0 {
		t.Errorf("DeleteMany = %v, leaving %+v", errs, b.versions())
	}
}
