package provision

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
)

func TestLikelyMistakesGetAWarning(t *testing.T) {
	const never = `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::media"}}`
	f := newFixture(t, metadata.Known)
	f.apply("buckets:\n  older:", "bucket older created")
	result, err := f.Preview(t.Context(), f.plan(`
buckets:
  media: {policy: `+never+`}
keys:
  fine: {bucket: older, prefix: a/, secret_env: OLD}
  scoped: {user: root, scope: `+never+`, secret_env: OLD}
  slash: {bucket: media, prefix: /a/, secret_env: OLD}
  star: {bucket: media, prefix: a/*, secret_env: OLD}
  typo: {bucket: medai, secret_env: OLD}`))
	f.must(err)
	want := []string{`bucket "media": statement 1`, `"scoped": scope: statement 1`, `"slash": the prefix`, `"star": the prefix`, `line 9: key "typo": the bucket "medai" does not exist`}
	for i := range want {
		if len(result.Warnings) != len(want) || !strings.Contains(result.Warnings[i], want[i]) {
			t.Fatalf("warnings %q, want %q", result.Warnings, want)
		}
	}
}

func TestFormsOfOtherStoresNeedVersion8(t *testing.T) {
	const doc = `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"*"}}`
	for version, want := range map[metadata.Version]error{metadata.Version7: metadata.ErrNotYet, metadata.Version8: nil} {
		f := newFixture(t, version)
		_, policyErr := f.iam.PutPolicy(t.Context(), "put", []byte(doc))
		_, _, keyErr := f.iam.AddKey(t.Context(), iam.KeySpec{User: iam.Root, Scope: []byte(doc)})
		result, err := f.Apply(t.Context(), f.plan("policies:\n  p: "+doc+"\nkeys:\n  app: {user: root, secret_env: OLD, scope: "+doc+"}"))
		f.must(err)
		if !errors.Is(policyErr, want) || !errors.Is(keyErr, want) || result.Applied != (want == nil) || want != nil && len(result.Names(admin.ProvisionConflict)) != 2 {
			t.Errorf("version %d: %v; %v; %+v", version, policyErr, keyErr, result)
		}
	}
}

func TestOnlyNewPoliciesAreCompleted(t *testing.T) {
	const doc = `{"Statement":{"Effect":"Allow","Action":"s3:ListBucket","Resource":"arn:aws:s3:::media/*"}}`
	f := newFixture(t, metadata.Known)
	f.must(f.registry.CreatePolicy(t.Context(), metadata.NamedPolicy{Name: "old", Document: []byte(doc), Created: time.Now()}))
	for _, want := range []string{"policy new created", ""} {
		f.apply("policies:\n  old: "+doc+"\n  new: "+doc, want)
		for _, name := range []string{"old", "new"} {
			warnings, err := f.iam.PutPolicy(t.Context(), name, []byte(doc))
			f.must(err)
			p, err := f.iam.Policy(t.Context(), name)
			if err != nil || len(warnings) != 1 || strings.Contains(string(p.Document), `:::media"`) != (name == "new") {
				t.Errorf("%s: %s, %q, %v", name, p.Document, warnings, err)
			}
		}
	}
}
