package qingstor

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/auth/policy"
)

// set puts a document of the test bucket in force.
func (s *server) set(t *testing.T, name, document string) {
	t.Helper()
	for _, bucket := range []string{testBucket, "empty-bucket"} {
		text := strings.ReplaceAll(document, testBucket, bucket)
		if s.do(t, request{method: "HEAD", target: "/" + bucket}).status == 200 {
			s.must(t, request{method: "PUT", target: "/" + bucket + "?" + name, body: text}, 200)
		}
	}
}

func grantTo(who, permission string) string {
	return `{"acl":[{"grantee":` + who + `,"permission":"` + permission + `"}]}`
}

const (
	aStranger       = `{"type":"user","id":"usr-other"}`
	allUsersGrantee = `{"type":"group","name":"QS_ALL_USERS"}`
)

// What each action takes, as docs/reference/qingstor.md tells it.
var (
	reads  = []policy.Action{policy.HeadBucket, policy.ListObjects, policy.ListVersions, policy.ListUploads, policy.ListParts, policy.GetObject, policy.HeadObject}
	writes = []policy.Action{
		policy.CreateObject, policy.MoveObject, policy.FetchObject, policy.DeleteObject, policy.DeleteObjects,
		policy.CreateUpload, policy.UploadPart, policy.CompleteUpload, policy.AbortUpload,
	}
	asksNothing = []policy.Action{policy.Public, policy.ListBuckets, policy.CreateBucket} // of the bucket
	// Policies do not speak of these.
	beyondPolicies = append([]policy.Action{policy.ManageBucket, policy.ListUploads}, asksNothing...)
	// These are for callers that are known, whatever a bucket says.
	neverAnonymous = append([]policy.Action{
		policy.ReadStats, policy.ListVersions, policy.MoveObject, policy.FetchObject, policy.DeleteObject, policy.DeleteObjects,
	}, beyondPolicies...)
)

func (r route) is(one []policy.Action) bool { return slices.Contains(one, r.action) }

// TestRightsOfEveryRoute has each operation asked for by somebody who has some
// right to the bucket. What must come of it follows from its action alone.
func TestRightsOfEveryRoute(t *testing.T) {
	testtier.Gate(t)
	names := slices.Sorted(maps.Keys(policyActions))
	statement := func(effect string) string {
		var half []string // one statement is too small for all actions
		for _, list := range [][]string{names[:len(names)/2], names[len(names)/2:]} {
			half = append(half, `{"id":"`+list[0]+`","user":"*","effect":"`+effect+`","action":["`+strings.Join(list, `","`)+`"],"resource":["mybucket","mybucket/*"]}`)
		}
		return `{"statement":[` + strings.Join(half, ",") + `]}`
	}
	stranger := func(r request) request { r.accessKey = otherKey; return r }
	owner1 := func(r request) request { return r }
	nobody := func(r request) request { r.unsigned = true; return r }
	tests := []struct {
		name, setting, document string
		as                      func(request) request
		reads                   bool // the bucket's objects
		let                     func(route) bool
	}{
		{"a reader", "acl", grantTo(aStranger, "READ"), stranger, true, func(r route) bool { return r.is(reads) }},
		{"a writer", "acl", grantTo(aStranger, "WRITE"), stranger, false, func(r route) bool { return r.is(writes) }},
		{"somebody with full control", "acl", grantTo(aStranger, "FULL_CONTROL"), stranger, true, func(r route) bool { return r.is(reads) || r.is(writes) }},
		{"a stranger where everybody may write", "acl", grantTo(allUsersGrantee, "WRITE"), stranger, false, func(r route) bool { return r.is(writes) }},
		{"a stranger where a user called * may do all", "acl", grantTo(`{"type":"user","id":"*"}`, "FULL_CONTROL"), stranger, true, func(route) bool { return false }},
		{"nobody where everybody may read", "acl", grantTo(allUsersGrantee, "READ"), nobody, true, func(r route) bool {
			return r.is(reads) && !r.is(neverAnonymous) && r.action != policy.ListObjects
		}},
		{"nobody where everybody may do all", "acl", grantTo(allUsersGrantee, "FULL_CONTROL"), nobody, true, func(r route) bool {
			return !r.is(neverAnonymous) && r.action != policy.ListObjects
		}},
		{"a stranger whom a policy lets in", "policy", statement("allow"), stranger, true, func(r route) bool { return !r.is(beyondPolicies) }},
		{"nobody, where a policy lets in", "policy", statement("allow"), nobody, true, func(r route) bool {
			return !r.is(neverAnonymous)
		}},
		{"the owner whom a policy keeps out", "policy", statement("deny"), owner1, false, func(r route) bool { return r.is(beyondPolicies) }},
	}
	for _, r := range routes {
		if r.op == "post_object" {
			continue // the form decides: TestPostRefuses
		}
		t.Run(r.op, func(t *testing.T) {
			for _, tc := range tests {
				s, good, want := sample(t, r)
				s.set(t, tc.setting, tc.document)
				asked, let := tc.as(good), tc.let(r)
				if r.is(asksNothing) {
					let = r.action == policy.Public || !asked.unsigned
				}
				if (r.header == copySource || r.header == moveSource) && !tc.reads {
					let = false // the source is in the same bucket
				}
				a := s.do(t, asked)
				if let && a.status != want || !let && a.status != 403 {
					t.Errorf("%s: %s %s = %v, want it let in: %v", tc.name, good.method, good.target, a, let)
				}
			}
		})
	}
}

func TestACL(t *testing.T) {
	s := newServer(t)
	got := s.must(t, request{method: "GET", target: "/mybucket?acl"}, 200).body
	if want := `{"owner":{"id":"usr-root","name":"usr-root"},"acl":[{"grantee":{"type":"user","id":"usr-root","name":"usr-root"},"permission":"FULL_CONTROL"}]}`; strings.TrimSpace(got) != want {
		t.Errorf("by default %s, want %s", got, want)
	}
	s.must(t, request{method: "PUT", target: "/mybucket?acl", body: `{"acl":[{"grantee":` + aStranger + `,"permission":"READ"},{"grantee":` + allUsersGrantee + `,"permission":"WRITE"}],"x":null}`}, 200)
	got = s.must(t, request{method: "GET", target: "/mybucket?acl"}, 200).body
	if want := `{"owner":{"id":"usr-root","name":"usr-root"},"acl":[{"grantee":{"type":"user","id":"usr-other","name":"usr-other"},"permission":"READ"},{"grantee":{"type":"group","name":"QS_ALL_USERS"},"permission":"WRITE"}]}`; strings.TrimSpace(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, empty := range []string{`{}`, `{"acl":[]}`, `{"acl":null}`} {
		s.must(t, request{method: "PUT", target: "/mybucket?acl", body: empty}, 200)
		if got = s.must(t, request{method: "GET", target: "/mybucket?acl"}, 200).body; !strings.Contains(got, `"acl":[]`) {
			t.Errorf("an empty list is shown as %s", got)
		}
	}
	s.must(t, request{method: "HEAD", target: "/mybucket"}, 200) // the owner may, whatever the ACL says
	for _, bad := range []string{
		grantTo(`{"type":"user"}`, "READ"), grantTo(`{"type":"user","name":"x"}`, "READ"), grantTo(`{"type":"group","name":"ALL"}`, "READ"),
		grantTo(`{"type":"role","id":"x"}`, "READ"), grantTo(aStranger, "read"), grantTo(aStranger, ""), `{"acl":{}}`, `[]`,
		`{"acl":[` + strings.Repeat(`{"grantee":`+allUsersGrantee+`,"permission":"READ"},`, 100) + `{"grantee":` + allUsersGrantee + `,"permission":"READ"}]}`,
	} {
		s.refuses(t, request{method: "PUT", target: "/mybucket?acl", body: bad}, 400, "invalid_request")
	}
	s.refuses(t, request{method: "PUT", target: "/mybucket?acl", body: "{"}, 400, "invalid_json")
	s.refuses(t, request{method: "PUT", target: "/mybucket?acl"}, 400, "invalid_json")
}

// Response overrides are for requests that are signed, however public an object.
func TestNobodyChoosesHeaders(t *testing.T) {
	s := newServer(t)
	s.must(t, request{method: "PUT", target: "/mybucket/object", body: "payload"}, 201)
	s.set(t, "acl", grantTo(allUsersGrantee, "READ"))
	s.must(t, request{method: "GET", target: "/mybucket/object", unsigned: true}, 200)
	s.refuses(t, request{method: "GET", target: "/mybucket/object?response-expires=now", unsigned: true}, 403, "permission_denied")
	// Credentials are checked even where none are needed.
	s.refuses(t, request{method: "GET", target: "/mybucket/object", accessKey: "NOBODY"}, 401, "invalid_access_key_id")
}

// A signed request may override response headers only if its user has a permission of their own. Public read
// access is not enough, because any user could then make the object look like something else.
func TestOnlyOwnRightsChooseHeaders(t *testing.T) {
	grantUser := func(id string) string { return `{"grantee":{"type":"user","id":"` + id + `"},"permission":"READ"}` }
	const toAll, toGroup = `user:"*"`, `{"grantee":{"type":"group","name":"QS_ALL_USERS"},"permission":"READ"}`
	toOther := `user:["*","usr-other"]`
	for _, tc := range []struct {
		name        string
		acl         string
		policy      string
		key         string
		mayOverride bool
	}{
		{"the owner", toGroup, statementOf(toAll), testKey, true},
		{"a stranger by the ACL", toGroup, "", otherKey, false},
		{"a stranger by the policy", "", statementOf(toAll), otherKey, false},
		{"named in the ACL too", toGroup + "," + grantUser("usr-other"), "", otherKey, true},
		{"named in the policy too", "", statementOf(toOther), otherKey, true},
		{"named behind everybody", "", statementOf(toAll) + "," + statementOf(`id:"2"`), otherKey, true},
		{"denied behind everybody", grantUser("usr-other"), statementOf(toAll) + "," + statementOf(`id:"2"`, `effect:"deny"`), otherKey, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := newServer(t)
			s.must(t, request{method: "PUT", target: "/mybucket/picture", body: aPicture(t, 4, 3)}, 201)
			if tc.acl != "" {
				s.set(t, "acl", `{"acl":[`+tc.acl+`]}`)
			}
			if tc.policy != "" {
				s.set(t, "policy", `{"statement":[`+tc.policy+`]}`)
			}
			for _, target := range []string{"/mybucket/picture", "/mybucket/picture?image&action=format:t_png"} {
				s.must(t, request{method: "GET", target: target, accessKey: tc.key}, 200)
				r := request{method: "GET", target: addParam(target, "response-content-type=text%2Fhtml"), accessKey: tc.key}
				if !tc.mayOverride {
					s.refuses(t, r, 403, "permission_denied")
				} else if got := s.must(t, r, 200).header.Get("Content-Type"); got != "text/html" {
					t.Errorf("%s has the type %q", target, got)
				}
			}
		})
	}
}

func TestDeleteMultipleAuthorizesEachKey(t *testing.T) {
	s := newServer(t)
	for _, key := range []string{"tmp/a", "kept"} {
		s.must(t, request{method: "PUT", target: "/mybucket/" + key, body: "x"}, 201)
	}
	s.set(t, "policy", `{"statement":[{"id":"1","user":"usr-other","action":"delete_object","effect":"allow","resource":"mybucket/tmp/*"}]}`)
	r := deleteMany(`{"objects":[{"key":"tmp/a"},{"key":"kept"}]}`)
	r.accessKey = otherKey
	got := s.must(t, r, 200).body
	if !strings.Contains(got, `"deleted":[{"key":"tmp/a"}]`) || !strings.Contains(got, `{"key":"kept","code":"permission_denied"`) {
		t.Errorf("got %s", got)
	}
	s.must(t, request{method: "HEAD", target: "/mybucket/kept"}, 200)
	s.must(t, request{method: "HEAD", target: "/mybucket/tmp/a"}, 404)
}
