package qingstor

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/s3"
)

const unknownVersion = "0123456789abcdef0123456789abcdef"

func (s *server) setVersioning(t *testing.T, status string) {
	t.Helper()
	s.must(t, request{method: "PUT", target: "/mybucket?versioning", body: `{"status":"` + status + `"}`}, 200)
}

func newVersionedServer(t *testing.T) *server {
	t.Helper()
	s := newServer(t)
	s.setVersioning(t, "ENABLED")
	return s
}

// putVersion writes an object and returns its version ID.
func (s *server) putVersion(t *testing.T, key, body string) string {
	t.Helper()
	return s.must(t, request{method: "PUT", target: "/mybucket/" + key, body: body}, 201).header.Get(versionHeader)
}

func onVersion(method, key, id string) request {
	return request{method: method, target: "/mybucket/" + key + "?version_id=" + id}
}

func (s *server) versionHas(t *testing.T, key, id, want string) {
	t.Helper()
	if a := s.must(t, onVersion("GET", key, id), 200); a.body != want || a.header.Get(versionHeader) != id {
		t.Errorf("version %s of %s is %q with ID %q, want %q", id, key, a.body, a.header.Get(versionHeader), want)
	}
}

func (s *server) versionPage(t *testing.T, params string) (page versionList) {
	t.Helper()
	decode(t, s.must(t, request{method: "GET", target: "/mybucket?versions" + params}, 200), &page)
	return page
}

func TestVersioningStates(t *testing.T) {
	s := newServer(t)
	shows := func(want string) {
		t.Helper()
		if got := strings.TrimSpace(s.must(t, request{method: "GET", target: "/mybucket?versioning"}, 200).body); got != `{"status":"`+want+`"}` {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	shows("DISABLED")
	for _, body := range []string{`{"status":"DISABLED"}`, `{"status":"enabled"}`, `{}`} {
		s.refuses(t, request{method: "PUT", target: "/mybucket?versioning", body: body}, 400, "invalid_request")
	}
	if id := s.putVersion(t, "k", "before"); id != "" {
		t.Errorf("an unversioned bucket returned the ID %q", id)
	}
	s.refuses(t, onVersion("GET", "k", unknownVersion), 400, "invalid_argument")

	s.setVersioning(t, "ENABLED")
	shows("ENABLED")
	id := s.putVersion(t, "k", "enabled")
	s.versionHas(t, "k", "null", "before")

	s.setVersioning(t, "SUSPENDED")
	shows("SUSPENDED")
	if id := s.putVersion(t, "k", "suspended"); id != "null" {
		t.Errorf("a suspended bucket returned the ID %q", id)
	}
	s.versionHas(t, "k", "null", "suspended")
	s.versionHas(t, "k", id, "enabled")
}

func TestEveryWriteAddsAVersion(t *testing.T) {
	s := newVersionedServer(t)
	s.putVersion(t, "source", "copied")
	s.putVersion(t, "moving", "moved")
	upload := s.initiate(t, "k")
	s.must(t, request{method: "PUT", target: "/mybucket/k?part_number=0&upload_id=" + upload, body: "part"}, 201)
	onK := func(header string) request {
		return request{method: "PUT", target: "/mybucket/k", header: []string{header}}
	}
	want := map[string]string{}
	for _, tc := range []struct {
		request
		has string
	}{
		{request{method: "PUT", target: "/mybucket/k", body: "put"}, "put"},
		{onK("X-QS-Copy-Source: /mybucket/k"), "put"},
		{formRequest("key", "k").with(func(r *request) { r.unsigned = false }), "payload"},
		{request{method: "POST", target: "/mybucket/k?upload_id=" + upload, body: `{"object_parts":[{"part_number":0}]}`}, "part"},
		{onK("X-QS-Copy-Source: /mybucket/source"), "copied"},
		{onK("X-QS-Move-Source: /mybucket/moving"), "moved"},
		{onK("X-QS-Fetch-Source: http://example.com/"), "fetched"},
	} {
		id := s.must(t, tc.request, 201).header.Get(versionHeader)
		if _, seen := want[id]; seen || len(id) != 32 {
			t.Fatalf("%s %s %v returned the ID %q", tc.method, tc.target, tc.header, id)
		}
		want[id] = tc.has
	}
	for id, body := range want {
		s.versionHas(t, "k", id, body)
	}
	if left := s.versionPage(t, "&prefix=moving").Keys; len(left) != 2 || !left[0].DeleteMarker {
		t.Errorf("the move left %+v, want a marker above the version", left)
	}
	s.refuses(t, request{method: "POST", target: "/mybucket/log?append&position=0", body: "line"}, 400, "invalid_object_state")
}

func TestDeleteAndUndelete(t *testing.T) {
	s := newVersionedServer(t)
	id, get := s.putVersion(t, "k", "data"), request{method: "GET", target: "/mybucket/k"}
	deleted := s.must(t, request{method: "DELETE", target: "/mybucket/k"}, 204).header
	marker := deleted.Get(versionHeader)
	if marker == "" || marker == id || deleted.Get(markerHeader) != "true" {
		t.Fatalf("DELETE returned %v", deleted)
	}
	if a := s.must(t, get, 404); a.header.Get(markerHeader)+a.header.Get(versionHeader) != "" {
		t.Errorf("a plain GET reveals the marker: %v", a.header)
	}
	for _, method := range []string{"GET", "HEAD"} {
		if h := s.must(t, onVersion(method, "k", marker), 405).header; h.Get(markerHeader) != "true" || h.Get(versionHeader) != marker || h.Get("Allow") != "DELETE" {
			t.Errorf("%s of the marker returned %v", method, h)
		}
		s.refuses(t, onVersion(method, "k", unknownVersion), 404, "object_not_exists")
	}
	for _, method := range []string{"GET", "HEAD", "DELETE"} {
		for _, bad := range []string{"", "1", strings.Repeat("a", 5000)} {
			s.refuses(t, onVersion(method, "k", bad), 400, "invalid_argument")
		}
	}
	s.must(t, onVersion("DELETE", "k", unknownVersion), 204)
	s.refuses(t, request{method: "DELETE", target: "/mybucket"}, 409, "bucket_not_empty")

	if h := s.must(t, onVersion("DELETE", "k", marker), 204).header; h.Get(markerHeader) != "true" || h.Get(versionHeader) != marker {
		t.Errorf("DELETE of the marker returned %v", h)
	}
	if a := s.must(t, get, 200); a.body != "data" || a.header.Get(versionHeader) != id {
		t.Errorf("after removing the marker: %v %v", a, a.header)
	}
	if h := s.must(t, onVersion("DELETE", "k", id), 204).header; h.Get(markerHeader) != "" || h.Get(versionHeader) != id {
		t.Errorf("DELETE of the version returned %v", h)
	}
	s.must(t, request{method: "DELETE", target: "/mybucket"}, 204)
}

func TestTheSignatureCoversTheVersion(t *testing.T) {
	s := newVersionedServer(t)
	old, current := s.putVersion(t, "k", "old"), s.putVersion(t, "k", "new")
	for _, signed := range []request{onVersion("GET", "k", current), {method: "GET", target: "/mybucket/k"}} {
		s.refuses(t, signedAs(onVersion("GET", "k", old), signed), 401, "signature_not_matched")
	}
	s.refuses(t, signedAs(request{method: "GET", target: "/mybucket?versions"}, request{method: "GET", target: "/mybucket"}), 401, "signature_not_matched")
}

func TestCopyFromAVersion(t *testing.T) {
	s := newServer(t)
	s.must(t, request{method: "POST", target: "/mybucket/k?append&position=0", body: "appended"}, 200)
	s.setVersioning(t, "ENABLED")
	old := s.putVersion(t, "k", "old")
	marker := s.must(t, request{method: "DELETE", target: "/mybucket/k"}, 204).header.Get(versionHeader)
	from := func(header, source string) request {
		return request{method: "PUT", target: "/mybucket/k", header: []string{header + ": /mybucket/" + source}}
	}
	s.refuses(t, from(copySource, "k"), 404, "object_not_exists")
	s.refuses(t, from(copySource, "k?version_id="+marker), 400, "invalid_request")
	s.refuses(t, from(copySource, "k?version_id="+unknownVersion), 404, "object_not_exists")
	s.refuses(t, from(moveSource, "k?version_id="+old), 400, "invalid_request")

	s.putVersion(t, url.PathEscape("page?version_id=3"), "a key")
	for source, want := range map[string]string{"k?version_id=" + old: "old", "k?version_id=null": "appended", "page?version_id=3": "a key"} {
		s.versionHas(t, "k", s.must(t, from(copySource, source), 201).header.Get(versionHeader), want)
	}

	upload, part := s.initiate(t, "k"), from(copySource, "k?version_id="+old)
	part.target += "?part_number=0&upload_id=" + upload
	s.must(t, part, 201)
	done := s.must(t, request{method: "POST", target: "/mybucket/k?upload_id=" + upload, body: `{"object_parts":[{"part_number":0}]}`}, 201)
	s.versionHas(t, "k", done.header.Get(versionHeader), "old")
}

func TestListVersions(t *testing.T) {
	s := newVersionedServer(t)
	a1, a2, inDir, z := s.putVersion(t, "a", "1"), s.putVersion(t, "a", "22"), s.putVersion(t, "dir/b", ""), s.putVersion(t, "z", "")
	marker := s.must(t, request{method: "DELETE", target: "/mybucket/a"}, 204).header.Get(versionHeader)

	var raw struct {
		Limit int
		Keys  []json.RawMessage
	}
	decode(t, s.must(t, request{method: "GET", target: "/mybucket?versions&prefix=a"}, 200), &raw)
	at := s.versionPage(t, "").Keys[0].Created
	const item = `{"key":"a","version_id":%q,"is_latest":%[2]t,"delete_marker":%[2]t,"size":%d,"etag":%q,"mime_type":%q,"created":%[6]q,"modified":%[6]q,"encrypted":false,"storage_class":"STANDARD"}`
	if want := fmt.Sprintf(item, marker, true, 0, "", "", at); raw.Limit != 100 || len(raw.Keys) != 3 || string(raw.Keys[0]) != want {
		t.Fatalf("limit %d, keys %s; want 100, and first %s", raw.Limit, raw.Keys, want)
	}
	if v := s.versionPage(t, "").Keys[1]; v.ETag != "b6d767d2f8ed5d21a44b0e5886680cb9" || v.Size != 2 || v.MimeType == "" || v.IsLatest || v.DeleteMarker {
		t.Errorf("the noncurrent version is listed as %+v", v)
	}

	for params, want := range map[string][]string{
		"&key_marker=%s&version_id_marker=%s":             {marker, a2, a1, inDir, z},
		"&key-marker=%s&version-id-marker=%s&delimiter=/": {marker, a2, a1, "dir/", z},
	} {
		var got []string
		for page := (versionList{HasMore: true}); page.HasMore && len(got) < 10; {
			page = s.versionPage(t, "&limit=1"+fmt.Sprintf(params, url.QueryEscape(page.NextKeyMarker), page.NextVersionIDMarker))
			for _, v := range page.Keys {
				got = append(got, string(v.VersionID))
			}
			got = append(got, page.CommonPrefixes...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s listed %v, want %v", params, got, want)
		}
	}
	for _, params := range []string{"version_id_marker=" + a1, "key_marker=a&version_id_marker=1", "key_marker=a&key-marker=b", "limit=x"} {
		s.refuses(t, request{method: "GET", target: "/mybucket?versions&" + params}, 400, "invalid_argument")
	}
}

func TestDeleteMultipleVersions(t *testing.T) {
	s := newVersionedServer(t)
	old, current, other := s.putVersion(t, "a", "old"), s.putVersion(t, "a", "new"), s.putVersion(t, "b", "b")
	var got deleteList
	decode(t, s.must(t, deleteMany(`{"objects":[{"key":"a","version_id":"1"},{"key":"a","version_id":"`+old+`"},{"key":"b"}]}`), 200), &got)
	if len(got.Errors) != 1 || got.Errors[0].Code != "invalid_argument" || got.Errors[0].VersionID != "1" ||
		len(got.Deleted) != 2 || got.Deleted[0] != (deletedItem{Key: "a", VersionID: metadata.VersionID(old)}) || !got.Deleted[1].DeleteMarker {
		t.Fatalf("got %+v", got)
	}
	s.must(t, onVersion("GET", "a", old), 404)
	s.versionHas(t, "a", current, "new")
	s.versionHas(t, "b", other, "b")
	s.must(t, onVersion("GET", "b", string(got.Deleted[1].VersionID)), 405)
}

func TestLocksBindQingStorRequests(t *testing.T) {
	s := newVersionedServer(t)
	unlocked := s.putVersion(t, "moving", "moved")
	s.check(s.handler.Objects.SetObjectLock(t.Context(), testBucket, metadata.DefaultRetention{Mode: metadata.Governance, Days: 1}))
	onK := func(header string) request {
		return request{method: "PUT", target: "/mybucket/k", header: []string{header}}
	}
	for _, write := range []request{
		{method: "PUT", target: "/mybucket/k", body: "put"},
		onK("X-QS-Copy-Source: /mybucket/moving"), onK("X-QS-Move-Source: /mybucket/moving"), onK("X-QS-Fetch-Source: http://example.com/"),
	} {
		id := s.must(t, write, 201).header.Get(versionHeader)
		for _, destroy := range []request{onVersion("DELETE", "k", id), deleteMany(`{"objects":[{"key":"k","version_id":"` + id + `"}]}`)} {
			if a := s.must(t, destroy, 403); a.code() != "permission_denied" || !strings.Contains(strings.ToLower(a.body), "governance") {
				t.Errorf("%s %s = %v, want the lock as the reason", destroy.method, destroy.target, a)
			}
		}
		s.must(t, onVersion("HEAD", "k", id), 200)
	}
	s.refuses(t, request{method: "PUT", target: "/mybucket/away", header: []string{"X-QS-Move-Source: /mybucket/k"}}, 403, "permission_denied")
	s.refuses(t, request{method: "PUT", target: "/mybucket?versioning", body: `{"status":"SUSPENDED"}`}, 409, "invalid_bucket_state")
	s.must(t, request{method: "DELETE", target: "/mybucket/k"}, 204)
	s.must(t, onVersion("DELETE", "moving", unlocked), 204)
}

// versionRequests are the ways to reach a version of the key "k".
func versionRequests(id string) []request {
	return []request{
		onVersion("GET", "k", id), onVersion("HEAD", "k", id), onVersion("DELETE", "k", id),
		deleteMany(`{"objects":[{"key":"k","version_id":"` + id + `"}]}`),
		{method: "PUT", target: "/mybucket/copy", header: []string{"X-QS-Copy-Source: /mybucket/k?version_id=" + id}},
		{method: "GET", target: "/mybucket?versions"},
	}
}

func policyFor(user, effect string) string {
	return `{"id":"` + effect + `","user":"` + user + `","effect":"` + effect + `","resource":["mybucket","mybucket/*"],
		"action":["get_object","head_object","create_object","delete_object","list_objects"]}`
}

func TestACLsAndQingStorPoliciesDoNotAllowVersions(t *testing.T) {
	for name, setting := range map[string][2]string{
		"ACL":           {"acl", `{"acl":[{"grantee":{"type":"user","id":"usr-other"},"permission":"FULL_CONTROL"}]}`},
		"public ACL":    {"acl", `{"acl":[{"grantee":{"type":"group","name":"QS_ALL_USERS"},"permission":"FULL_CONTROL"}]}`},
		"policy":        {"policy", `{"statement":[` + policyFor("usr-other", "allow") + `]}`},
		"public policy": {"policy", `{"statement":[` + policyFor("*", "allow") + `]}`},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			s.must(t, request{method: "PUT", target: "/mybucket?" + setting[0], body: setting[1]}, 200)
			asOther := func(r request) request { r.accessKey = otherKey; return r }
			for _, r := range versionRequests("null") { // without versioning, "null" is the current object
				s.putVersion(t, "k", "null")
				if a := s.do(t, asOther(r)); a.status >= 300 {
					t.Errorf("unversioned: %s %s = %v", r.method, r.target, a)
				}
			}
			s.setVersioning(t, "ENABLED")
			marker := s.must(t, asOther(request{method: "DELETE", target: "/mybucket/k"}), 204).header.Get(versionHeader)
			current := s.putVersion(t, "k", "current")
			s.must(t, asOther(request{method: "GET", target: "/mybucket/k"}), 200)
			for _, id := range []string{"null", marker, current, unknownVersion, "malformed"} {
				for _, r := range versionRequests(id) {
					if id == "malformed" && r.method == "PUT" {
						continue // it names another key
					}
					for _, r.unsigned = range []bool{false, true} {
						if a := s.must(t, asOther(r), 403); a.header.Get(markerHeader)+a.header.Get(versionHeader) != "" {
							t.Errorf("%s %s reveals %v", r.method, r.target, a.header)
						}
					}
				}
			}
			s.versionHas(t, "k", "null", "null")
		})
	}
}

func TestAQingStorDenyCoversVersions(t *testing.T) {
	s := newVersionedServer(t)
	denyAll := policyFor("*", "deny")
	for statements, denied := range map[string]bool{denyAll: true, policyFor(testOwner, "allow") + "," + denyAll: false} {
		for i := range versionRequests("") {
			s.must(t, request{method: "DELETE", target: "/mybucket?policy"}, 204)
			r := versionRequests(s.putVersion(t, "k", "data"))[i]
			s.must(t, request{method: "PUT", target: "/mybucket?policy", body: `{"statement":[` + statements + `]}`}, 200)
			if a := s.do(t, r); denied && a.status != 403 || !denied && a.status >= 300 {
				t.Errorf("%s %s = %v, want denied = %t", r.method, r.target, a, denied)
			}
		}
	}
}

// Conditions see the ID and the tags of the version that is asked for, and not those of the current one.
func TestS3PoliciesOnVersions(t *testing.T) {
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""), byQingStor("PUT", "/mybucket?versioning", `{"status":"ENABLED"}`))
	b.must(otherKey, byS3("PUT", "/theirs", ""))
	ids := map[string]string{}
	for _, name := range []string{"shared", "named", "private", "current"} {
		tags := "shared=" + fmt.Sprint(name == "shared" || name == "current")
		b.must(testKey, byS3("PUT", "/mybucket/k", name, "X-Amz-Tagging: "+tags))
		ids[name] = string(b.registry.stored("mybucket")["k"].VersionID)
	}
	ids["unknown"] = unknownVersion
	const allow = `{"Effect":"Allow","Principal":{"AWS":"usr-other"},"Resource":"arn:aws:s3:::mybucket/*","Action":%s,"Condition":{"StringEquals":{%q:%q}}}`
	b.must(testKey, byS3("PUT", "/mybucket?policy", `{"Statement":[`+
		fmt.Sprintf(allow, `"s3:GetObjectVersion"`, "s3:ExistingObjectTag/shared", "true")+","+
		fmt.Sprintf(allow, `["s3:GetObjectVersion","s3:DeleteObjectVersion"]`, "s3:VersionId", ids["named"])+`]}`))
	expect := func(r apiRequest, name string, allowed bool) {
		t.Helper()
		if w := b.send(otherKey, r); allowed && w.Code >= 300 || !allowed && w.Code != 403 {
			t.Errorf("%s: %s %s = %d, want allowed = %t", name, r.method, r.target, w.Code, allowed)
		}
	}
	expect(byQingStor("GET", "/mybucket/k", ""), "no ID", false)
	for _, name := range slices.Sorted(maps.Keys(ids)) {
		id, readable := ids[name], name != "private" && name != "unknown"
		expect(apiRequest{request: onVersion("GET", "k", id)}, name, readable)
		expect(byQingStor("PUT", "/theirs/copy", "", "X-QS-Copy-Source: /mybucket/k?version_id="+id), name, readable)
		expect(apiRequest{request: onVersion("DELETE", "k", id)}, name, name == "named")
		expect(apiRequest{request: deleteMany(`{"objects":[{"key":"k","version_id":"` + id + `"}]}`)}, name, name == "named")
	}
}

func TestARestoreClosesTheBucket(t *testing.T) {
	s := newServer(t)
	s.SetClock(func() time.Time { return testNow })
	s.setVersioning(t, "ENABLED")
	id := s.putVersion(t, "k", "data")
	s.SetClock(func() time.Time { return testNow.Add(time.Minute) })
	_, err := s.BeginRestore(t.Context(), metadata.RestoreRequest{Bucket: testBucket, To: testNow})
	s.check(err)
	for _, r := range append(versionRequests(id),
		request{method: "GET", target: "/mybucket/k"}, request{method: "DELETE", target: "/mybucket/k"},
		request{method: "PUT", target: "/mybucket/k", header: []string{"Content-Length: 100", "Expect: 100-continue"}}, // never sends its body
	) {
		if a := s.do(t, r); a.status != 503 || r.method != "HEAD" && !strings.Contains(a.body, "being restored") {
			t.Errorf("%s %s = %v", r.method, r.target, a)
		}
	}
	_, err = s.AbortRestore(t.Context(), testBucket)
	s.check(err)
	s.versionHas(t, "k", id, "data")
}

// Bringing back a version also brings back its tags, which may be what grants access to the key.
func TestCopyingAVersionOntoItsKeyWritesTags(t *testing.T) {
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""), byQingStor("PUT", "/mybucket?versioning", `{"status":"ENABLED"}`),
		byS3("PUT", "/mybucket/k", "old", "X-Amz-Tagging: public=yes"))
	id := string(b.registry.stored("mybucket")["k"].VersionID)
	b.must(testKey, byS3("PUT", "/mybucket/k", "new"), byS3("PUT", "/mybucket?policy",
		`{"Statement":[{"Effect":"Deny","Principal":"*","Resource":"arn:aws:s3:::mybucket/*","Action":"s3:PutObjectTagging"}]}`))
	for _, r := range []apiRequest{
		byS3("PUT", "/mybucket/k", "", "X-Amz-Copy-Source: /mybucket/k?versionId="+id),
		byQingStor("PUT", "/mybucket/k", "", "X-Qs-Copy-Source: /mybucket/k?version_id="+id),
	} {
		if w := b.send(testKey, r); w.Code != 403 {
			t.Errorf("%v = %d %s, want 403", r.header, w.Code, w.Body)
		}
	}
}

func TestTheAccessLogNamesTheVersion(t *testing.T) {
	b := newBothAPIs(t)
	var logged []string
	observe, now := func(a *api.Access) { logged = append(logged, a.VersionID) }, func() time.Time { return testNow }
	objects := b.qs.(*handler).Objects
	b.qs.(*handler).Observer = observe
	b.s3 = s3.NewHandler(s3.Config{Registry: b.registry, Objects: objects, Keys: testKeys, Now: now, Observer: observe})
	b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("DELETE", "/mybucket/k?versionId=null", ""), byQingStor("DELETE", "/mybucket/k?version_id=null", ""))
	if want := []string{"", "null", "null"}; !slices.Equal(logged, want) {
		t.Errorf("logged %q, want %q", logged, want)
	}
}
