package apitest

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// apiPair is one operation in both APIs.
type apiPair struct {
	name, op     string // op is the QingStor route
	s3, qingstor request
}

// changes returns the key that must be restored after either request, or "".
func (p apiPair) changes() string {
	key, _, _ := strings.Cut(strings.TrimPrefix(p.s3.target, "/mybucket/"), "?")
	switch {
	case p.op == "move_object" || p.op == "delete_multiple_objects":
		return strings.Fields(p.name)[0]
	case p.s3.method == "GET" || p.s3.method == "HEAD" || p.op == "post_object" || key == "new" || strings.HasSuffix(p.op, "_part"):
		return ""
	}
	return key
}

func apiPairs() []apiPair {
	const cold, qsCold = "X-Amz-Storage-Class: STANDARD_IA", "X-Qs-Storage-Class: STANDARD_IA"
	same := func(op string, r request) apiPair { return apiPair{r.target, op, r, r} }
	pairs := []apiPair{
		same("head_bucket", call("HEAD", "", "")),
		same("list_objects", call("GET", "", "")),
		same("list_objects", call("GET", "?prefix=tagged&delimiter=/", "")),
		same("list_object_versions", call("GET", "?versions", "")),
		same("list_multipart_uploads", call("GET", "?uploads", "")),
		same("put_object", call("PUT", "/new", "x")),
		same("post_object", formOf("key", "new")),
		{"page size", "list_objects", call("GET", "?max-keys=5", ""), call("GET", "?limit=5", "")},
		{"class", "put_object", call("PUT", "/new", "x", cold), call("PUT", "/new", "x", qsCold)},
		{"SSE-C", "put_object", call("PUT", "/new", "x").withKey(ownKey, keyX), call("PUT", "/new", "x").withKey(qsOwnKey, keyX)},
		{"class", "post_object", formOf("key", "new", "x-amz-storage-class", "STANDARD_IA"), formOf("key", "new", "x-qs-storage-class", "STANDARD_IA")},
		{"empty source", "fetch_object", call("PUT", "/new", ""), call("PUT", "/new", "", qsFetch)},
		{"fresh", "append_object", appendAt("fresh", 0, "x"), call("POST", "/fresh?append&position=0", "x")},
		{"class", "initiate_multipart_upload", call("POST", "/new?uploads", "", cold), call("POST", "/new?uploads", "", qsCold)},
		{"object", "append_object", appendAt("object", 1, "x"), call("POST", "/object?append&position=1", "x")},
		{"object", "copy_object", call("PUT", "/new", "", s3Source+"object"), call("PUT", "/new", "", qsSource+"object")},
		{"object", "move_object", renameTo("new", "object"), call("PUT", "/new", "", qsMove+"object")},
		{"", "upload_part", call("PUT", s3Part, "x"), call("PUT", qingStorPart, "x")},
		{"", "list_parts", call("GET", "/upload?uploadId=UPLOAD", ""), call("GET", "/upload?upload_id=UPLOAD", "")},
		{"", "complete_multipart_upload", call("POST", "/upload?uploadId=UPLOAD", completeOne), call("POST", "/upload?upload_id=UPLOAD", completeJSON)},
		{"", "abort_multipart_upload", call("DELETE", "/upload?uploadId=UPLOAD", ""), call("DELETE", "/upload?upload_id=UPLOAD", "")},
	}
	const key, path = "tagged", "/tagged"
	ofVersion := func(op, method string) apiPair {
		return apiPair{key, op, call(method, path+"?versionId=null", ""), call(method, path+"?version_id=null", "")}
	}
	pairs = append(pairs,
		same("get_object", call("GET", path, "")),
		same("head_object", call("HEAD", path, "")), same("put_object", call("PUT", path, "x")), same("delete_object", call("DELETE", path, "")),
		ofVersion("get_object_version", "GET"), ofVersion("head_object_version", "HEAD"), ofVersion("delete_object_version", "DELETE"),
		apiPair{key, "delete_multiple_objects", batchDelete("<Delete><Object><Key>" + key + "</Key></Object></Delete>"), batchDelete(`{"objects":[{"key":"` + key + `"}]}`)},
		apiPair{key, "append_object", appendAt(key, 1, "x"), call("POST", path+"?append&position=1", "x")},
		apiPair{key, "copy_object", call("PUT", "/new", "", s3Source+key), call("PUT", "/new", "", qsSource+key)},
		apiPair{key + " to itself", "copy_object", call("PUT", path, "", s3Source+key, cold), call("PUT", path, "", qsSource+key, qsCold)},
		apiPair{key + " by version", "copy_object", call("PUT", "/new", "", s3Source+key+"?versionId=null"), call("PUT", "/new", "", qsSource+key+"?version_id=null")},
		apiPair{key, "copy_part", call("PUT", s3Part, "", s3Source+key), call("PUT", qingStorPart, "", qsSource+key)},
		apiPair{key, "move_object", renameTo("new", key), call("PUT", "/new", "", qsMove+key)},
		apiPair{key + " to itself", "move_object", renameTo(key, key), call("PUT", path, "", qsMove+key)},
	)
	return pairs
}

// pairPolicies returns the statements of the policies under which the pairs are compared.
func pairPolicies(user string) map[string][]string {
	all := rule("Allow", user, "*", "")
	allow := func(actions string) (rules []string) {
		for action := range strings.FieldsSeq(actions) {
			rules = append(rules, rule("Allow", user, action, ""))
		}
		return rules
	}
	const writer = "GetObject*:* DeleteObject*:* PutObject:*"
	ifTagged, unlessTagged := is("s3:ExistingObjectTag/k", "old")
	policies := map[string][]string{
		"reader":               allow("GetObject:* ListBucket"),
		"uploader":             allow("PutObject:*"),
		"tags decide nothing":  allow(writer),
		"tags decide":          append(allow(writer), rule("Allow", "*", "GetObject:*", ifTagged)),
		"reads only by tag":    append(allow("Put*:* Delete*:*"), rule("Allow", user, "GetObject*:*", ifTagged)),
		"reads unless by tag":  append(allow("Put*:* Delete*:*"), rule("Allow", user, "GetObject*:*", unlessTagged)),
		"no tags read":         {all, rule("Deny", user, "GetObject*Tagging:*", "")},
		"no tags written":      {all, rule("Deny", user, "PutObjectTagging:*", "")},
		"no versions, deletes": {all, rule("Deny", user, "*Version*:*", ""), rule("Deny", user, "DeleteObject:*", "")},
	}
	for key, value := range map[string]string{
		keyTag: "old", keyClass: "STANDARD_IA", keySSEC: "AES256", keySource: "BUCKET/tagged", keyDirective: "COPY", keyCreation: "true",
		"s3:prefix": "tagged", "s3:max-keys": "5", "s3:versionid": "null",
	} {
		yes, no := is(key, value)
		policies["not with "+key] = []string{all, rule("Deny", user, "*", yes)}
		policies["only with "+key] = []string{all, rule("Deny", user, "PutObject:*", no), rule("Deny", user, "List*", no)}
	}
	return policies
}

// The owner undoes each change, so that both requests of a pair find the same objects.
func TestBothAPIsDecideAlike(t *testing.T) {
	testtier.Gate(t)
	l := newPermissionLab(t)
	l.newBucket()
	restore := map[string]func(){
		"object": func() {
			l.prepare(viaS3, call("DELETE", "/object", ""))
			l.prepare(viaQingStor, call("POST", "/object?append&position=0", "x"))
		},
		"tagged": func() {
			l.prepare(viaS3, call("DELETE", "/tagged", ""))
			l.prepare(viaQingStor, call("POST", "/tagged?append&position=0", "x", "X-Qs-Storage-Class: STANDARD_IA"))
			l.prepare(viaS3, call("PUT", "/tagged?tagging", strings.Replace(oneTag, "new", "old", 1)))
		},
		"fresh":  func() { l.prepare(viaS3, call("DELETE", "/fresh", "")) },
		"upload": func() { l.beginUpload(call("POST", "/upload?uploads", "", "X-Amz-Tagging: k=old")) },
	}
	for _, f := range restore {
		f()
	}
	denies := func(p apiPair, api bool, r request) bool {
		a := l.send(l.user, api, r)
		if a.status >= 300 && !a.denied() {
			t.Fatalf("%s %s %q = %d %s", r.method, r.target, r.header, a.status, a.body)
		}
		if !a.denied() && p.changes() != "" {
			restore[p.changes()]()
		}
		return a.denied()
	}
	allowed, denied := map[string]bool{}, map[string]bool{}
	for name, rules := range pairPolicies(l.user.id) {
		l.setPolicy(l.bucket, rules...)
		for _, p := range apiPairs() {
			if ofReads := strings.HasSuffix(name, "prefix") || strings.HasSuffix(name, "max-keys"); ofReads && p.s3.method != "GET" {
				continue
			}
			s3, qingstor := denies(p, viaS3, p.s3), denies(p, viaQingStor, p.qingstor)
			if s3 != qingstor {
				t.Errorf("policy %q, %s %s: denied by S3: %t, by QingStor: %t", name, p.op, p.name, s3, qingstor)
			}
			allowed[p.op], denied[p.op] = allowed[p.op] || !s3, denied[p.op] || s3
		}
	}
	for _, row := range permissionRows {
		if row.byQingStor() && strings.Contains(row.needs, ":") && !strings.Contains(row.op, "_bucket_") && row.op != "process_image" && (!allowed[row.op] || !denied[row.op]) {
			t.Errorf("%s has no pair, or no policy that allows it and one that denies it", row.op)
		}
	}
}
