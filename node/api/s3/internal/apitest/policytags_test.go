package apitest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testwait"
)

// grant returns a statement that allows all users an action on objects if a condition holds.
func grant(action, condition string) string {
	return fmt.Sprintf(`{"Effect":"Allow","Principal":"*","Action":%q,"Resource":"arn:aws:s3:::bucket/*","Condition":{%s}}`, action, condition)
}

// Policies ask for the tags that an object has, and for those that a request gives it.
func TestPoliciesAskForTags(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	for key, tags := range map[string]string{"open": "public=yes", "closed": "public=no", "other": "Public=yes", "plain": ""} {
		s.must(request{method: "PUT", target: "/bucket/" + key, body: "hello", header: []string{"X-Amz-Tagging: " + tags}}, 200)
	}
	s.must(request{method: "PUT", target: "/bucket?policy", body: `{"Version":"2012-10-17","Statement":[` + strings.Join([]string{
		grant("s3:GetObject", `"StringEquals":{"s3:ExistingObjectTag/public":"yes"}`),
		grant("s3:PutObject", `"StringEquals":{"s3:RequestObjectTag/team":["a","b"]},"ForAllValues:StringLike":{"s3:RequestObjectTagKeys":["team","x-*"]}`),
		grant("s3:PutObjectTagging", `"StringEquals":{"s3:ExistingObjectTag/public":"no","s3:RequestObjectTag/public":"yes"}`),
	}, ",") + `]}`}, 204)

	const tagged = "X-Amz-Tagging: "
	for _, tc := range []struct {
		name   string
		r      request
		status int
	}{
		{"the tag", request{target: "/bucket/open"}, 200},
		{"its head", request{method: "HEAD", target: "/bucket/open"}, 200},
		{"another value", request{target: "/bucket/closed"}, 403},
		{"another case", request{target: "/bucket/other"}, 403},
		{"none", request{target: "/bucket/plain"}, 403},
		{"no object", request{target: "/bucket/missing"}, 403},
		{"a gift", request{method: "PUT", target: "/bucket/new", header: []string{tagged + "team=b&x-1=2"}}, 200},
		{"another team", request{method: "PUT", target: "/bucket/new", header: []string{tagged + "team=c"}}, 403},
		{"a tag too many", request{method: "PUT", target: "/bucket/new", header: []string{tagged + "team=a&public=yes"}}, 403},
		{"no gift", request{method: "PUT", target: "/bucket/new"}, 403},
		{"a copy that keeps its tags", request{method: "PUT", target: "/bucket/new", header: []string{tagged + "team=a", "X-Amz-Copy-Source: /bucket/open"}}, 403},
		{"a copy with new ones", request{method: "PUT", target: "/bucket/new",
			header: []string{tagged + "team=a", "X-Amz-Copy-Source: /bucket/open", "X-Amz-Tagging-Directive: REPLACE"}}, 200},
		{"a change", request{method: "PUT", target: "/bucket/closed?tagging", body: "<Tagging>" + tagSet("public=maybe") + "</Tagging>"}, 403},
		{"a document that is none", request{method: "PUT", target: "/bucket/closed?tagging", body: "<Tagging>"}, 403},
		{"the change that is allowed", request{method: "PUT", target: "/bucket/closed?tagging", body: "<Tagging>" + tagSet("public=yes") + "</Tagging>"}, 200},
		{"what it opens", request{target: "/bucket/closed"}, 200},
		{"and closes", request{method: "PUT", target: "/bucket/closed?tagging", body: "<Tagging>" + tagSet("public=yes") + "</Tagging>"}, 403},
	} {
		s.answers(tc.name, anonymous(tc.r), tc.status)
	}

	// What one API forbids, the other does too.
	s.must(request{method: "PUT", target: "/bucket?policy", body: `{"Statement":` +
		strings.Replace(grant("s3:GetObject", `"StringEquals":{"s3:ExistingObjectTag/public":"yes"}`), "Allow", "Deny", 1) + `}`}, 204)
	testwait.Until(s.T, "the QingStor API denies it too", func() bool {
		return s.askQingStor(request{method: "GET", target: "/bucket/open"}).status == 403
	})
	if a := s.askQingStor(request{method: "GET", target: "/bucket/plain"}); a.status != 200 {
		t.Errorf("without the tag: %d %s", a.status, a.body)
	}
}
