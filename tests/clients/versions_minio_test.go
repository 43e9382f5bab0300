package clients

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"github.com/partstore/partstore/tests/clients/devcluster"
)

func newMinio(t *testing.T, c *devcluster.Cluster, address string) *minio.Client {
	t.Helper()
	client, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(c.AccessKeyID, c.SecretAccessKey, "")})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// failOnError returns a function that takes the results of a call and ends the test if it failed.
func failOnError(t *testing.T) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

func minioVersions(t *testing.T, client *minio.Client) {
	const bucket = "minio-versions"
	ctx, ok := t.Context(), failOnError(t)
	ok(nil, client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}))
	ok(nil, client.EnableVersioning(ctx, bucket))
	if got, err := client.GetBucketVersioning(ctx, bucket); err != nil || !got.Enabled() {
		t.Fatalf("GetBucketVersioning: %+v, %v", got, err)
	}
	var ids []string // newest first
	for _, text := range []string{"first", "second"} {
		info, err := client.PutObject(ctx, bucket, oddKey, strings.NewReader(text), int64(len(text)), minio.PutObjectOptions{})
		ok(info, err)
		ids = slices.Insert(ids, 0, info.VersionID)
	}
	ok(nil, client.RemoveObject(ctx, bucket, oddKey, minio.RemoveObjectOptions{}))
	if info, err := client.StatObject(ctx, bucket, oddKey, minio.StatObjectOptions{}); minio.ToErrorResponse(err).Code != "NoSuchKey" || !info.IsDeleteMarker {
		t.Errorf("StatObject of a deleted key: %+v, %v", info, err)
	}
	all := minio.ListObjectsOptions{WithVersions: true, Recursive: true, MaxKeys: 1}
	var listed []string
	for v := range client.ListObjects(ctx, bucket, all) {
		ok(v, v.Err)
		if newest := len(listed) == 0; v.Key != oddKey || v.IsLatest != newest || v.IsDeleteMarker != newest {
			t.Errorf("entry %d: %+v", len(listed), v)
		}
		listed = append(listed, v.VersionID)
	}
	if len(listed) != 3 || !slices.Equal(listed[1:], ids) {
		t.Fatalf("listed %q, want a delete marker and %q", listed, ids)
	}
	ok(client.CopyObject(ctx, minio.CopyDestOptions{Bucket: bucket, Object: oddKey}, minio.CopySrcOptions{Bucket: bucket, Object: oddKey, VersionID: ids[1]}))
	for id, want := range map[string]string{"": "first", ids[0]: "second"} {
		object, err := client.GetObject(ctx, bucket, oddKey, minio.GetObjectOptions{VersionID: id})
		ok(object, err)
		if got, err := io.ReadAll(object); err != nil || string(got) != want {
			t.Errorf("version %q: %q, %v; want %q", id, got, err, want)
		}
	}

	rules := []lifecycle.Rule{
		{ID: "days", Status: "Enabled", NoncurrentVersionExpiration: lifecycle.NoncurrentVersionExpiration{NoncurrentDays: 30}},
		{ID: "count", Status: "Enabled", NoncurrentVersionExpiration: lifecycle.NoncurrentVersionExpiration{NewerNoncurrentVersions: 3}},
		{ID: "markers", Status: "Enabled", Expiration: lifecycle.Expiration{DeleteMarker: true}},
	}
	ok(nil, client.SetBucketLifecycle(ctx, bucket, &lifecycle.Configuration{Rules: rules}))
	stored, err := client.GetBucketLifecycle(ctx, bucket)
	ok(stored, err)
	if !slices.EqualFunc(stored.Rules, rules, func(a, b lifecycle.Rule) bool {
		a.NoncurrentVersionExpiration.XMLName = b.NoncurrentVersionExpiration.XMLName
		return a.NoncurrentVersionExpiration == b.NoncurrentVersionExpiration && a.Expiration.DeleteMarker == b.Expiration.DeleteMarker
	}) {
		t.Errorf("lifecycle rules: %+v, want %+v", stored.Rules, rules)
	}

	ok(nil, client.SuspendVersioning(ctx, bucket))
	ok(client.PutObject(ctx, bucket, oddKey, strings.NewReader(""), 0, minio.PutObjectOptions{}))
	if info, err := client.StatObject(ctx, bucket, oddKey, minio.StatObjectOptions{}); err != nil || info.VersionID != "null" {
		t.Errorf("StatObject while suspended: %+v, %v", info, err)
	}
	for failed := range client.RemoveObjects(ctx, bucket, client.ListObjects(ctx, bucket, all), minio.RemoveObjectsOptions{}) {
		t.Error(failed)
	}
	ok(nil, client.RemoveBucket(ctx, bucket))
}

func minioLocks(t *testing.T, client *minio.Client) {
	const bucket, key = "minio-locks", "backup"
	ctx, ok := t.Context(), failOnError(t)
	denied := func(what string, err error) {
		t.Helper()
		if minio.ToErrorResponse(err).Code != "AccessDenied" {
			t.Fatalf("%s: %v, want AccessDenied", what, err)
		}
	}
	remove := func(id string, bypass bool) error {
		return client.RemoveObject(ctx, bucket, key, minio.RemoveObjectOptions{VersionID: id, GovernanceBypass: bypass})
	}
	ok(nil, client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{ObjectLocking: true}))
	ok(nil, client.SetObjectLockConfig(ctx, bucket, new(minio.Governance), new(uint(2)), new(minio.Days)))
	enabled, mode, validity, unit, err := client.GetObjectLockConfig(ctx, bucket)
	if err != nil || enabled != "Enabled" || mode == nil || *mode != minio.Governance || *validity != 2 || *unit != minio.Days {
		t.Fatalf("GetObjectLockConfig: %q, %v, %v, %v, %v", enabled, mode, validity, unit, err)
	}

	governed, err := client.PutObject(ctx, bucket, key, strings.NewReader("a"), 1, minio.PutObjectOptions{LegalHold: minio.LegalHoldEnabled})
	ok(governed, err)
	if hold, err := client.GetObjectLegalHold(ctx, bucket, key, minio.GetObjectLegalHoldOptions{}); err != nil || *hold != minio.LegalHoldEnabled {
		t.Errorf("GetObjectLegalHold: %v, %v", hold, err)
	}
	denied("bypass a legal hold", remove(governed.VersionID, true))
	ok(nil, client.PutObjectLegalHold(ctx, bucket, key, minio.PutObjectLegalHoldOptions{Status: new(minio.LegalHoldDisabled)}))
	denied("delete under the default retention", remove(governed.VersionID, false))
	until := time.Now().Add(time.Hour).Truncate(time.Second)
	shorter := minio.PutObjectRetentionOptions{Mode: new(minio.Governance), RetainUntilDate: &until}
	denied("shorten without a bypass", client.PutObjectRetention(ctx, bucket, key, shorter))
	shorter.GovernanceBypass = true
	ok(nil, client.PutObjectRetention(ctx, bucket, key, shorter))
	ok(nil, remove(governed.VersionID, true))

	// Backup tools lock each upload, and extend the lock later.
	locked, err := client.PutObject(ctx, bucket, key, bytes.NewReader(make([]byte, 6<<20)), 6<<20,
		minio.PutObjectOptions{PartSize: 5 << 20, SendContentMd5: true, Mode: minio.Compliance, RetainUntilDate: until})
	ok(locked, err)
	denied("bypass compliance", remove(locked.VersionID, true))
	denied("change compliance to governance", client.PutObjectRetention(ctx, bucket, key, shorter))
	later := until.Add(time.Hour)
	ok(nil, client.PutObjectRetention(ctx, bucket, key, minio.PutObjectRetentionOptions{Mode: new(minio.Compliance), RetainUntilDate: &later}))
	ok(nil, remove("", false))
	if mode, date, err := client.GetObjectRetention(ctx, bucket, key, locked.VersionID); err != nil || *mode != minio.Compliance || !date.Equal(later) {
		t.Errorf("GetObjectRetention: %v, %v, %v; want %v", mode, date, err, later)
	}
	var kept []string
	versions := client.ListObjects(ctx, bucket, minio.ListObjectsOptions{WithVersions: true})
	for failed := range client.RemoveObjects(ctx, bucket, versions, minio.RemoveObjectsOptions{GovernanceBypass: true}) {
		denied("delete in a batch", failed.Err)
		kept = append(kept, failed.VersionID)
	}
	if !slices.Equal(kept, []string{locked.VersionID}) {
		t.Errorf("could not delete %q, want only %q", kept, locked.VersionID)
	}
}
