package provision

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

func TestWebsiteIsProvisioned(t *testing.T) {
	const published = `buckets: {media: {website: {error: 404.html},
  policy: {Statement: [{Effect: Deny, Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::media/drafts/*"}]}}}`
	f := newFixture(t, metadata.Known)
	check := func(want bool) {
		t.Helper()
		site, policy := string(f.setting(metadata.SettingWebsite)), string(f.setting(metadata.SettingPolicy))
		if strings.Contains(site, "404.html") != want || strings.Contains(policy, "Allow") != want || !strings.Contains(policy, "drafts") {
			t.Fatalf("want published=%t: %q, %q", want, site, policy)
		}
	}
	f.apply(published, "bucket media created; website media created anyone can download all objects in the bucket")
	f.apply(published, "")
	f.apply("buckets: [media]", "")
	check(true)
	f.apply("buckets: {media: {website: off}}", "bucket media changed website; website media changed rules removed")
	check(false)
	f.must(f.registry.ChangeSetting(t.Context(), "media", metadata.SettingPublicAccess, object.PublicAccess{RestrictPolicies: true}.Document()))
	f.apply(published, "bucket media conflict the bucket has Block Public Access enabled; to publish it, turn off BlockPublicPolicy and RestrictPublicBuckets; "+
		`website media conflict it depends on bucket "media", which has a conflict`)
	check(false)
}

func TestBucketStaysPrivateUntilItsWebsiteCanBeStored(t *testing.T) {
	f := newFixture(t, metadata.Version7)
	f.start("buckets: {media: {website: true}}", `website "media": it needs a finished upgrade; see partctl upgrade status`)
	if policy := f.setting(metadata.SettingPolicy); len(policy) > 0 {
		t.Errorf("policy: %q", policy)
	}
}

func TestInvalidWebsitesAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"index.html": "expected true, false", "{index: a/b}": "slash", "{error: /a}": "leading slash",
		"{enabled: false}": "unknown field", "true, public_read: [a/]": "contradicts", "true, public_read: false": "contradicts",
	} {
		if _, err := compile("buckets: {media: {website: "+text+"}}", keySettings(t)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
