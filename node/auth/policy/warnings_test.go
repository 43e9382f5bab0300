package policy_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

func TestStatementsWithoutEffectGetAWarning(t *testing.T) {
	read := grant("Allow", "s3:GetObject", "b/*")
	for _, c := range [][2]string{
		{`"Effect":"Allow","Action":"admin:ServerInfo"`, `"admin:ServerInfo" grants nothing`},
		{`"Effect":"Allow","Action":"kms:*"`, "no effect"},
		{grant("Deny", "s3:GetObject", "b"), "apply to objects"},
		{grant("Allow", "s3:ListBucket", "b/home/*"), "apply to buckets"},
		{grant("Allow", "s3:GetObject", "myPhotos/*"), "lowercase"},
		{grant("Allow", "s3:GetObject", "b/"), "remove the slash"},
		{grant("Allow", "s3:GetObject", "b//a/*"), "start with a slash"},
		{read + when("StringLike", "s3:prefix", `"a"`), `"s3:prefix" has no value`},
		{read + when("StringEquals", "aws:SourceVpc", `"a"`), "has no value"},
		{grant("Deny", "s3:PutObject", "b/*") + when("StringEquals", "s3:ExistingObjectTag/a", `"a"`), "has no value"},
		{read + when("StringLikeIfExists", "s3:prefix", `"a"`), ""},
		{grant("Allow", "s3:GetObject", "b* ${aws:username}/*"), ""},
	} {
		if got := strings.Join(identityPolicy(t, c[0]).Warnings(), "\n"); !strings.Contains(got, c[1]) || (got == "") != (c[1] == "") {
			t.Errorf("%s: %q, want %q", c[0], got, c[1])
		}
	}
}

func TestFormsOfOtherStores(t *testing.T) {
	read := grant("Allow", "s3:GetObject", "b/a*")
	for _, statement := range []string{
		read + `,"Principal":"*"`, read + `,"Principal":{"AWS":["*"]}`, read + `,"NotAction":[],"NotResource":[],"Condition":{}`,
		grant("Allow", "s3:GetObject admin:CreateUser", "b/a*"),
		`"Effect":"Allow","Action":[],"NotAction":"s3:Put*","Resource":[],"NotResource":"arn:aws:s3:::b/x"`,
	} {
		p := identityPolicy(t, statement)
		who := holding(p)
		mustAllow(t, named("b"), who, getObject, "a", true)
		mustAllow(t, named("b"), who, getObject, "x", false)
		if admin, _ := who.AdminActions(); p.Since() != metadata.Version8 || admin != 0 {
			t.Errorf("%s: version %d, admin actions %b", statement, p.Since(), admin)
		}
	}
}

func TestCompleteListing(t *testing.T) {
	list := grant("Allow", "s3:ListBucket s3:GetObject", "b/*")
	for want, policies := range map[bool][][]string{
		true: {{list}, {list, grant("Allow", "s3:GetBucketLocation", "b")}, {list, grant("Deny", "s3:*", "b/secret/*")}},
		false: {
			{grant("Allow", "s3:*", "b/*")}, {grant("Allow", "s3:ListBucket", "b/home/*")}, {list + when("StringLike", "s3:prefix", `"a"`)},
			{list, grant("Allow", "s3:ListBucket", "b") + when("StringLike", "s3:prefix", `"a"`)},
			{list, grant("Deny", "s3:*", "b/*")}, {grant("Allow", "s3:*", "*"), grant("Deny", "s3:ListBucket", "b/*")},
		},
	} {
		for _, statements := range policies {
			completed, _ := policy.CompleteListing(policyOf(statements...))
			p, err := policy.ParseIdentity(completed)
			if again, _ := policy.CompleteListing(completed); err != nil || !bytes.Equal(again, completed) {
				t.Fatalf("%s, then %s: %v", completed, again, err)
			}
			mustAllow(t, named("b"), holding(p), policy.ListObjects.Need(), "", want)
		}
	}
	mustAllow(t, named("b"), holding(identityPolicy(t, list)), policy.ListObjects.Need(), "", false)
}
