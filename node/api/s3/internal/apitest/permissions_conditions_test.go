package apitest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
)

const (
	viaS3, viaQingStor = false, true

	absent      = "(absent)"
	payloadETag = "321c3cf486ed509164edec1e1981fec8"
	ifAbsent    = "If-None-Match: *"
	sseS3       = encrypt + ": AES256"
	qsOwnKey    = "X-Qs-Encryption-Customer-"
)

// Short names of condition keys.
const (
	keyNoneMatch = "s3:if-none-match"
	keyMatch     = "s3:if-match"
	keySSE       = "s3:x-amz-server-side-encryption"
	keySSEC      = "s3:x-amz-server-side-encryption-customer-algorithm"
	keyACL       = "s3:x-amz-acl"
	keyClass     = "s3:x-amz-storage-class"
	keyTag       = "s3:RequestObjectTag/k"
	keySource    = "s3:x-amz-copy-source"
	keyDirective = "s3:x-amz-metadata-directive"
	keyCreation  = "s3:ObjectCreationOperation"
)

// is returns a condition that holds if a key has the value, and its opposite.
func is(key, value string) (yes, no string) {
	if value == absent {
		return fmt.Sprintf(`"Null":{%q:"true"}`, key), fmt.Sprintf(`"Null":{%q:"false"}`, key)
	}
	return fmt.Sprintf(`"StringEquals":{%q:%q}`, key, value), fmt.Sprintf(`"StringNotEquals":{%q:%q}`, key, value)
}

// denyIf allows the user everything, except an action under a condition.
func (l *permissionLab) denyIf(action, condition string) {
	l.T.Helper()
	l.setPolicy(l.bucket, rule("Allow", l.user.id, "*", ""), rule("Deny", l.user.id, action, l.fill(condition)))
}

func (l *permissionLab) expectDenied(api bool, r request) {
	l.T.Helper()
	if a := l.send(l.user, api, r); !a.denied() {
		l.T.Errorf("%s %s %q = %d %s, want access denied", r.method, r.target, r.header, a.status, a.body)
	}
}

func (l *permissionLab) expectSuccess(api bool, r request) answer {
	l.T.Helper()
	a := l.send(l.user, api, r)
	if a.status >= 400 || a.denied() {
		l.T.Errorf("%s %s %q = %d %s, want success", r.method, r.target, r.header, a.status, a.body)
	}
	return a
}

// expectValue checks the value that a condition on an action sees: a Deny of that value refuses
// the request, and a Deny of all others does not.
func (l *permissionLab) expectValue(api bool, r request, action, key, value string) {
	l.T.Helper()
	yes, no := is(key, value)
	l.denyIf(action, yes)
	l.expectDenied(api, r)
	l.denyIf(action, no)
	l.expectSuccess(api, r)
}

// presignedBy turns a request into a presigned URL.
func presignedBy(who identity, at time.Time, r request) request {
	r.spoil = func(h *http.Request) {
		h.Header = http.Header{}
		signature.Signer{AccessKeyID: who.key, Secret: who.secret, Region: "r"}.Presign(h, time.Hour, at)
	}
	return r
}

// Conditions see what the operation applies, not what the request merely contains.
func TestConditionsSeeTheOperation(t *testing.T) {
	l := newPermissionLab(t)
	const put, get, remove, list = "PutObject:*", "GetObject:*", "DeleteObject:*", "ListBucket"
	presigned := func(query string) request { return presignedBy(l.user, time.Now(), call("PUT", "/new?"+query, "x")) }
	write := func(header ...string) request { return call("PUT", "/new", "x", header...) }
	bodiless := func(header ...string) request { return call("PUT", "/new", "", header...) }
	create := func(header ...string) request { return call("POST", "/new?uploads", "", header...) }
	appends := func(header ...string) request { return call("POST", "/new?append&position=0", "x", header...) }
	for _, tc := range []struct {
		name               string
		api                bool
		r                  request
		action, key, value string
	}{
		{"If-None-Match *", viaS3, write(ifAbsent), put, keyNoneMatch, "*"},
		{"If-None-Match with an ETag", viaS3, write(`If-None-Match: "x"`), put, keyNoneMatch, absent},
		{"If-None-Match on a copy", viaS3, bodiless(s3Source+"object", ifAbsent), put, keyNoneMatch, "*"},
		{"If-None-Match as a form field", viaS3, formOf("key", "new", "if-none-match", "*"), put, keyNoneMatch, absent},
		{"If-None-Match on a read", viaS3, call("GET", "/object", "", ifAbsent), get, keyNoneMatch, absent},
		{"If-Match", viaS3, call("PUT", "/object", "x", `If-Match: "`+payloadETag+`"`), put, keyMatch, payloadETag},
		{"If-Match * on a write", viaS3, call("PUT", "/object", "x", "If-Match: *"), put, keyMatch, absent},
		{"If-Match on a delete", viaS3, call("DELETE", "/object", "", "If-Match: "+payloadETag), remove, keyMatch, payloadETag},
		{"ETag in a batch delete", viaS3, batchDelete("<Delete><Object><Key>object</Key><ETag>*</ETag></Object></Delete>"), remove, keyMatch, "*"},
		{"If-Match on a QingStor write", viaQingStor, call("PUT", "/object", "x", "If-Match: "+payloadETag), put, keyMatch, payloadETag},
		{"If-Match on a QingStor delete", viaQingStor, call("DELETE", "/object", "", "If-Match: *"), remove, keyMatch, "*"},

		{"SSE header", viaS3, write(sseS3), put, keySSE, "AES256"},
		{"SSE parameter", viaS3, presigned("x-amz-server-side-encryption=AES256"), put, keySSE, "AES256"},
		{"SSE parameter of a request signed by header", viaS3, call("PUT", "/new?x-amz-server-side-encryption=AES256", "x"), put, keySSE, absent},
		{"SSE form field", viaS3, formOf("key", "new", "x-amz-server-side-encryption", "AES256"), put, keySSE, "AES256"},
		{"empty SSE header", viaS3, write(encrypt + ": "), put, keySSE, absent},
		{"SSE header on a read", viaS3, call("GET", "/object", "", sseS3), get, keySSE, absent},
		{"parameter without a name", viaQingStor, call("PUT", "/new?=AES256", "x"), put, keySSE, absent},
		{"SSE header in QingStor", viaQingStor, write(sseS3), put, keySSE, absent},
		{"SSE-C", viaS3, write().withKey(ownKey, keyX), put, keySSEC, "AES256"},
		{"SSE-C in QingStor", viaQingStor, write().withKey(qsOwnKey, keyX), put, keySSEC, "AES256"},

		{"ACL header", viaS3, write("X-Amz-Acl: bucket-owner-full-control"), put, keyACL, "bucket-owner-full-control"},
		{"ACL parameter", viaS3, presigned("x-amz-acl=private"), put, keyACL, "private"},
		{"ACL form field", viaS3, formOf("key", "new", "acl", "private"), put, keyACL, "private"},
		{"ACL of PutObjectAcl", viaS3, call("PUT", "/object?acl", "", "X-Amz-Acl: private"), "PutObjectAcl:*", keyACL, "private"},
		{"ACL header in QingStor", viaQingStor, write("X-Amz-Acl: private"), put, keyACL, absent},

		{"class header", viaS3, create("X-Amz-Storage-Class: STANDARD_IA"), put, keyClass, "STANDARD_IA"},
		{"class form field", viaS3, formOf("key", "new", "x-amz-storage-class", "STANDARD_IA"), put, keyClass, "STANDARD_IA"},
		{"class in QingStor", viaQingStor, appends("X-Qs-Storage-Class: STANDARD_IA"), put, keyClass, "STANDARD_IA"},
		{"class field of a QingStor form", viaQingStor, formOf("key", "new", "x-qs-storage-class", "STANDARD_IA"), put, keyClass, "STANDARD_IA"},
		{"class header of a QingStor form", viaQingStor, formOf("key", "new").with("X-Qs-Storage-Class: STANDARD_IA"), put, keyClass, absent},
		{"class on a QingStor move", viaQingStor, bodiless(qsMove+"object", "X-Qs-Storage-Class: STANDARD_IA"), put, keyClass, absent},

		{"tag header", viaS3, write("X-Amz-Tagging: k=a%20b"), put, keyTag, "a b"},
		{"tag parameter", viaS3, presigned("x-amz-tagging=k%3Dv"), put, keyTag, "v"},
		{"tag form field", viaS3, formOf("key", "new", "tagging", oneTag), put, keyTag, "new"},
		{"tags of a form with a copy source", viaS3, formOf("key", "new", "tagging", oneTag, "x-amz-copy-source", "a/b"), put, keyTag, "new"},
		{"tags of an upload with a copy source", viaS3, create("X-Amz-Tagging: k=v", s3Source+"object"), put, keyTag, "v"},
		{"tag header that a copy ignores", viaS3, bodiless(s3Source+"object", "X-Amz-Tagging: k=v"), put, keyTag, absent},
		{"tags in the body", viaS3, call("PUT", "/object?tagging", oneTag, "X-Amz-Tagging: k=v"), "PutObjectTagging:*", keyTag, "new"},
		{"tag header on a delete", viaS3, call("DELETE", "/tagged?tagging", "", "X-Amz-Tagging: k=v"), "DeleteObjectTagging:*", keyTag, absent},

		{"copy source", viaS3, bodiless(s3Source + "object"), put, keySource, "mybucket/object"},
		{"encoded copy source", viaS3, bodiless("X-Amz-Copy-Source: %2Fmybucket%2F%6Fbject?versionId=null"), put, keySource, "mybucket/object"},
		{"copy source parameter", viaS3, presignedBy(l.user, time.Now(), call("PUT", "/new?x-amz-copy-source=mybucket/object", "")), put, keySource, "mybucket/object"},
		{"copy source that an upload ignores", viaS3, create(s3Source + "object"), put, keySource, absent},
		{"QingStor copy source", viaQingStor, bodiless(qsSource + "%6Fbject"), put, keySource, "mybucket/object"},
		{"QingStor move source", viaQingStor, bodiless(qsMove + "object"), put, keySource, "mybucket/object"},
		{"default directive", viaS3, bodiless(s3Source + "object"), put, keyDirective, "COPY"},
		{"directive", viaS3, bodiless(s3Source+"object", "X-Amz-Metadata-Directive: REPLACE"), put, keyDirective, "REPLACE"},
		{"directive without a copy", viaS3, write("X-Amz-Metadata-Directive: REPLACE"), put, keyDirective, absent},
		{"QingStor directive", viaQingStor, bodiless(qsSource+"object", "X-Qs-Metadata-Directive: replace"), put, keyDirective, "REPLACE"},
		{"the source does not see the destination's headers", viaS3, bodiless(s3Source+"object", sseS3), get, keySSE, absent},

		{"PutObject creates", viaS3, write(), put, keyCreation, "true"},
		{"a form creates", viaS3, formOf("key", "new"), put, keyCreation, "true"},
		{"an append creates", viaQingStor, appends(), put, keyCreation, "true"},
		{"CreateMultipartUpload does not create", viaS3, create(), put, keyCreation, "false"},
		{"nor in QingStor", viaQingStor, create(), put, keyCreation, "false"},

		{"prefix", viaS3, call("GET", "?list-type=2&prefix=a%2Fb", ""), list, "s3:prefix", "a/b"},
		{"empty prefix", viaS3, call("GET", "?prefix=", ""), list, "s3:prefix", ""},
		{"delimiter", viaS3, call("GET", "?versions&delimiter=/", ""), "ListBucketVersions", "s3:delimiter", "/"},
		{"max-keys", viaS3, call("GET", "?max-keys=010", ""), list, "s3:max-keys", "10"},
		{"max-keys that a list of uploads ignores", viaS3, call("GET", "?uploads&max-keys=1", ""), "ListBucketMultipartUploads", "s3:max-keys", absent},
		{"prefix on a read", viaS3, call("GET", "/object?prefix=a", ""), get, "s3:prefix", absent},
		{"QingStor prefix", viaQingStor, call("GET", "?prefix=a", ""), list, "s3:prefix", "a"},
		{"QingStor limit 0 is the default", viaQingStor, call("GET", "?limit=0", ""), list, "s3:max-keys", "200"},
		{"QingStor prefix on a read", viaQingStor, call("GET", "/object?prefix=a", ""), get, "s3:prefix", absent},

		{"version", viaS3, call("GET", "/object?versionId=null", ""), "GetObjectVersion:*", "s3:versionid", "null"},
		{"version of a source", viaS3, bodiless(s3Source + "object?versionId=null"), "GetObjectVersion:*", "s3:versionid", "null"},
		{"version in a batch delete", viaS3, batchDelete("<Delete><Object><Key>object</Key><VersionId>null</VersionId></Object></Delete>"), "DeleteObjectVersion:*", "s3:versionid", "null"},
		{"version on a write", viaS3, call("PUT", "/new?versionId=null", "x"), put, "s3:versionid", absent},

		{"signed payload", viaS3, call("PUT", "/new", ""), put, "s3:x-amz-content-sha256", "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"},
		{"payload of a presigned URL", viaS3, presigned(""), put, "s3:x-amz-content-sha256", signature.UnsignedPayload},
		{"region", viaQingStor, write(), put, "aws:RequestedRegion", "us-east-1"},
	} {
		l.run(t, tc.name, func(*testing.T) {
			l.newBucket()
			l.expectValue(tc.api, tc.r, tc.action, tc.key, tc.value)
		})
	}
}

func (r request) with(header ...string) request {
	r.header = append(r.header[:len(r.header):len(r.header)], header...)
	return r
}

// Parts and Complete have the values of their upload, whatever their own headers say.
func TestPartsInheritFromTheirUpload(t *testing.T) {
	l := newPermissionLab(t)
	create := call("POST", "/upload?uploads", "")
	for _, tc := range []struct {
		create     request
		claims     string // a header that parts send in vain
		key, value string
	}{
		{create.with(sseS3), "X-A: b", keySSE, "AES256"},
		{create.withKey(ownKey, keyX), "X-A: b", keySSEC, "AES256"},
		{create.with("X-Amz-Storage-Class: STANDARD_IA"), "X-Amz-Storage-Class: STANDARD", keyClass, "STANDARD_IA"},
		{create, "X-Amz-Storage-Class: STANDARD_IA", keyClass, absent},
		{create.with("X-Amz-Tagging: k=v"), "X-Amz-Tagging: k=other", keyTag, "v"},
		{create, "X-Amz-Tagging: k=v", keyTag, absent},
	} {
		for _, api := range []bool{viaS3, viaQingStor} {
			l.run(t, fmt.Sprint(tc.key, " ", tc.value, " QingStor ", api), func(*testing.T) {
				l.newBucket()
				l.beginUpload(tc.create)
				part, source, keyPrefix := s3Part, s3Source, ownKey
				complete := call("POST", "/upload?uploadId=UPLOAD", completeOne)
				if api == viaQingStor {
					part, source, keyPrefix = qingStorPart, qsSource, qsOwnKey
					complete = call("POST", "/upload?upload_id=UPLOAD", completeJSON)
				}
				for _, r := range []request{call("PUT", part, "x"), call("PUT", part, "", source+"object")} {
					if tc.key == keySSEC {
						r = r.withKey(keyPrefix, keyX)
					}
					l.expectValue(api, r.with(tc.claims), "PutObject:*", tc.key, tc.value)
				}
				if api == viaS3 {
					complete.body = l.completeBody()
				}
				l.expectValue(api, complete.with(tc.claims), "PutObject:*", tc.key, tc.value)
				l.expectSuccess(api, complete) // a client that lost the response sends it again
			})
		}
	}

	l.run(t, "a policy that requires an ACL", func(*testing.T) {
		l.newBucket()
		_, other := is(keyACL, "bucket-owner-full-control")
		l.denyIf("PutObject:*", other)
		l.expectDenied(viaS3, create)
		l.upload = decode[createdUpload](l.T, l.expectSuccess(viaS3, create.with("X-Amz-Acl: bucket-owner-full-control"))).ID
		l.expectSuccess(viaS3, call("PUT", "/upload?uploadId=UPLOAD&partNumber=1", "part"))
		l.expectSuccess(viaS3, call("PUT", s3Part, "", s3Source+"object"))
		l.expectSuccess(viaQingStor, call("PUT", qingStorPart, "x"))
		l.expectSuccess(viaS3, call("POST", "/upload?uploadId=UPLOAD", completeOne))
	})
}

// completeBody names the first part of the upload, whose ETag depends on its encryption.
func (l *permissionLab) completeBody() string {
	l.T.Helper()
	list := decode[struct{ Part []struct{ ETag string } }](l.T, l.prepare(viaS3, call("GET", "/upload?uploadId=UPLOAD", "")))
	return "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + list.Part[0].ETag + "</ETag></Part></CompleteMultipartUpload>"
}

// A copy or move cannot bring in what a policy forbids to upload.
func TestConditionsSeeWhatACopyKeeps(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	l.prepare(viaS3, call("PUT", "/cold", "x", "X-Amz-Storage-Class: STANDARD_IA"))
	l.prepare(viaS3, call("PUT", "/locked", "x").withKey(ownKey, keyX))
	l.prepare(viaS3, call("PUT", "/a%20b", "x"))
	for _, tc := range []struct {
		api                bool
		source, key, value string
	}{
		{viaS3, s3Source + "tagged", keyTag, "old"},
		{viaQingStor, qsSource + "tagged", keyTag, "old"},
		{viaQingStor, qsMove + "tagged", keyTag, "old"},
		{viaQingStor, qsMove + "cold", keyClass, "STANDARD_IA"},
		{viaQingStor, qsMove + "locked", keySSEC, "AES256"},
		{viaQingStor, qsSource + "a+b", keySource, "mybucket/a b"}, // not the first reading of the name
	} {
		forbidden, _ := is(tc.key, tc.value)
		l.denyIf("PutObject:*", forbidden)
		l.expectDenied(tc.api, call("PUT", "/new", "", tc.source))
		l.expectSuccess(tc.api, call("PUT", "/new", "", strings.Replace(tc.source[:strings.LastIndex(tc.source, "/")], "Move", "Copy", 1)+"/object"))
	}
}

// No request of either API replaces an object under Amazon's write-once policy.
func TestWriteOncePolicy(t *testing.T) {
	l := newPermissionLab(t)
	l.reset(permissionRow{request: call("GET", "/picture", "")})
	l.prepare(viaS3, call("PUT", "/upload", "payload"))
	l.prepare(viaQingStor, call("POST", "/log?append&position=0", "x"))
	l.denyIf("PutObject:*", `"Null":{"s3:if-none-match":"true"},"Bool":{"s3:ObjectCreationOperation":"true"}`)
	l.upload = decode[createdUpload](t, l.expectSuccess(viaS3, call("POST", "/upload?uploads", ""))).ID
	l.expectSuccess(viaS3, call("PUT", "/upload?uploadId=UPLOAD&partNumber=1", "part"))

	before := l.state()
	for api, requests := range map[bool][]request{
		viaS3: {
			call("PUT", "/object", "x"), call("PUT", "/object", "", s3Source+"tagged"), formOf("key", "object"),
			call("POST", "/upload?uploadId=UPLOAD", completeOne),
		},
		viaQingStor: {
			call("PUT", "/object", "x"), call("PUT", "/object", "", qsSource+"tagged"), call("PUT", "/object", "", qsMove+"tagged"),
			call("PUT", "/object", "", qsFetch), formOf("key", "object"), call("POST", "/log?append&position=1", "x"),
			call("POST", "/upload?upload_id=UPLOAD", completeJSON), call("GET", "/picture?image&action=resize:w_2|save:b_mybucket,k_object", ""),
		},
	} {
		for _, r := range requests {
			l.expectDenied(api, r)
			for _, header := range []string{ifAbsent, `If-None-Match: "x"`, `If-None-Match: "*"`, "If-None-Match: "} {
				if a := l.send(l.user, api, r.with(header)); a.status < 400 {
					t.Errorf("%s %s %q with %s = %d", r.method, r.target, r.header, header, a.status)
				}
			}
		}
	}
	if after := l.state(); after != before {
		t.Errorf("the bucket changed from\n%s\nto\n%s", before, after)
	}

	l.expectSuccess(viaS3, call("PUT", "/new", "x", ifAbsent))
	l.prepare(viaS3, call("DELETE", "/upload", ""))
	l.expectSuccess(viaS3, call("POST", "/upload?uploadId=UPLOAD", completeOne, ifAbsent))
}

// Actions that used to be one are separate, and each key of a batch has its own.
func TestActionsAreDistinct(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	all := rule("Allow", l.user.id, "*", "")
	deny := func(action string) string { return rule("Deny", "*", action, "") }

	l.setPolicy(l.bucket, rule("Allow", l.user.id, "DeleteObjectTagging:*", ""))
	l.expectDenied(viaS3, call("PUT", "/object?tagging", oneTag))

	l.setPolicy(l.bucket, all, deny("GetObject:*"))
	l.expectDenied(viaS3, call("GET", "/object?attributes", "", wantsETag))

	l.setPolicy(l.bucket, all, deny("PutObjectTagging:*"))
	l.expectDenied(viaS3, call("PUT", "/new", "x", "X-Amz-Tagging: a=b"))

	l.setPolicy(l.bucket, rule("Allow", l.user.id, "GetBucketLocation", ""), deny("ListBucket"))
	l.expectSuccess(viaS3, call("GET", "?location", ""))
	l.expectDenied(viaS3, call("GET", "", ""))

	l.setPolicy(l.bucket, all, deny("DeleteObjectVersion:*"))
	l.expectDenied(viaS3, call("DELETE", "/object?versionId=null", ""))
	a := l.send(l.user, viaS3, batchDelete("<Delete><Object><Key>object</Key><VersionId>null</VersionId></Object><Object><Key>tagged</Key></Object></Delete>"))
	if !strings.Contains(a.body, "<Deleted><Key>tagged<") || !strings.Contains(a.body, "<Error><Key>object</Key><VersionId>null</VersionId><Code>AccessDenied<") {
		t.Errorf("batch delete = %d %s", a.status, a.body)
	}
}

// A prefix in the query of a GET does not make the caller someone who may list that key.
func TestMissingKeyStaysHidden(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	l.setPolicy(l.bucket, rule("Allow", l.user.id, "GetObject:*", ""), rule("Allow", l.user.id, "ListBucket", `"StringLike":{"s3:prefix":"home/*"}`))
	l.expectDenied(viaS3, call("GET", "/missing?prefix=home/", ""))
}

func TestPoliciesAskForTheAgeOfASignature(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	l.denyIf("GetObject:*", `"NumericGreaterThan":{"s3:signatureAge":"1200000"}`)
	l.expectSuccess(viaS3, presignedBy(l.user, time.Now(), call("GET", "/object", "")))
	l.expectDenied(viaS3, presignedBy(l.user, time.Now().Add(-30*time.Minute), call("GET", "/object", "")))
}

// GetBucketLocation is enough for HeadBucket, so that users who may list only a prefix pass the
// start-up checks of their clients. A Deny of ListBucket still applies.
func TestHeadBucketNeedsEitherAction(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	head, location := call("HEAD", "", ""), rule("Allow", l.user.id, "GetBucketLocation", "")
	for _, api := range []bool{viaS3, viaQingStor} {
		l.setPolicy(l.bucket, location)
		l.expectSuccess(api, head)
		l.setPolicy(l.bucket, location, rule("Deny", "*", "ListBucket", ""))
		l.expectDenied(api, head)
	}
}
