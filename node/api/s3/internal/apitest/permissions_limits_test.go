package apitest

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
)

func (l *permissionLab) addKey(r admin.KeyRequest) identity {
	l.T.Helper()
	key, err := l.admin.AddKey(l.T.Context(), r)
	l.Must(err)
	return identity{key.User, key.ID, key.Secret}
}

// bucketKey creates a key of the bucket's owner with a generated scope.
func (l *permissionLab) bucketKey(bucket, prefix string, access admin.KeyAccess) identity {
	l.T.Helper()
	return l.addKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: bucket, Prefix: prefix, Access: access}})
}

var principal = regexp.MustCompile(`"Principal":\{.*?\},`)

// identityPolicy is bucketPolicy without the principals.
func identityPolicy(bucket string, rules ...string) admin.Document {
	return admin.Document(principal.ReplaceAllString(bucketPolicy(bucket, rules...), ""))
}

// restrictedUser creates a user with a key and an identity policy that has the user's name.
func (l *permissionLab) restrictedUser(name string, policy admin.Document) identity {
	l.T.Helper()
	_, err := l.admin.PutPolicy(l.T.Context(), name, policy)
	l.Must(err)
	user, err := l.admin.AddUser(l.T.Context(), admin.UserRequest{Name: name, Policies: []string{name}})
	l.Must(err)
	return l.addKey(admin.KeyRequest{User: user.ID})
}

// forms returns the request of a row in each way in which it can be signed.
func (r permissionRow) forms(who identity) []request {
	if r.byQingStor() || r.op == "PostObject" {
		return []request{r.request}
	}
	presigned := r.request
	presigned.spoil = func(h *http.Request) { // unlike presignedBy, it keeps the headers of the row
		for _, name := range []string{"Authorization", "X-Amz-Date", "X-Amz-Content-Sha256"} {
			h.Header.Del(name)
		}
		signature.Signer{AccessKeyID: who.key, Secret: who.secret, Region: "r"}.Presign(h, time.Hour, time.Now())
	}
	return []request{r.request, presigned}
}

// within reports whether the row needs only actions from a list, which is separated by blanks.
func (r permissionRow) within(actions string) bool {
	return !slices.ContainsFunc(strings.Fields(r.needs), func(need string) bool {
		name, _, _ := strings.Cut(need, ":")
		return !slices.Contains(strings.Fields(actions), name)
	})
}

// resourceBucket is the bucket that the actions of a row are about.
func (l *permissionLab) resourceBucket(row permissionRow) string {
	if strings.HasPrefix(row.needs, "CreateBucket") {
		return row.request.target[1:]
	}
	return l.policyBucket(row)
}

func (l *permissionLab) mustRefuse(why string, who identity, row permissionRow) {
	l.T.Helper()
	for _, r := range row.forms(who) {
		if a := l.send(who, row.byQingStor(), r); !a.denied() {
			l.T.Errorf("%s: %s %s = %d %s, want access denied", why, r.method, r.target, a.status, a.body)
		}
	}
}

// What the generated scopes allow, as the manual describes it.
const (
	anyKeyActions   = "ListAllMyBuckets GetBucketLocation"
	readOnlyActions = anyKeyActions + ` ListBucket ListBucketVersions ListBucketMultipartUploads ListMultipartUploadParts GetBucketVersioning GetBucketStats
		GetObject GetObjectVersion GetObjectAttributes GetObjectVersionAttributes GetObjectTagging GetObjectVersionTagging GetObjectAcl GetObjectVersionAcl
		GetBucketObjectLockConfiguration GetObjectRetention GetObjectLegalHold`
	writeOnlyActions = anyKeyActions + " PutObject AbortMultipartUpload ListMultipartUploadParts"
)

// TestEveryRouteHasAPermissionRow makes sure that this covers the route tables of both APIs. The
// keys belong to the bucket's owner, and the bucket is as public as it can be.
func TestScopedKeysOnEveryRoute(t *testing.T) {
	testtier.Gate(t)
	l := newPermissionLab(t)
	elsewhere := l.bucketKey("first", "", admin.ReadWrite)
	var readOnly, writeOnly, prefixed identity
	var before string
	for i, row := range permissionRows {
		l.run(t, row.op, func(t *testing.T) {
			if i == 0 || row.needsFixture() || l.policyBucket(row) != l.policyBucket(permissionRows[i-1]) {
				l.reset(row)
				bucket := l.policyBucket(row)
				l.setPolicy(bucket, rule("Allow", "*", "*", ""))
				readOnly, writeOnly = l.bucketKey(bucket, "", admin.ReadOnly), l.bucketKey(bucket, "", admin.WriteOnly)
				prefixed = l.bucketKey(bucket, "other/", admin.ReadWrite)
				before = l.state()
			}
			if row.within(readOnlyActions) {
				if a := l.send(readOnly, row.byQingStor(), row.request); a.denied() {
					t.Errorf("read-only key: %s %s = %d %s", row.request.method, row.request.target, a.status, a.body)
				}
			} else {
				l.mustRefuse("read-only key", readOnly, row)
			}
			head := row.request.method == "HEAD" && row.needs == "ListBucket" // GetBucketLocation is enough
			if !head && !row.within(writeOnlyActions) {
				l.mustRefuse("write-only key", writeOnly, row)
			}
			if !head && !row.within(anyKeyActions+" GetBucketVersioning GetBucketObjectLockConfiguration") {
				l.mustRefuse("key for another prefix", prefixed, row)
			}
			if !row.within("ListAllMyBuckets") {
				l.mustRefuse("key for another bucket", elsewhere, row)
			}
			if after := l.state(); after != before {
				t.Errorf("the state changed from\n%s\nto\n%s", before, after)
				before = after
			}
		})
	}
}

// A restricted user's scoped key succeeds if its policy and its scope have exactly the actions
// of a route. A Deny of any of them stops the owner.
func TestIdentityPoliciesOnEveryRoute(t *testing.T) {
	testtier.Gate(t)
	l := newPermissionLab(t)
	user := l.restrictedUser("exact", identityPolicy("first", rule("Allow", "", "ListBucket", "")))
	for _, target := range []string{"copies", "unused"} {
		_, err := l.admin.UpdateTarget(t.Context(), admin.TargetRequest{Name: target, Users: &[]string{user.id}})
		l.Must(err)
	}
	dirty := true
	for _, row := range permissionRows {
		if row.needs == "" {
			continue
		}
		l.run(t, row.op, func(t *testing.T) {
			if dirty || row.needsFixture() {
				l.reset(row)
				l.setPolicy(l.policyBucket(row), rule("Allow", "usr-nobody", "*", ""))
			}
			dirty = row.effect == writes
			bucket, needs := l.resourceBucket(row), strings.Fields(row.needs)
			for _, action := range append(strings.Fields(row.notDenied), needs...) {
				if action != "ListAllMyBuckets" && action != "ListenNotification" { // a Deny on one bucket only hides it
					scope := identityPolicy(bucket, rule("Allow", "", "*", ""), rule("Deny", "", action, ""))
					l.mustRefuse("Deny of "+action, l.addKey(admin.KeyRequest{User: root.id, Scope: scope}), row)
				}
			}
			exact := identityPolicy(bucket, rules("Allow", "", needs...)...)
			_, err := l.admin.PutPolicy(t.Context(), "exact", exact)
			l.Must(err)
			key := l.addKey(admin.KeyRequest{User: user.id, Scope: exact})
			forms := row.forms(key)
			if a := l.send(key, row.byQingStor(), forms[len(forms)-1]); a.status != row.status || a.denied() {
				t.Errorf("with %q: %s %s = %d %s, want %d", needs, row.request.method, row.request.target, a.status, a.body, row.status)
			}
		})
	}
}

// expect sends a request, and checks its status and that the response has a text.
func (l *permissionLab) expect(who identity, byQingStor bool, r request, status int, text string) answer {
	l.T.Helper()
	a := l.send(who, byQingStor, r)
	if a.status != status || !strings.Contains(a.body, text) {
		l.T.Errorf("%s %s %s = %d %s, want %d with %q", r.method, r.target, r.header, a.status, a.body, status, text)
	}
	return a
}

func TestLimitedCallers(t *testing.T) {
	l := newPermissionLab(t)
	for name, f := range map[string]func(*permissionLab){
		"prefix": checkPrefixKey, "write-only": checkWriteOnlyKey, "buckets": checkBucketsOfLimitedCallers,
		"missing objects": checkMissingObjects, "QingStor signatures": checkOtherQingStorSignatures, "trace": checkDecidingLayer,
	} {
		l.run(t, name, func(*testing.T) {
			l.newBucket()
			f(l)
		})
	}
}

// uploadInParts runs a multipart upload of a key, and aborts another.
func (l *permissionLab) uploadInParts(who identity, key string) {
	l.T.Helper()
	l.upload = decode[createdUpload](l.T, l.expect(who, viaS3, call("POST", key+"?uploads", ""), 200, "")).ID
	l.expect(who, viaS3, call("PUT", key+"?uploadId=UPLOAD&partNumber=1", "part"), 200, "")
	l.expect(who, viaQingStor, call("GET", key+"?upload_id=UPLOAD", ""), 200, `"count":1`)
	l.expect(who, viaS3, call("POST", key+"?uploadId=UPLOAD", completeOne), 200, "CompleteMultipartUploadResult")
	l.upload = decode[createdUpload](l.T, l.expect(who, viaS3, call("POST", key+"?uploads", ""), 200, "")).ID
	l.expect(who, viaS3, call("DELETE", key+"?uploadId=UPLOAD", ""), 204, "")
}

func checkPrefixKey(l *permissionLab) {
	key := l.bucketKey(l.bucket, "p*/", admin.ReadWrite)
	l.uploadInParts(key, "/p%2A/big")
	l.expect(key, viaS3, call("PUT", "/p%2A/a", "x"), 200, "")
	l.expect(key, viaS3, call("PUT", "/px/a", "x"), 403, "")
	l.expect(key, viaS3, call("POST", "/p%2A/open?uploads", ""), 200, "")
	l.expect(key, viaS3, call("HEAD", "", ""), 200, "")
	l.expect(key, viaQingStor, call("HEAD", "", ""), 200, "")
	l.expect(key, viaS3, call("PUT", "/p%2A/b", "", s3Source+"p%2A/a"), 200, "")
	l.expect(key, viaS3, call("PUT", "/p%2A/b", "", s3Source+"object"), 403, "")
	l.expect(key, viaQingStor, call("PUT", "/p%2A/b", "", qsMove+"object"), 403, "")
	l.expect(key, viaS3, batchDelete("<Delete><Object><Key>p*/b</Key></Object><Object><Key>object</Key></Object></Delete>"), 200,
		"<Deleted><Key>p*/b</Key></Deleted><Error><Key>object</Key><Code>AccessDenied")

	// The ID of an upload outside the prefix is of no use with a key inside it.
	l.beginUpload(call("POST", "/upload?uploads", ""))
	l.expect(key, viaS3, call("GET", "/p%2A/a?uploadId=UPLOAD", ""), 404, "NoSuchUpload")
	l.expect(key, viaS3, call("POST", "/p%2A/a?uploadId=UPLOAD", completeOne), 404, "NoSuchUpload")
	l.send(key, viaS3, call("DELETE", "/p%2A/a?uploadId=UPLOAD", ""))
	l.expect(root, viaS3, call("GET", "/upload?uploadId=UPLOAD", ""), 200, "<PartNumber>1<")

	for _, list := range []struct {
		byQingStor   bool
		query, shows string
	}{
		{viaS3, "marker=a", "p*/a"}, {viaS3, "list-type=2&start-after=a", "p*/a"}, {viaS3, "versions&key-marker=a", "p*/a"},
		{viaS3, "uploads&key-marker=a", "p*/open"}, {viaQingStor, "marker=a", "p*/a"}, {viaQingStor, "uploads&key_marker=a", "p*/open"},
	} {
		for _, prefix := range []string{"", "&prefix=", "&prefix=p"} {
			l.expect(key, list.byQingStor, call("GET", "?"+list.query+prefix, ""), 403, "")
		}
		a := l.expect(key, list.byQingStor, call("GET", "?"+list.query+"&prefix=p%2A/", ""), 200, list.shows)
		if regexp.MustCompile(`[>"](object|tagged|upload)[<"]`).MatchString(a.body) {
			l.T.Errorf("?%s shows a key outside the prefix: %s", list.query, a.body)
		}
	}
}

func checkWriteOnlyKey(l *permissionLab) {
	key := l.bucketKey(l.bucket, "", admin.WriteOnly)
	l.expect(key, viaS3, call("PUT", "", ""), 409, "BucketAlreadyOwnedByYou")
	l.expect(key, viaS3, call("HEAD", "", ""), 200, "")
	l.expect(key, viaS3, call("PUT", "/new", "x", "X-Amz-Tagging: a=b"), 200, "")
	l.expect(key, viaS3, formOf("key", "new"), 204, "")
	l.expect(key, viaQingStor, call("POST", "/log?append&position=0", "x"), 200, "")
	l.uploadInParts(key, "/big")
	l.expect(key, viaS3, call("GET", "/missing", ""), 403, "")
}

func checkBucketsOfLimitedCallers(l *permissionLab) {
	put := func(bucket, body string, header ...string) request {
		return request{method: "PUT", target: "/" + bucket, body: body, header: header}
	}
	sees := func(who identity, want ...string) {
		l.T.Helper()
		for byQingStor, pattern := range map[bool]string{viaS3: `<Name>(.*?)<`, viaQingStor: `"name":"(.*?)"`} {
			var got []string
			for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(l.expect(who, byQingStor, request{method: "GET", target: "/"}, 200, "").body, -1) {
				got = append(got, m[1])
			}
			if !slices.Equal(got, want) {
				l.T.Errorf("ListBuckets (QingStor: %v) = %q, want %q", byQingStor, got, want)
			}
		}
	}
	team := l.restrictedUser("team", identityPolicy("${aws:username}-*", rules("Allow", "", "CreateBucket", "*:*")...))
	l.expect(team, viaS3, put("team-one", ""), 200, "")
	l.expect(team, viaS3, put("team-one", ""), 409, "BucketAlreadyOwnedByYou")
	l.expect(team, viaQingStor, put("team-two", ""), 201, "")
	l.expect(team, viaS3, put("not-team", ""), 403, "")
	l.expect(team, viaQingStor, put("not-team", ""), 403, "")
	l.expect(l.user, viaS3, put("team-user", ""), 200, "")
	l.expect(team, viaS3, put("team-user", ""), 409, "BucketAlreadyExists")
	for _, bucket := range []string{"team-one", "team-two"} {
		l.expect(root, viaS3, request{method: "GET", target: "/" + bucket + "?acl"}, 200, root.id)
		l.expect(team, viaS3, request{method: "DELETE", target: "/" + bucket}, 403, "")
	}
	sees(team, "team-one", "team-two", "team-user")
	sees(l.addKey(admin.KeyRequest{User: team.id, BucketScope: admin.BucketScope{Bucket: "team-two"}}), "team-two")
	sees(l.user, "team-user")

	key := l.bucketKey("team-one", "", admin.ReadWrite)
	sees(key, "team-one")
	l.expect(root, viaS3, request{method: "DELETE", target: "/team-one"}, 204, "")
	for _, who := range []identity{key, team} {
		l.expect(who, viaS3, put("team-one", "", "X-Amz-Object-Ownership: ObjectWriter"), 403, "")
		l.expect(who, viaS3, put("team-one", "", "X-Amz-Acl: public-read"), 403, "")
		l.expect(who, viaS3, put("team-one", "", "X-Amz-Bucket-Object-Lock-Enabled: true"), 403, "")
		l.expect(who, viaS3, put("team-one", "<CreateBucketConfiguration><Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags></CreateBucketConfiguration>"), 403, "")
	}
	l.expect(key, viaS3, put("team-one", "", "X-Amz-Acl: private", "X-Amz-Object-Ownership: BucketOwnerEnforced"), 200, "")
}

func checkMissingObjects(l *permissionLab) {
	reader := l.restrictedUser("reader", identityPolicy(l.bucket, rule("Allow", "", "GetObject:p/*", "")))
	guest := l.addKey(admin.KeyRequest{User: l.user.id, BucketScope: admin.BucketScope{Bucket: l.bucket, Prefix: "p/"}})
	l.setPolicy(l.bucket, rules("Allow", l.user.id, "GetObject:*", "ListBucket")...)
	for _, who := range []identity{l.bucketKey(l.bucket, "p/", admin.ReadOnly), reader, guest} {
		l.expect(who, viaS3, call("GET", "/p/missing", ""), 404, "NoSuchKey")
		l.expect(who, viaS3, call("HEAD", "/p/missing", ""), 404, "")
		l.expect(who, viaS3, call("GET", "/missing", ""), 403, "AccessDenied")
	}
	l.setPolicy(l.bucket, rule("Allow", l.user.id, "GetObject:*", ""))
	l.expect(guest, viaS3, call("GET", "/p/missing", ""), 403, "AccessDenied")
}

func checkDecidingLayer(l *permissionLab) {
	key, granted := l.bucketKey(l.bucket, "", admin.ReadOnly), l.restrictedUser("traced", identityPolicy(l.bucket, rule("Allow", "", "GetObject:*", "")))
	_, err := l.admin.Trace(l.T.Context(), "layers", nil, false)
	l.Must(err)
	var want, got []string
	for _, api := range []bool{viaS3, viaQingStor} {
		l.send(key, api, call("GET", "/object", ""))
		l.send(key, api, call("DELETE", "/object", ""))
		l.send(granted, api, call("GET", "/object", ""))
		l.send(granted, api, call("DELETE", "/object", ""))
		want = append(want, "200 ownership", "403 key_scope", "200 identity_policy", "403 default")
	}
	// A request is recorded after its response is sent.
	testwait.Until(l.T, "all requests are traced", func() bool {
		trace, err := l.admin.Trace(l.T.Context(), "layers", nil, false)
		l.Must(err)
		for _, r := range trace.Requests {
			if r.AccessKey == key.key || r.AccessKey == granted.key {
				got = append(got, fmt.Sprint(r.Status, " ", r.DecidedBy))
			}
		}
		return len(got) >= len(want)
	})
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		l.T.Errorf("the trace has %q, want %q", got, want)
	}
}

// The rows cover QingStor requests that are signed in their header. This covers forms and URLs.
func checkOtherQingStorSignatures(l *permissionLab) {
	l.reset(permissionRow{request: call("GET", "/picture", "")})
	l.setPolicy(l.bucket, rule("Allow", "*", "*", ""))
	status := func(r request) int {
		resp, err := client.Do(r.build(l.T, l.qingstor.Endpoint))
		l.Must(err)
		resp.Body.Close()
		return resp.StatusCode
	}
	requests := func(who identity) (all []request) {
		sign := func(text string) string {
			mac := hmac.New(sha256.New, []byte(who.secret))
			mac.Write([]byte(text))
			return base64.StdEncoding.EncodeToString(mac.Sum(nil))
		}
		expires := fmt.Sprint(time.Now().Add(time.Minute).Unix())
		presign := func(method, resource, more string) request {
			query := url.Values{"access_key_id": {who.key}, "expires": {expires}, "signature": {sign(method + "\n\n\n" + expires + "\n" + resource)}}
			return request{method: method, target: resource + more + query.Encode()}
		}
		policy := base64.StdEncoding.EncodeToString([]byte(`{"key":"new"}`))
		post := formOf("key", "new", "access_key_id", who.key, "policy", policy, "signature", sign(policy))
		post.target = "/" + l.bucket
		all = []request{
			post, presign("PUT", "/"+l.bucket+"/new", "?"), presign("DELETE", "/"+l.bucket+"/object", "?"),
			presign("GET", "/"+l.bucket+"/picture?image", "&action="+url.QueryEscape("resize:w_2|save:b_"+l.bucket+",k_new")+"&"),
		}
		for i := range all {
			all[i].spoil = func(r *http.Request) { r.Header.Del("Authorization") }
		}
		return all
	}
	before := l.state()
	for _, r := range requests(l.bucketKey(l.bucket, "", admin.ReadOnly)) {
		if got := status(r); got != 403 {
			l.T.Errorf("read-only key: %s %s = %d", r.method, r.target, got)
		}
	}
	if after := l.state(); after != before {
		l.T.Errorf("the state changed from\n%s\nto\n%s", before, after)
	}
	for _, r := range requests(l.bucketKey(l.bucket, "", admin.ReadWrite)) {
		if got := status(r); got >= 300 {
			l.T.Errorf("read-write key: %s %s = %d", r.method, r.target, got)
		}
	}
}
