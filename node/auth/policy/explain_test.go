package policy_test

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// newService returns a service with empty buckets, given with their owners.
func newService(t *testing.T, owners map[string]string) *object.Service {
	t.Helper()
	s := object.New(object.Config{Settings: settings{}, Registry: metadatatest.New(t, metadata.Known), Now: time.Now})
	for name, owner := range owners {
		if err := s.CreateBucket(t.Context(), name, owner); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestExplainShowsEveryLayer(t *testing.T) {
	s := newService(t, map[string]string{"media": "usr-owner"})
	stored := policy.Encode(policyOf(rule("Allow", "usr-bob", "s3:*", "media/*"), rule("Deny", "*", "s3:PutObject", "media/*")+when("IpAddress", "aws:SourceIp", `"10.0.0.0/8"`)))
	if err := s.PutSetting(t.Context(), object.Setting{Bucket: "media", Name: metadata.SettingPolicy, Document: stored}); err != nil {
		t.Fatal(err)
	}
	who := holding(
		identityPolicy(t, grant("Allow", "s3:*", "media/${jwt:sub}/*")),
		identityPolicy(t, `"Sid":"Write",`+grant("Allow", "s3:PutObject", "media/*"), grant("Deny", "s3:DeleteObject", "*")))
	who = inSession(scoped(who, identityPolicy(t, grant("Allow", "s3:GetObject", "*"))), identityPolicy(t, grant("Allow", "*", "*")), nil)
	got, err := s.Explain(t.Context(), object.Question{User: who.User, Identity: who.Identity, Action: "s3:PutObject", Bucket: "media", Key: "a.jpg"})
	want := object.Explanation{
		Reason: "the key's scope does not allow s3:PutObject", Decided: object.Step{Layer: object.LayerScope}, Missing: []string{"aws:SourceIp", "jwt:sub"},
		Steps: []object.Step{
			{Layer: object.LayerOwnership, Name: "usr-owner"},
			{Layer: object.LayerBucketPolicy, Skipped: []string{"statement 1: other principals", "statement 2: condition not met"}},
			{Layer: object.LayerIdentity, Name: "p1", Skipped: []string{"statement 1: other resources"}},
			{Layer: object.LayerIdentity, Name: "p2", Verdict: policy.Allow, Statement: 1, Sid: "Write"},
			{Layer: object.LayerScope, Skipped: []string{"statement 1: other actions"}},
			{Layer: object.LayerSession, Verdict: policy.Allow, Statement: 1},
		},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v, %v\nwant %+v", got, err, want)
	}
}

func TestExplainUsesTheContext(t *testing.T) {
	s := newService(t, map[string]string{"media": "usr-owner"})
	for _, c := range [][4]string{
		{"IpAddress", "aws:SourceIp", "10.0.0.0/8", "10.1.2.3"},
		{"DateLessThan", "aws:CurrentTime", "2001-01-01", "2000-01-01T00:00:00Z"},
		{"NumericEquals", "aws:EpochTime", "5", "5"},
		{"Bool", "aws:SecureTransport", "true", "true"},
		{"StringLike", "aws:Referer", "https://a/*", "https://a/b"},
		{"StringEquals", "aws:UserAgent", "curl", "curl"},
		{"StringEquals", "s3:ExistingObjectTag/K", "v", "v"},
		{"StringEquals", "s3:RequestObjectTag/K", "v", "v"},
		{"StringEquals", "s3:x-amz-acl", "private", "private"},
		{"StringEquals", "jwt:sub", "me", "me"},
	} {
		who := holding(identityPolicy(t, grant("Allow", "s3:*", "*")+when(c[0], c[1], `"`+c[2]+`"`)))
		for _, context := range []map[string]string{{c[1]: c[3]}, nil} {
			x, err := s.Explain(t.Context(), object.Question{User: who.User, Identity: who.Identity, Action: "getobject", Bucket: "media", Key: "k", Context: context})
			if err != nil || x.Allowed != (context != nil) {
				t.Errorf("%s with %v: %+v, %v", c[1], context, x, err)
			}
		}
	}
}

func TestExplainReasonsAndErrors(t *testing.T) {
	s := newService(t, map[string]string{"media": "usr-owner"})
	id := holding(identityPolicy(t, grant("Allow", "s3:ListBucket", "media")+when("StringLike", "s3:prefix", `"a/*"`), grant("Deny", "s3:DeleteObject", "*"))).Identity
	for want, q := range map[string]object.Question{
		"the user owns the bucket":                                       {User: "usr-owner", Action: "s3:PutBucketCors", Bucket: "media"},
		"s3:CreateBucket needs no grant":                                 {User: "usr-owner", Action: "s3:CreateBucket", Bucket: "new"},
		"nothing allows s3:ListAllMyBuckets for anonymous requests":      {Action: "s3:ListAllMyBuckets"},
		"nothing allows s3:ListBucket":                                   {User: "usr-alice", Identity: id, Action: "s3:ListBucket", Bucket: "media"},
		`statement 1 of the identity policy "p1" allows s3:ListBucket`:   {User: "usr-alice", Identity: id, Action: "s3:ListBucket", Bucket: "media", Key: "a/"},
		`statement 2 of the identity policy "p1" denies s3:DeleteObject`: {User: "usr-alice", Identity: id, Action: "s3:DeleteObject", Bucket: "media", Key: "k"},
	} {
		if x, err := s.Explain(t.Context(), q); err != nil || x.Reason != want {
			t.Errorf("%q, %v; want %q", x.Reason, err, want)
		}
	}
	for _, q := range []object.Question{
		{Action: "s3:Get*", Bucket: "media", Key: "k"},
		{Action: "s3:GetObject", Bucket: "media"},
		{Action: "s3:GetObject", Key: "k"},
		{Action: "s3:DeleteBucket", Bucket: "media", Key: "k"},
		{Action: "s3:ListBucket", Bucket: "media", Key: "a", Context: map[string]string{"s3:prefix": "b"}},
		{Action: "s3:ListBucket", Bucket: "media", Context: map[string]string{"aws:SourceIp": "here"}},
		{Action: "s3:ListBucket", Bucket: "media", Context: map[string]string{"aws:username": "bob"}},
		{Action: "s3:ListBucket", Bucket: "media", Context: map[string]string{"aws:Weather": "fine"}},
		{Action: "s3:ListBucket", Bucket: "media", Context: map[string]string{"jwt:sub": "me"}},
	} {
		if _, err := s.Explain(t.Context(), q); !errors.Is(err, object.ErrInvalid) {
			t.Errorf("%+v: %v", q, err)
		}
	}
	if _, err := s.Explain(t.Context(), object.Question{Action: "s3:ListBucket", Bucket: "missing"}); !errors.Is(err, metadata.ErrBucketNotFound) {
		t.Errorf("missing bucket: %v", err)
	}
}
