package provision

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestQuotasAreProvisioned(t *testing.T) {
	f := newFixture(t, metadata.Version7)
	want := func(bucket, user metadata.Quota) {
		t.Helper()
		b, err := f.registry.Bucket(t.Context(), "shared")
		f.must(err)
		u, err := f.registry.UserQuota(t.Context(), "usr-bob")
		f.must(err)
		if b.Quota != bucket || u.Quota != user {
			t.Errorf("the bucket has %+v and the user %+v, want %+v and %+v", b.Quota, u.Quota, bucket, user)
		}
	}
	const document = "users: {bob: {quota: {bytes: 1KiB, objects: 5}}}\nbuckets: {shared: {owner: bob, quota: {bytes: 100}}}"
	f.apply(document, "user bob created; quota bob changed quota.bytes,quota.objects; bucket shared created")
	f.apply(document, "")
	want(metadata.Quota{Bytes: 100}, metadata.Quota{Bytes: 1024, Objects: 5})
	f.apply("users: {bob: }\nbuckets: {shared: {owner: bob, versioning: true}}", "bucket shared changed versioning")
	want(metadata.Quota{Bytes: 100}, metadata.Quota{Bytes: 1024, Objects: 5})
	f.apply("users: {bob: {quota: {bytes: none}}}\nbuckets: {shared: {owner: bob, quota: {objects: 7}}}", "quota bob changed quota.bytes; bucket shared changed quota.objects")
	want(metadata.Quota{Bytes: 100, Objects: 7}, metadata.Quota{Objects: 5})
	const none = "users: {bob: {quota: none}}\nbuckets: {shared: {owner: bob, quota: none}}"
	f.apply(none, "quota bob changed quota.objects; bucket shared changed quota.bytes,quota.objects")
	f.apply(none, "")
	want(metadata.Quota{}, metadata.Quota{})
}

func TestInvalidQuotasAreRefused(t *testing.T) {
	for document, want := range map[string]string{
		"buckets: {abc: {quota: 10}}":                         "such as {bytes: 100GiB",
		"buckets: {abc: {quota: {}}}":                         "bytes or objects is required",
		"buckets: {abc: {quota: {bytes: 10XB}}}":              "100GiB or 100GB",
		"buckets: {abc: {quota: {objects: 0}}}":               "above zero",
		"buckets: {abc: {quota: {bytes: 2000PiB}}}":           "at most",
		"users: {bob: {quota: {bytes: 2000PiB}}}":             "at most",
		"users: {bob: {restricted: true, quota: {bytes: 1}}}": "owns no buckets",
	} {
		if _, err := compile(document, keySettings(t)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", document, err, want)
		}
	}
}
