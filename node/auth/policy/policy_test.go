package policy_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/frugal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// saying is a request that says some words.
type saying map[policy.Word]string

func (s saying) Says(w policy.Word) (string, bool) { value, said := s[w]; return value, said }

// policyOf is a policy of bucket b. A line is a statement without braces.
func policyOf(statements ...string) []byte {
	return []byte(`{"Version":"2012-10-17","Statement":[{` + strings.Join(statements, "},{") + `}]}`)
}

// allowed returns the members of a statement that allows public reads, followed by more.
func allowed(more string) string {
	return `"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/*"` + more
}

// rule is a statement. The actions and the resources are separated by blanks.
func rule(effect, principal, actions, resources string) string {
	return fmt.Sprintf(`"Effect":%q,"Principal":{"AWS":%q},"Action":["%s"],"Resource":["arn:aws:s3:::%s"]`,
		effect, principal, strings.ReplaceAll(actions, " ", `","`), strings.ReplaceAll(resources, " ", `","arn:aws:s3:::`))
}

func when(operator, key, value string) string {
	return fmt.Sprintf(`,"Condition":{%q:{%q:%s}}`, operator, key, value)
}

// empty is a registry without objects.
type empty struct{ object.Registry }

func (empty) Object(context.Context, string, string) (metadata.Object, error) {
	return metadata.Object{}, metadata.ErrObjectNotFound
}

func (empty) ObjectVersion(context.Context, string, string, metadata.VersionID) (metadata.Object, error) {
	return metadata.Object{}, metadata.ErrObjectNotFound
}

func (empty) Mentions(context.Context, string) (*metadata.Mentions, error) {
	return &metadata.Mentions{}, nil
}

// settings reads S3 policies, and nothing else.
type settings struct{ object.Settings }

func (settings) Policy(stored []byte) (policy.Policy, error) { return policy.Decode(stored) }

func inOldFormat(document []byte) []byte { return append([]byte{metadata.LaterForm}, document...) }

func bucketWith(stored []byte) metadata.BucketPermissions {
	return metadata.BucketPermissions{Bucket: metadata.Bucket{Name: "b", Owner: "usr-owner"}, Policy: stored}
}

func newAuthorizer() *object.Judge {
	return object.New(object.Config{Settings: settings{}, Registry: empty{}}).NewJudge(context.Background())
}

func authorize(stored []byte, who policy.Subject, do policy.Action, key string) error {
	return newAuthorizer().May(who, do, bucketWith(stored), key)
}

func TestPolicies(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	anybody := policy.Subject{From: netip.MustParseAddr("10.1.2.3"), At: at, Agent: "curl/8", Secure: true, Referer: "http://a/b", HasReferer: true}
	henry, owner, plain := anybody, anybody, anybody
	henry.User, owner.User, plain.Secure, plain.HasReferer = "usr-henry", "usr-owner", false, false
	listing := henry
	listing.Words = saying{policy.Prefix: "home/", policy.Limit: "10"}
	const get, list = policy.GetObject, policy.ListObjects
	deny := `"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":["arn:aws:s3:::b","arn:aws:s3:::b/*"]`
	lists := `"Effect":"Allow","Principal":{"AWS":"usr-henry"},"Action":"s3:ListBucket","Resource":"arn:aws:s3:::b"`
	for _, tc := range []struct {
		name       string
		statements []string
		who        policy.Subject
		do         policy.Action
		may        bool
	}{
		{"everybody reads", []string{allowed("")}, anybody, get, true},
		{"and does not write", []string{allowed("")}, anybody, policy.CreateObject, false},
		{"nor list", []string{allowed("")}, henry, list, false},
		{"Deny wins where it stands last", []string{allowed(""), deny}, anybody, get, false},
		{"over the owner too", []string{deny}, owner, get, false},
		{"silence leaves the owner his", []string{allowed("")}, owner, policy.DeleteObject, true},
		{"a user by his ARN", []string{strings.Replace(allowed(""), `"*"`, `{"AWS":["arn:aws:iam::123:user/usr-henry"]}`, 1)}, henry, get, true},
		{"the root is the owner", []string{strings.Replace(deny, `"*"`, `{"AWS":"arn:aws:iam::123:root"}`, 1)}, owner, get, false},
		{"and nobody else", []string{strings.Replace(deny, `"*"`, `{"AWS":"arn:aws:iam::123:root"}`, 1), allowed("")}, henry, get, true},
		{"all but one are denied", []string{allowed(""), strings.Replace(deny, `"Principal":"*"`, `"NotPrincipal":{"AWS":"usr-henry"}`, 1)}, henry, get, true},
		{"the others", []string{allowed(""), strings.Replace(deny, `"Principal":"*"`, `"NotPrincipal":{"AWS":"usr-henry"}`, 1)}, anybody, get, false},
		{"all actions but one", []string{strings.Replace(allowed(""), "Action", "NotAction", 1)}, henry, policy.CreateObject, true},
		{"not that one", []string{strings.Replace(allowed(""), "Action", "NotAction", 1)}, henry, get, false},
		{"any case, any letters", []string{strings.Replace(allowed(""), "s3:GetObject", "S3:get?bj*", 1)}, anybody, get, true},
		{"any character in a key", []string{strings.Replace(allowed(""), "b/*", "b/k?y", 1)}, anybody, get, true},
		{"all keys but some", []string{allowed(""), strings.Replace(deny, `"Resource":["arn:aws:s3:::b",`, `"NotResource":[`, 1)}, anybody, get, true},
		{"a bucket is not its objects", []string{strings.Replace(lists, ":::b", ":::b/*", 1)}, henry, list, false},
		{"a list", []string{lists}, henry, list, true},
		{"a list by its prefix", []string{lists + when("StringLike", "s3:prefix", `"home/*"`)}, listing, list, true},
		{"without one", []string{lists + when("StringLike", "s3:prefix", `"home/*"`)}, henry, list, false},
		{"or with IfExists", []string{lists + when("StringLikeIfExists", "s3:prefix", `"home/*"`)}, henry, list, true},
		{"a short list", []string{lists + when("NumericLessThanEquals", "s3:max-keys", "10")}, listing, list, true},
		{"a shorter one", []string{lists + when("NumericLessThan", "s3:max-keys", `"10"`)}, listing, list, false},
		{"an address", []string{allowed(when("IpAddress", "aws:SourceIp", `["9.0.0.0/8","10.1.0.0/16"]`))}, anybody, get, true},
		{"another one", []string{allowed(when("NotIpAddress", "aws:SourceIp", `"10.1.2.3"`))}, anybody, get, false},
		{"TLS", []string{allowed(""), deny + when("Bool", "aws:SecureTransport", "false")}, anybody, get, true},
		{"no TLS", []string{allowed(""), deny + when("Bool", "aws:SecureTransport", `"false"`)}, plain, get, false},
		{"a program", []string{allowed(when("StringNotEqualsIgnoreCase", "aws:UserAgent", `"CURL/8"`))}, anybody, get, false},
		{"a user by the ARN he has", []string{allowed(when("ArnLike", "aws:PrincipalArn", `"arn:aws:iam::123:user/usr-h*"`))}, henry, get, true},
		{"nobody has one", []string{allowed(when("ArnLike", "aws:PrincipalArn", `"arn:aws:iam::*:*"`))}, anybody, get, false},
		{"all but one, by ARN", []string{allowed(""), deny + when("ArnNotEquals", "aws:PrincipalArn", `"arn:aws:iam::123:user/usr-owner"`)}, henry, get, false},
		{"a tag, of no object", []string{allowed(when("StringEquals", "s3:ExistingObjectTag/a", `"b"`))}, anybody, get, false},
		{"no tag", []string{allowed(when("Null", "s3:ExistingObjectTag/a", "true"))}, anybody, get, true},
		{"a referer", []string{allowed(when("StringLike", "aws:Referer", `"http://a/*"`))}, anybody, get, true},
		{"none, though one is asked for", []string{allowed(when("Null", "aws:referer", `"false"`))}, plain, get, false},
		{"none, as asked for", []string{allowed(when("Null", "aws:referer", "true"))}, plain, get, true},
		{"in time", []string{allowed(when("DateLessThan", "aws:CurrentTime", `"2026-01-02T03:04:06Z"`))}, anybody, get, true},
		{"too late", []string{allowed(when("DateLessThan", "aws:CurrentTime", `"2026-01-02T03:04:05Z"`))}, anybody, get, false},
		{"a condition twice", []string{allowed(`,"Condition":{"Bool":{"aws:SecureTransport":"false"},"Bool":{"aws:SecureTransport":"true"}}`)}, anybody, get, false},
	} {
		document := policyOf(tc.statements...)
		if err := policy.Check(document, "b"); err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		for _, stored := range [][]byte{policy.Encode(document), inOldFormat(document)} {
			if err := authorize(stored, tc.who, tc.do, "key"); (err == nil) != tc.may || err != nil && !errors.Is(err, object.ErrDenied) {
				t.Errorf("%s, format %d: %v", tc.name, stored[0], err)
			}
		}
	}
}

// What is not understood is refused, for to leave it out would open something.
func TestBadPolicies(t *testing.T) {
	for name, document := range map[string][]byte{
		"no JSON":                          []byte("{"),
		"nothing":                          []byte("{}"),
		"a member nobody knows":            policyOf(allowed(`,"Conditions":{}`)),
		"another version":                  []byte(strings.Replace(string(policyOf(allowed(""))), "2012", "2013", 1)),
		"no effect":                        policyOf(strings.Replace(allowed(""), "Allow", "", 1)),
		"no principal":                     policyOf(strings.Replace(allowed(""), `"Principal":"*",`, "", 1)),
		"both principals":                  policyOf(allowed(`,"NotPrincipal":"*"`)),
		"all but some may":                 policyOf(strings.Replace(allowed(""), "Principal", "NotPrincipal", 1)),
		"a service":                        policyOf(strings.Replace(allowed(""), `"*"`, `{"Service":"x"}`, 1)),
		"a role":                           policyOf(strings.Replace(allowed(""), `"*"`, `{"AWS":"arn:aws:iam::1:role/x"}`, 1)),
		"a misspelled action":              policyOf(strings.Replace(allowed(""), "s3:GetObject", "s3:PutBucketPolizy", 1)),
		"an empty NotAction":               policyOf(allowed(`,"NotAction":[]`)),
		"an unclosed variable":             policyOf(strings.Replace(allowed(""), "b/*", "b/${aws:username", 1)),
		"a variable before 2012":           []byte(strings.NewReplacer("2012", "2008", "b/*", "b/${aws:username}").Replace(string(policyOf(allowed(""))))),
		"a variable as a number":           policyOf(allowed(when("NumericEquals", "s3:max-keys", `"${aws:userid}"`))),
		"a variable of another bucket":     policyOf(strings.Replace(allowed(""), "b/*", "c${aws:username}/*", 1)),
		"a Deny of objects on the bucket":  policyOf(rule("Deny", "*", "s3:GetObject", "b")),
		"a Deny of the bucket on objects":  policyOf(rule("Deny", "*", "s3:DeleteBucket", "b/*")),
		"a Deny of the service":            policyOf(rule("Deny", "*", "s3:ListAllMyBuckets", "b")),
		"a Deny by tags that are not read": policyOf(rule("Deny", "*", "s3:DeleteObject", "b/*") + when("StringEquals", "s3:ExistingObjectTag/keep", `"yes"`)),
		"no action at all":                 policyOf(strings.Replace(allowed(""), "s3:GetObject", "ec2:*", 1)),
		"another bucket":                   policyOf(strings.Replace(allowed(""), ":::b", ":::c", 1)),
		"no ARN":                           policyOf(strings.Replace(allowed(""), "arn:aws:s3:::", "", 1)),
		"an unknown variable":              policyOf(strings.Replace(allowed(""), "b/*", "b/${aws:moon}/*", 1)),
		"a key nobody knows":               policyOf(allowed(when("StringEquals", "aws:Moon", `"full"`))),
		"an operator too":                  policyOf(allowed(when("StringResembles", "aws:Referer", `"a"`))),
		"an ARN as a number":               policyOf(allowed(when("NumericEquals", "aws:PrincipalArn", `1`))),
		"text as an ARN":                   policyOf(allowed(when("ArnLike", "aws:UserId", `"arn:aws:iam::1:user/usr-1"`))),
		"an ARN of a role":                 policyOf(allowed(when("ArnLike", "aws:PrincipalArn", `"arn:aws:iam::1:role/x"`))),
		"no tag":                           policyOf(allowed(when("StringEquals", "s3:ExistingObjectTag/", `"a"`))),
		"a prefix of a tag":                policyOf(allowed(when("StringEquals", "s3:prefix/a", `"a"`))),
		"no network":                       policyOf(allowed(when("IpAddress", "aws:SourceIp", `"home"`))),
		"no number":                        policyOf(allowed(when("NumericEquals", "s3:max-keys", `"ten"`))),
		"no value":                         policyOf(allowed(when("StringEquals", "aws:Referer", `[]`))),
		"null":                             policyOf(allowed(when("StringEquals", "aws:Referer", `null`))),
	} {
		if err := policy.Check(document, "b"); !errors.As(err, new(*policy.Error)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// frugalPolicy is what a policy may take besides for its many small lists.
const frugalPolicy = 2 << 20

func FuzzPolicy(f *testing.F) {
	f.Add(policyOf(allowed(when("StringLikeIfExists", "s3:prefix", `["a?*",1,true]`))), "key")
	f.Add(policyOf(strings.Replace(allowed(""), "b/*", "b*?/*b?b*", 1)), "b/b")
	f.Add(policyOf(allowed(when("StringNotLike", "s3:ExistingObjectTag/a", `"b*"`))), "key")
	f.Add(policyOf(rule("Deny", "*", "s3:?et*", "b b/${aws:username}/*${*}?")+when("ForAnyValue:StringNotLike", "s3:prefix", `"${aws:userid}*${$}"`)), "usr-1/a*b")
	f.Add([]byte(`{"Statement":`+strings.Repeat("[", 1000)), "")
	f.Fuzz(func(t *testing.T, document []byte, key string) {
		if len(document) > 20<<10 {
			return
		}
		frugal.Check(t, len(document), frugalPolicy, func() { _ = policy.Check(document, "b") })
		if err := policy.Check(document, "b"); err != nil {
			if !errors.As(err, new(*policy.Error)) {
				t.Fatalf("%q: %v", document, err)
			}
			return
		}
		forms := [][]byte{policy.Encode(document)}
		if old, err := policy.EncodeOld(document, "b"); err == nil {
			forms = append(forms, old)
		}
		for _, who := range []policy.Subject{{}, {User: "usr-1", Referer: key, HasReferer: true, Words: saying{policy.Prefix: key}}} {
			for _, do := range []policy.Action{policy.GetObject, policy.ListObjects} {
				for _, stored := range forms {
					if err := authorize(stored, who, do, key); err != nil && !errors.Is(err, object.ErrDenied) && !errors.Is(err, object.ErrTooCostly) {
						t.Fatalf("%q: %v", stored, err)
					}
				}
			}
		}
	})
}
