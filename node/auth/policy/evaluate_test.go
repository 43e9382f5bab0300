package policy_test

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// values is a request that counts how often it is asked.
type values struct {
	of    map[policy.Key]string
	tags  metadata.Tags
	err   error
	asked int
}

func (v *values) Value(key policy.Key) (string, bool, error) {
	v.asked++
	value, ok := v.of[key]
	return value, ok, v.err
}

func (v *values) RequestTags() (metadata.Tags, error) {
	v.asked++
	return v.tags, v.err
}

func user(id string) policy.Subject { return policy.Subject{User: id} }

func with(who policy.Subject, key policy.Key, value string) policy.Subject {
	who.Values = &values{of: map[policy.Key]string{key: value}}
	return who
}

func mustAllow(t *testing.T, b metadata.BucketPermissions, who policy.Subject, need policy.Need, key string, want bool) {
	t.Helper()
	if err := newAuthorizer().Check(who, need, b, key); (err == nil) != want || err != nil && !errors.Is(err, object.ErrDenied) {
		t.Errorf("%q on %q under %q: %v, want allowed = %v", who.User, key, b.Policy, err, want)
	}
}

func checked(t *testing.T, statements ...string) []byte {
	t.Helper()
	document := policyOf(statements...)
	if err := policy.Check(document, "b"); err != nil {
		t.Fatalf("%s: %v", document, err)
	}
	return document
}

var (
	anonymous, alice, owner = user(""), user("usr-alice"), user("usr-owner")

	getObject = policy.GetObject.Need()
)

func manage(a policy.S3Action) policy.Need { return policy.Needs(policy.ManageBucket, a) }

func TestMeaningOfBothFormats(t *testing.T) {
	const all = "b b/*"
	var (
		public     = rule("Allow", "*", "s3:*", all)
		delegated  = rule("Allow", "usr-alice", "s3:*", all)
		denied     = rule("Deny", "*", "s3:*", all)
		location   = policy.Needs(policy.HeadBucket, policy.S3GetBucketLocation)
		tagged     = policy.CreateObject.Need().UnlessDenied(policy.S3PutObjectTagging)
		attributes = policy.Needs(policy.ReadAttributes, policy.S3GetObjectAttributes, policy.S3GetObject)
		demandSSE  = rule("Deny", "*", "s3:PutObject", "b/*") + when("Null", "s3:x-amz-server-side-encryption", "true")
	)
	for _, tc := range []struct {
		name         string
		statements   []string
		who          policy.Subject
		need         policy.Need
		old, current bool
	}{
		{"s3:* and a setting", []string{delegated}, alice, manage(policy.S3PutBucketCORS), false, true},
		{"s3:* and an object ACL", []string{delegated}, alice, manage(policy.S3GetObjectAcl), false, true},
		{"s3:* and a restore", []string{delegated}, alice, policy.Needs(policy.CreateObject, policy.S3RestoreObject), false, true},
		{"s3:* and a request without a name", []string{delegated}, alice, policy.ManageBucket.Need(), false, false},
		{"NotAction and the policy", []string{strings.Replace(rule("Allow", "usr-alice", "s3:GetObject", all), "Action", "NotAction", 1)}, alice, manage(policy.S3PutBucketPolicy), false, true},
		{"* and a setting", []string{public}, alice, manage(policy.S3PutBucketCORS), false, false},
		{"* and the policy", []string{public}, anonymous, manage(policy.S3PutBucketPolicy), false, false},
		{"* and retention", []string{public}, alice, policy.Needs(policy.DeleteObject, policy.S3DeleteObject, policy.S3BypassGovernanceRetention), false, false},
		{"an anonymous delete", []string{public}, anonymous, policy.DeleteObject.Need(), false, true},
		{"an anonymous batch", []string{public}, anonymous, policy.DeleteObjects.Need(), false, true},
		{"an anonymous batch, read-only", []string{allowed("")}, anonymous, policy.DeleteObjects.Need(), false, false},
		{"an anonymous fetch", []string{public}, anonymous, policy.FetchObject.Need(), false, false},
		{"Deny and DeleteBucket", []string{denied}, owner, manage(policy.S3DeleteBucket), true, false},
		{"Deny and an object ACL", []string{denied}, owner, manage(policy.S3GetObjectAcl), false, false},
		{"the owner gets the policy", []string{denied}, owner, manage(policy.S3GetBucketPolicy), true, true},
		{"the owner puts the policy", []string{denied}, owner, manage(policy.S3PutBucketPolicy), true, true},
		{"the owner deletes the policy", []string{denied}, owner, manage(policy.S3DeleteBucketPolicy), true, true},
		{"others do not", []string{delegated, denied}, alice, manage(policy.S3DeleteBucketPolicy), false, false},
		{"tagging actions differ", []string{rule("Allow", "*", "s3:DeleteObjectTagging", "b/*")}, alice, policy.WriteTags.Need(), false, false},
		{"Deny of a version", []string{public, rule("Deny", "*", "s3:DeleteObjectVersion", "b/*")}, alice, policy.Needs(policy.DeleteObject, policy.S3DeleteObjectVersion), false, false},
		{"Deny of the current version", []string{public, rule("Deny", "*", "s3:DeleteObject", "b/*")}, alice, policy.Needs(policy.DeleteObject, policy.S3DeleteObjectVersion), false, true},
		{"Allow of a version", []string{rule("Allow", "*", "s3:GetObjectVersion", "b/*")}, alice, policy.Needs(policy.GetObject, policy.S3GetObjectVersion), false, true},
		{"Deny of ListBucket and the location", []string{public, rule("Deny", "*", "s3:ListBucket", "b")}, alice, location, false, true},
		{"Allow of ListBucket and the location", []string{rule("Allow", "*", "s3:ListBucket", "b")}, alice, location, true, false},
		{"any of", []string{rule("Allow", "*", "s3:GetBucketLocation", "b")}, alice, policy.HeadBucket.Need(), true, true},
		{"all of, from two statements", []string{allowed(""), rule("Allow", "*", "s3:GetObjectAttributes", "b/*")}, alice, attributes, true, true},
		{"not all of", []string{allowed("")}, alice, attributes, false, false},
		{"not denied", []string{rule("Allow", "*", "s3:PutObject", "b/*")}, alice, tagged, true, true},
		{"not denied is not enough", []string{rule("Allow", "*", "s3:PutObjectTagging", "b/*")}, alice, tagged, false, false},
		{"denied", []string{public, rule("Deny", "*", "s3:PutObjectTagging", "b/*")}, alice, tagged, false, false},
		{"Deny of anonymous", []string{public, denied + when("StringEquals", "aws:userid", `"anonymous"`)}, anonymous, getObject, false, false},
		{"Allow of any user ID", []string{allowed(when("StringLike", "aws:userid", `"*"`))}, anonymous, getObject, false, true},
		{"Deny without a user ID", []string{public, denied + when("Null", "aws:userid", "true")}, anonymous, getObject, false, true},
		{"a part inherits", []string{public, demandSSE}, with(alice, policy.KeySSE, "AES256"), policy.UploadPart.Need(), false, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			document := checked(t, tc.statements...)
			mustAllow(t, bucketWith(inOldFormat(document)), tc.who, tc.need, "key", tc.old)
			mustAllow(t, bucketWith(policy.Encode(document)), tc.who, tc.need, "key", tc.current)
		})
	}
}

func TestVariables(t *testing.T) {
	home := rule("Allow", "*", "s3:GetObject", "b/public/* b/home/${aws:username}/*")
	outside := func(effect string) string {
		return strings.Replace(rule(effect, "*", "s3:GetObject", "b/${aws:username}/*"), "Resource", "NotResource", 1)
	}
	for _, tc := range []struct {
		statements []string
		user, key  string
		want       bool
	}{
		{[]string{home}, "usr-a", "home/usr-a/x", true},
		{[]string{home}, "usr-a", "home/usr-b/x", false},
		{[]string{home}, "usr-*", "home/usr-b/x", false},
		{[]string{home}, "usr-?", "home/usr-b/x", false},
		{[]string{home}, "usr-*", "home/usr-*/x", true},
		{[]string{home}, "usr-a/x", "home/usr-a/x/y", false},
		{[]string{home}, "", "home//x", false},
		{[]string{home}, "", "public/x", true},
		{[]string{outside("Allow")}, "usr-a", "other", true},
		{[]string{outside("Allow")}, "", "other", false},
		{[]string{allowed(""), outside("Deny")}, "usr-a", "usr-a/x", true},
		{[]string{allowed(""), outside("Deny")}, "", "/x", false},
		{[]string{allowed(""), rule("Deny", "*", "s3:GetObject", "b/${jwt:sub}/*")}, "usr-a", "x", false},
		{[]string{rule("Allow", "*", "s3:GetObject", "b/${AWS:UserID}")}, "", "anonymous", true},
		{[]string{rule("Allow", "*", "s3:GetObject", "b/${*}${?}${$}{x}*a?c")}, "", "*?${x}abaäc", true},
		{[]string{rule("Allow", "*", "s3:GetObject", "b/${*}")}, "", "x", false},
		{[]string{rule("Allow", "*", "s3:GetObject", "b/${?}")}, "", "x", false},
	} {
		mustAllow(t, bucketWith(policy.Encode(checked(t, tc.statements...))), user(tc.user), getObject, tc.key, tc.want)
	}
}

// Each condition is tried in an Allow and in a Deny.
func TestConditions(t *testing.T) {
	prefixed := with(alice, policy.KeyPrefix, "usr-alice/x")
	tagging := policy.Subject{User: "usr-alice", Values: &values{tags: metadata.Tags{"a": "1", "b": "2"}}}
	for _, tc := range []struct {
		operator, key, value string
		who                  policy.Subject
		allows, denies       bool
	}{
		{"StringLike", "s3:prefix", `"${aws:username}/*"`, prefixed, true, true},
		{"StringEquals", "s3:prefix", `"${aws:username}/*"`, prefixed, false, false},
		{"StringEqualsIgnoreCase", "s3:prefix", `"${aws:username}/X"`, prefixed, true, true},
		{"StringLike", "s3:prefix", `"${jwt:sub}*"`, prefixed, false, true},
		{"StringNotLike", "s3:prefix", `"${jwt:sub}*"`, prefixed, false, true},
		{"BinaryEquals", "s3:prefix", `"dXNyLWFsaWNlL3g="`, prefixed, true, true},
		{"ForAllValues:StringEquals", "s3:RequestObjectTagKeys", `["a","b","c"]`, tagging, true, true},
		{"ForAllValues:StringEquals", "s3:RequestObjectTagKeys", `"a"`, tagging, false, false},
		{"ForAllValues:StringEquals", "s3:RequestObjectTagKeys", `"a"`, alice, true, true},
		{"ForAnyValue:StringEquals", "s3:RequestObjectTagKeys", `"a"`, tagging, true, true},
		{"ForAnyValue:StringNotEquals", "s3:RequestObjectTagKeys", `["a","b"]`, tagging, false, false},
		{"ForAnyValue:StringNotEquals", "s3:RequestObjectTagKeys", `"a"`, alice, false, false},
		{"ForAnyValue:StringLikeIfExists", "s3:RequestObjectTagKeys", `"z*"`, alice, true, true},
		{"NumericGreaterThan", "s3:RequestObjectTag/b", `1`, tagging, true, true},
		{"NumericLessThan", "s3:TlsVersion", `1.3`, with(alice, policy.KeyTLSVersion, "1.2"), true, true},
		{"Bool", "s3:ObjectCreationOperation", `true`, with(alice, policy.KeyObjectCreationOperation, "false"), false, false},
		{"StringEquals", "s3:x-amz-grant-read", `"x"`, alice, false, false},
		{"ArnNotLike", "aws:SourceArn", `"arn:aws:cloudfront::1:*"`, alice, true, true},
		{"Null", "aws:PrincipalTag/team", `true`, alice, true, true},
		{"StringEquals", "aws:PrincipalType", `"Anonymous"`, anonymous, true, true},
		{"StringLike", "aws:PrincipalArn", `"arn:aws:iam::1:user/usr-a*"`, alice, true, true},
		{"ArnNotEquals", "aws:PrincipalArn", `"arn:aws:iam::1:root"`, alice, true, true},
		{"ArnNotEquals", "aws:PrincipalArn", `"arn:aws:iam::1:root"`, owner, true, false}, // allowed as the owner
	} {
		condition := when(tc.operator, tc.key, tc.value)
		mustAllow(t, bucketWith(policy.Encode(checked(t, allowed(condition)))), tc.who, getObject, "key", tc.allows)
		deny := rule("Deny", "*", "s3:GetObject", "b/*") + condition
		mustAllow(t, bucketWith(policy.Encode(checked(t, allowed(""), deny))), tc.who, getObject, "key", !tc.denies)
	}
}

func TestValuesAreFetchedOnceAndOnlyIfNeeded(t *testing.T) {
	var statements []string
	for i := range 20 {
		statements = append(statements, allowed(when("NumericEquals", "s3:max-keys", fmt.Sprint(i))), allowed(when("StringEquals", fmt.Sprint("s3:RequestObjectTag/", i), `"a"`)))
	}
	b := bucketWith(policy.Encode(checked(t, statements...)))
	v := &values{of: map[policy.Key]string{policy.KeyMaxKeys: "19"}}
	mustAllow(t, b, policy.Subject{Values: v}, policy.CreateObject.Need(), "key", false)
	if v.asked != 0 {
		t.Errorf("asked %d times for another action", v.asked)
	}
	mustAllow(t, b, policy.Subject{Values: v}, getObject, "key", true)
	if v.asked != 2 {
		t.Errorf("asked %d times for one key and the tags", v.asked)
	}
	v.err = errors.New("registry unavailable")
	if err := newAuthorizer().Check(policy.Subject{Values: v}, getObject, b, "key"); !errors.Is(err, v.err) {
		t.Errorf("an error of Values: %v", err)
	}
}

// A long value is parsed once, so it stays within the limit. A pattern that exceeds it fails the request.
func TestEffort(t *testing.T) {
	who := policy.Subject{Agent: strings.Repeat("2", 60_000)}
	dates := allowed(when("DateEquals", "aws:UserAgent", "["+strings.Repeat("1,", 6000)+"1]"))
	mustAllow(t, bucketWith(policy.Encode(checked(t, dates))), who, getObject, "key", false)

	costly := rule("Deny", "*", "s3:GetObject", "b/*") + when("StringLike", "aws:UserAgent", `"*`+strings.Repeat("2", 1000)+`${*}"`)
	if err := authorize(policy.Encode(checked(t, allowed(""), costly)), who, policy.GetObject, "key"); !errors.Is(err, policy.ErrTooCostly) {
		t.Errorf("a costly Deny: %v", err)
	}
}

func TestDecisionNamesTheStatement(t *testing.T) {
	p, err := policy.Decode(policy.Encode(checked(t, allowed(`,"Sid":"read"`), rule("Deny", "*", "s3:GetObject", "b/secret")+`,"Sid":"hide"`)))
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		bucket, key string
		verdict     policy.Verdict
		statement   string
	}{{"b", "key", policy.Allow, "0 read"}, {"b", "secret", policy.Deny, "1 hide"}, {"other", "key", policy.NoMatch, ""}} {
		e := policy.NewEffort()
		r, err := p.Ruling(e, alice, getObject, metadata.Bucket{Name: tc.bucket}, false)
		d, err2 := r.Decide(e, tc.key, nil)
		statement := ""
		if d.Statement != nil {
			statement = fmt.Sprint(d.Statement.Index, " ", d.Statement.Sid)
		}
		if err != nil || err2 != nil || d.Verdict != tc.verdict || statement != tc.statement {
			t.Errorf("%s/%s: %d by %q, %v, %v", tc.bucket, tc.key, d.Verdict, statement, err, err2)
		}
	}
}

func TestBucketActionsKeepTheirResources(t *testing.T) {
	b := bucketWith(policy.Encode(checked(t, rule("Allow", "usr-alice", "s3:ListBucket", "b"))))
	mustAllow(t, b, alice, policy.ListObjects.Need(), "prefix/", true)
	b.Name = "other"
	mustAllow(t, b, alice, policy.ListObjects.Need(), "", false)
}

func TestEveryActionIsAccepted(t *testing.T) {
	for a := policy.S3Action(0); a <= policy.S3ListAllMyBuckets; a++ {
		need := manage(a)
		b := bucketWith(policy.Encode(checked(t, rule("Allow", "usr-alice", a.String(), "b b/*"))))
		mustAllow(t, b, alice, need, "key", true)
		mustAllow(t, b, alice, manage((a+1)%policy.S3CreateBucket), "key", false)
	}
	checked(t, rule("Deny", "*", "s3:CreateAccessPoint s3:PutAccountPublicAccessBlock", "b"))
}

func TestPublic(t *testing.T) {
	for condition, want := range map[string]bool{
		"": true,
		when("IpAddress", "aws:SourceIp", `["10.0.0.0/8","2001:db8::/32"]`):  false,
		when("IpAddress", "aws:SourceIp", `["10.0.0.0/8","0.0.0.0/1"]`):      true,
		when("IpAddress", "aws:SourceIp", `"2000::/31"`):                     true,
		when("NotIpAddress", "aws:SourceIp", `"10.0.0.0/8"`):                 true,
		when("IpAddress", "aws:Referer", `"10.0.0.0/8"`):                     true,
		when("IpAddressIfExists", "aws:Referer", `"10.0.0.0/8"`):             true,
		when("StringEquals", "aws:Referer", `"https://a/"`):                  true,
		when("StringEquals", "aws:userid", `"usr-alice"`):                    false,
		when("StringEquals", "aws:userid", `["usr-alice","anonymous"]`):      true,
		when("StringEquals", "aws:userid", `"${aws:userid}"`):                true,
		when("StringLike", "aws:userid", `"usr-*"`):                          true,
		when("ArnEquals", "aws:PrincipalArn", `"arn:aws:iam::1:user/usr-a"`): false,
		when("StringEquals", "aws:SourceVpc", `"vpc-1"`):                     false,
		when("StringEqualsIfExists", "aws:SourceVpc", `"vpc-1"`):             true,
		when("ForAllValues:StringEquals", "aws:SourceVpc", `"vpc-1"`):        true,
		when("Null", "aws:SourceVpc", `true`):                                true,
	} {
		if p, err := policy.Decode(policy.Encode(checked(t, allowed(condition)))); err != nil || p.Public() != want {
			t.Errorf("%s: public = %v, %v", condition, p.Public(), err)
		}
	}
}

func TestRestrictPublicBuckets(t *testing.T) {
	restricted := func(stored []byte) metadata.BucketPermissions {
		b := bucketWith(stored)
		b.Public = object.PublicAccess{RestrictPolicies: true}.Document()
		return b
	}
	office, inOffice := allowed(when("IpAddress", "aws:SourceIp", `"10.0.0.0/8"`)), policy.Subject{From: netip.MustParseAddr("10.0.0.1")}
	mustAllow(t, restricted(policy.Encode(checked(t, office))), inOffice, getObject, "key", true)

	b := restricted(policy.Encode(checked(t, office, allowed(""), rule("Allow", "usr-alice", "s3:GetObject", "b/*"))))
	mustAllow(t, b, inOffice, getObject, "key", false)
	mustAllow(t, b, user("usr-bob"), getObject, "key", false)
	mustAllow(t, b, alice, getObject, "key", true)

	byID := checked(t, allowed(when("StringEquals", "aws:userid", `"usr-alice"`)))
	mustAllow(t, restricted(policy.Encode(byID)), alice, getObject, "key", true)
	mustAllow(t, restricted(inOldFormat(byID)), alice, getObject, "key", false)
}

func TestBelowVersion7(t *testing.T) {
	for statement, accepted := range map[string]bool{
		rule("Allow", "usr-alice", "s3:*", "b b/*"):                           true,
		rule("Deny", "*", "s3:*", "b/*"):                                      true,
		rule("Deny", "*", "s3:ListBucket", "b"):                               true,
		rule("Deny", "*", "s3:Delete*", "b b/*"):                              false,
		rule("Allow", "usr-alice", "s3:GetObjectAcl", "b/*"):                  false,
		rule("Allow", "usr-alice", "s3:*Acl", "b/*"):                          false,
		rule("Allow", "*", "s3:GetObject", "b/${aws:username}"):               false,
		allowed(when("StringEquals", "s3:authType", `"POST"`)):                false,
		allowed(when("BinaryEquals", "s3:prefix", `"YQ=="`)):                  false,
		allowed(when("ArnLike", "aws:PrincipalArn", `"arn:aws:iam::1:root"`)): false,
	} {
		stored, err := policy.EncodeOld(checked(t, statement), "b")
		if (err == nil) != accepted || accepted && stored[0] != metadata.LaterForm {
			t.Errorf("%s: %q, %v", statement, stored, err)
		}
	}
}

func BenchmarkGetObject(b *testing.B) {
	for name, stored := range map[string][]byte{
		"none":      nil,
		"public":    policy.Encode(policyOf(allowed(""))),
		"condition": policy.Encode(policyOf(allowed(""), rule("Deny", "*", "s3:*", "b b/*")+when("Bool", "aws:SecureTransport", "false"))),
	} {
		b.Run(name, func(b *testing.B) {
			objects, who := object.New(object.Config{Settings: settings{}}), policy.Subject{User: "usr-owner", Secure: true}
			b.ReportAllocs()
			for b.Loop() {
				if err := objects.NewJudge(b.Context()).Check(who, getObject, bucketWith(stored), "photos/2026/key.jpg"); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
