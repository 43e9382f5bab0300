package provision

import (
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
)

func TestVersioningAndObjectLock(t *testing.T) {
	f := newFixture(t, metadata.Version7)
	want := func(name string, state metadata.VersioningState, lock bool, retention metadata.DefaultRetention) {
		t.Helper()
		b, err := f.registry.Bucket(t.Context(), name)
		if f.must(err); b.Versioning != state || b.ObjectLock != lock || b.DefaultRetention != retention {
			t.Errorf("%+v", b)
		}
	}
	none := metadata.DefaultRetention{}
	const start = "buckets: {docs: {versioning: false, default_retention: none}, vault: {object_lock: true, default_retention: {mode: COMPLIANCE, years: 1}}}"
	f.apply(start, "bucket docs created; bucket vault created")
	f.apply(start, "")
	want("docs", metadata.Unversioned, false, none)
	want("vault", metadata.VersioningEnabled, true, metadata.DefaultRetention{Mode: metadata.Compliance, Years: 1})

	f.apply("buckets: {docs: {versioning: Enabled}, vault: {default_retention: none}}", "bucket docs changed versioning; bucket vault changed default_retention")
	want("vault", metadata.VersioningEnabled, true, none)
	f.apply("buckets: {docs: {}, vault: {}}", "")
	want("docs", metadata.VersioningEnabled, false, none)

	_, err := f.registry.BeginRestore(t.Context(), metadata.RestoreRequest{Bucket: "docs", To: time.Unix(1, 0), Inexact: true})
	f.must(err)
	f.apply("buckets: {docs: {versioning: false}}", "bucket docs conflict the bucket is being restored; change its versioning afterwards")
	f.apply("buckets: {docs: {acls: true}}", "bucket docs changed acls")
	if b, _ := f.registry.Bucket(t.Context(), "docs"); !b.Restoring {
		t.Error("provisioning reopened the bucket")
	}
	_, err = f.registry.AbortRestore(t.Context(), "docs")
	f.must(err)

	f.apply("buckets: {docs: {versioning: false}}", "bucket docs changed versioning")
	want("docs", metadata.VersioningSuspended, false, none)
	f.apply("buckets: {docs: {object_lock: true, default_retention: {mode: governance, days: 30}}}", "bucket docs changed object_lock,default_retention,versioning")
	want("docs", metadata.VersioningEnabled, true, metadata.DefaultRetention{Mode: metadata.Governance, Days: 30})

	f.apply("buckets: {vault: {object_lock: false}}", "bucket vault conflict the bucket has object lock, which cannot be disabled")
	f.apply("buckets: {vault: {versioning: suspended}}", "bucket vault conflict the bucket has object lock, so versioning cannot be suspended")
	if _, err := compile("buckets: {vault: {object_lock: true, default_retention: {mode: governance, years: 101}}}", f.iam); err == nil || !strings.Contains(err.Error(), "at most 36500 days or 100 years") {
		t.Errorf("101 years: %v", err)
	}
}

func TestABucketOfAnotherOwnerMustBeNamed(t *testing.T) {
	f := newFixture(t, metadata.Version7)
	f.must(f.registry.CreateUser(f.Context(), metadata.User{ID: "usr-tenant"}))
	f.must(f.registry.CreateBucket(f.Context(), metadata.Bucket{Name: "media", Owner: "usr-tenant"}))
	f.apply("buckets: {media: {public_read: true}}", `bucket media conflict the bucket exists and belongs to "usr-tenant"; to use it, set its owner to that user`)
	f.apply("keys: {web: {bucket: media, secret_env: OLD}}", `key web conflict bucket "media" belongs to "usr-tenant"; to create a key for it, set user to that user`)
	f.apply("buckets: {media: {owner: usr-tenant, public_read: true}}", "bucket media changed public_read")
}

func TestAPolicyThatGrantsNothingReplacesNoValidOne(t *testing.T) {
	f := newFixture(t, metadata.Known)
	with := func(resource string) string {
		return `buckets: {media: {policy: {"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + resource + `"}}}}`
	}
	f.apply(with("media"), "bucket media created")
	f.apply(with("media"), "")
	f.apply(with("media/*"), "bucket media changed policy")
	f.apply(with("media"), "bucket media conflict policy: Action does not apply to any resource(s) in statement: s3:GetObject needs a resource such as arn:aws:s3:::media/* (statement 1)")
}
