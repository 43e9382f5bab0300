package apitest

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	allUsersURI = "http://acs.amazonaws.com/groups/global/AllUsers"
	publicACL   = "X-Amz-Acl: public-read"
	publicGrant = `X-Amz-Grant-Read: uri="` + allUsersURI + `"`

	ownerGrant = "<Grant><Grantee><ID>usr-root</ID></Grantee><Permission>FULL_CONTROL</Permission></Grant>"
	readGrant  = "<Grant><Grantee><URI>" + allUsersURI + "</URI></Grantee><Permission>READ</Permission></Grant>"
)

func ownership(value string) string {
	return "<OwnershipControls><Rule><ObjectOwnership>" + value + "</ObjectOwnership></Rule></OwnershipControls>"
}

func aclDocument(grants string) string {
	return "<AccessControlPolicy><Owner><ID>usr-root</ID></Owner><AccessControlList>" + grants + "</AccessControlList></AccessControlPolicy>"
}

func blockPublic(name string) request {
	return call("PUT", "?publicAccessBlock", "<PublicAccessBlockConfiguration><"+name+">true</"+name+"></PublicAccessBlockConfiguration>")
}

// newACLBucket is newBucket with ACLs enabled, and the public object "public".
func (l *permissionLab) newACLBucket() {
	l.T.Helper()
	l.newBucket()
	l.prepare(viaS3, call("PUT", "?ownershipControls", ownership("ObjectWriter")))
	l.prepare(viaS3, call("PUT", "/public", "payload", publicACL))
}

// anonymous sends a request without a signature.
func (l *permissionLab) anonymous(byQingStor bool, r request) answer {
	l.T.Helper()
	r.spoil = unsigned
	if !byQingStor {
		return l.send(root, viaS3, r)
	}
	r.target = l.fill(r.target)
	resp, err := client.Do(r.build(l.T, l.qingstor.Endpoint))
	l.Must(err)
	defer resp.Body.Close()
	var body bytes.Buffer
	_, err = body.ReadFrom(resp.Body)
	l.Must(err)
	return answer{resp.StatusCode, resp.Header, body.String()}
}

// expectPublic checks that anonymous reads through both APIs agree with GetObjectAcl.
func (l *permissionLab) expectPublic(when, key string, want bool) {
	l.T.Helper()
	for _, api := range []bool{viaS3, viaQingStor} {
		if a := l.anonymous(api, call("GET", key, "")); want && a.status != 200 || !want && !a.denied() {
			l.T.Errorf("%s: anonymous GET %s (QingStor: %v) = %d %s", when, key, api, a.status, a.body)
		}
	}
	if acl := l.prepare(viaS3, call("GET", key+"?acl", "")).body; strings.Contains(acl, allUsersURI) != want {
		l.T.Errorf("%s: the ACL of %s is %s", when, key, acl)
	}
}

func (l *permissionLab) expectError(r request, status int, code string) {
	l.T.Helper()
	if a := l.send(root, viaS3, r); a.status != status || a.code() != code {
		l.T.Errorf("%s %s %q %s = %d %s, want %d %s", r.method, r.target, r.header, r.body, a.status, a.body, status, code)
	}
}

func TestObjectACLs(t *testing.T) {
	l := newPermissionLab(t)
	for name, test := range map[string]func(*permissionLab){
		"each way to set it": testSettingACLs,
		"what keeps it":      testKeepingACLs,
		"what it allows":     testPublicReads,
		"what overrides it":  testOverridingACLs,
		"other grants":       testOtherGrants,
		"conditions":         testACLConditions,
		"public listing":     testPublicListing,
		"ownership controls": testOwnershipControls,
		"racing overwrites":  testRacingOverwrites,
	} {
		l.run(t, name, func(*testing.T) {
			l.newACLBucket()
			test(l)
		})
	}
}

func testSettingACLs(l *permissionLab) {
	for name, r := range map[string]request{
		"header":       call("PUT", "/object", "x", publicACL),
		"grants":       call("PUT", "/object", "x", publicGrant, `X-Amz-Grant-Full-Control: id="usr-root"`),
		"bare grant":   call("PUT", "/object", "x", "X-Amz-Grant-Read: URI="+allUsersURI),
		"presigned":    presignedBy(root, time.Now(), call("PUT", "/object?x-amz-acl=public-read", "x")),
		"form":         formOf("key", "object", "acl", "public-read"),
		"copy":         call("PUT", "/object", "", s3Source+"tagged", publicACL),
		"copy bytes":   call("PUT", "/object", "", s3Source+"tagged", publicACL, "X-Amz-Checksum-Algorithm: SHA1"),
		"self-copy":    call("PUT", "/object", "", s3Source+"object", publicACL, "X-Amz-Metadata-Directive: REPLACE"),
		"ACL header":   call("PUT", "/object?acl", "", publicACL),
		"ACL grant":    call("PUT", "/object?acl", "", publicGrant),
		"ACL document": call("PUT", "/object?acl", aclDocument(readGrant+ownerGrant)),
	} {
		l.prepare(viaS3, call("PUT", "/object", "x"))
		l.expectPublic("before "+name, "/object", false)
		l.prepare(viaS3, r)
		l.expectPublic(name, "/object", true)
	}
	l.prepare(viaS3, call("PUT", "/object?acl", l.prepare(viaS3, call("GET", "/object?acl", "")).body))
	l.expectPublic("the ACL was put back", "/object", true)

	for _, public := range []bool{true, false} {
		create := call("POST", "/upload?uploads", "")
		if public {
			create = create.with(publicACL)
		}
		l.beginUpload(create)
		l.prepare(viaS3, call("PUT", "/upload?uploadId=UPLOAD&partNumber=1", "part", publicACL)) // only the start counts
		l.prepare(viaS3, call("POST", "/upload?uploadId=UPLOAD", completeOne))
		l.expectPublic("multipart", "/upload", public)
	}

	link := presignedBy(root, time.Now(), call("PUT", "/tagged", "x"))
	presign := link.spoil
	link.spoil = func(r *http.Request) { presign(r); r.Header.Set("X-Amz-Acl", "public-read") }
	l.expectError(link, 403, "AccessDenied")
	l.expectError(call("PUT", "/missing?acl", "", publicACL), 404, "NoSuchKey")
}

func testKeepingACLs(l *permissionLab) {
	listing := func() string { return l.prepare(viaS3, call("GET", "?prefix=tagged", "")).body }
	before := listing()
	l.prepare(viaS3, call("PUT", "/tagged?acl", "", publicACL))
	if tags := l.prepare(viaS3, call("GET", "/tagged?tagging", "")).body; listing() != before || !strings.Contains(tags, "old") {
		l.T.Errorf("PutObjectAcl changed %s to %s, with tags %s", before, listing(), tags)
	}
	l.prepare(viaS3, call("PUT", "/tagged?tagging", oneTag))
	l.prepare(viaS3, call("DELETE", "/tagged?tagging", ""))
	l.expectPublic("other tags", "/tagged", true)

	for _, tc := range []struct {
		api bool
		r   request
		key string
	}{
		{viaS3, call("PUT", "/public", "payload"), "/public"},
		{viaS3, call("PUT", "/public?acl", "", "X-Amz-Acl: private"), "/public"},
		{viaS3, call("PUT", "/public?acl", aclDocument(ownerGrant)), "/public"},
		{viaS3, call("PUT", "/public", "", s3Source+"public", "X-Amz-Metadata-Directive: REPLACE"), "/public"},
		{viaS3, call("PUT", "/public", "", s3Source+"object"), "/public"},
		{viaS3, call("PUT", "/new", "", s3Source+"public"), "/new"},
		{viaQingStor, call("PUT", "/public", "payload"), "/public"},
		{viaQingStor, call("PUT", "/new", "", qsSource+"public"), "/new"},
		{viaQingStor, call("PUT", "/new", "", qsMove+"public"), "/new"},
	} {
		l.prepare(viaS3, call("PUT", "/public", "payload", publicACL))
		l.prepare(tc.api, tc.r)
		l.expectPublic(fmt.Sprint(tc.r.target, tc.r.header), tc.key, false)
	}

	l.prepare(viaQingStor, call("POST", "/log?append&position=0", "a"))
	l.prepare(viaS3, call("PUT", "/log?acl", "", publicACL))
	l.expectPublic("appendable", "/log", true)
	l.prepare(viaQingStor, call("POST", "/log?append&position=1", "b"))
	l.expectPublic("append", "/log", false)
}

func testPublicReads(l *permissionLab) {
	var picture bytes.Buffer
	l.Must(png.Encode(&picture, image.NewGray(image.Rect(0, 0, 4, 4))))
	l.prepare(viaS3, call("PUT", "/public", picture.String(), publicACL))
	l.prepare(viaS3, call("PUT", "/object", picture.String()))
	l.prepare(viaS3, call("PUT", "/stamp", picture.String()))
	for _, tc := range []struct {
		api    bool
		r      request
		status int
	}{
		{viaS3, call("HEAD", "/KEY", ""), 200},
		{viaS3, call("GET", "/KEY?versionId=null", ""), 200},
		{viaS3, call("GET", "/KEY", "", "Range: bytes=0-0"), 206},
		{viaS3, call("GET", "/KEY", "", "Range: bytes=9999-"), 416},
		{viaS3, call("GET", "/KEY?partNumber=1", ""), 206},
		{viaS3, call("HEAD", "/KEY?partNumber=1", ""), 206},
		{viaS3, call("GET", "/KEY?attributes", "", wantsETag), 200},
		{viaS3, call("GET", "/KEY", "", "If-None-Match: *"), 304},
		{viaS3, call("GET", "/KEY", "", `If-Match: "other"`), 412},
		{viaQingStor, call("HEAD", "/KEY", ""), 200},
		{viaQingStor, call("GET", "/KEY", "", `If-Match: "other"`), 412},
		{viaQingStor, call("GET", "/KEY?image&action=info", ""), 200},

		{viaQingStor, call("GET", "/KEY?image&action="+watermark, ""), 403},
		{viaS3, call("GET", "/KEY?acl", ""), 403},
		{viaS3, call("GET", "/KEY?tagging", ""), 403},
		{viaS3, call("PUT", "/KEY?acl", "", publicACL), 403},
		{viaS3, call("PUT", "/KEY", "x"), 403},
		{viaS3, call("DELETE", "/KEY", ""), 403},
		{viaS3, call("GET", "?prefix=KEY", ""), 403},
	} {
		for key, want := range map[string]int{"public": tc.status, "object": 403, "missing": 403} {
			r := tc.r
			r.target = strings.Replace(r.target, "KEY", key, 1)
			if a := l.anonymous(tc.api, r); a.status != want || want == 403 && a.header.Get("ETag") != "" {
				l.T.Errorf("%s %s %q = %d %v, want %d", r.method, r.target, r.header, a.status, a.header, want)
			}
		}
	}

	l.setPolicy(l.bucket, rule("Allow", l.user.id, "PutObject:*", ""))
	l.beginUpload(call("POST", "/upload?uploads", ""))
	for _, target := range []string{"/new", s3Part} {
		l.expectSuccess(viaS3, call("PUT", target, "", s3Source+"public"))
		l.expectDenied(viaS3, call("PUT", target, "", s3Source+"object"))
		l.expectDenied(viaS3, call("PUT", target, "", s3Source+"missing"))
	}
	l.expectSuccess(viaQingStor, call("PUT", "/new", "", qsSource+"public"))
	l.expectDenied(viaQingStor, call("PUT", "/new", "", qsMove+"public"))
	l.expectDenied(viaS3, call("GET", "/public?response-content-type=text/html", ""))
}

func testOverridingACLs(l *permissionLab) {
	l.setPolicy(l.bucket, rule("Deny", "*", "GetObject:public", ""))
	if a := l.anonymous(viaS3, call("GET", "/public", "")); !a.denied() {
		l.T.Errorf("with a Deny: %d", a.status)
	}
	l.setPolicy(l.bucket)

	l.prepare(viaS3, blockPublic("IgnorePublicAcls"))
	l.expectPublic("ignored", "/public", false)
	l.prepare(viaS3, blockPublic("BlockPublicAcls"))
	l.expectPublic("blocked", "/public", true)
	for _, r := range []request{
		call("PUT", "/object", "x", publicACL), call("PUT", "/object", "x", publicGrant), call("PUT", "/object?acl", aclDocument(readGrant)),
		call("POST", "/object?uploads", "", publicACL), formOf("key", "object", "acl", "public-read"), call("PUT", "?acl", "", publicACL),
		call("PUT", "/object", "x", "X-Amz-Acl: public-read-write"),
	} {
		l.expectError(r, 403, "AccessDenied")
	}
	l.prepare(viaS3, call("DELETE", "?publicAccessBlock", ""))

	l.prepare(viaQingStor, call("PUT", "?acl", `{"acl":[{"grantee":{"type":"user","id":"`+l.user.id+`"},"permission":"FULL_CONTROL"}]}`))
	l.expectSuccess(viaS3, call("PUT", "/new", "x"))
	l.expectDenied(viaS3, call("PUT", "/new", "x", publicACL))
	l.expectDenied(viaS3, call("PUT", "/new?acl", "", publicACL))

	l.prepare(viaS3, call("PUT", "/tagged?acl", "", publicACL))
	l.prepare(viaS3, call("PUT", "?ownershipControls", ownership("BucketOwnerEnforced")))
	l.expectPublic("disabled", "/public", false)
	l.expectError(call("PUT", "/object", "x", publicACL), 400, "AccessControlListNotSupported")
	l.prepare(viaS3, call("PUT", "/tagged?acl", "", "X-Amz-Acl: private"))
	l.setPolicy(l.bucket, rule("Allow", "*", "GetObject:*", ""))
	l.prepare(viaS3, call("PUT", "/object", "x", publicACL))
	l.prepare(viaS3, call("PUT", "/new?acl", "", publicACL))
	l.setPolicy(l.bucket)
	l.prepare(viaS3, call("PUT", "?ownershipControls", ownership("BucketOwnerPreferred")))
	for key, public := range map[string]bool{"/public": true, "/tagged": false, "/object": false, "/new": false} {
		l.expectPublic("enabled again", key, public)
	}
}

func testOtherGrants(l *permissionLab) {
	for _, header := range []string{
		"X-Amz-Acl: public-read-write", "X-Amz-Acl: authenticated-read", "X-Amz-Acl: Public-Read", "X-Amz-Grant-Read: id=" + l.user.id,
		publicGrant + ", id=" + l.user.id, "X-Amz-Grant-Write: uri=" + allUsersURI, "X-Amz-Grant-Full-Control: uri=" + allUsersURI,
		"X-Amz-Grant-Full-Control: id=" + l.user.id, "X-Amz-Grant-Read: ",
	} {
		for _, target := range []string{"/object", "/object?acl", "?acl"} {
			l.expectError(call("PUT", target, "", header), 400, "AccessControlListNotSupported")
		}
	}
	for _, grants := range []string{strings.Replace(readGrant, "READ", "WRITE", 1), readGrant + strings.Replace(ownerGrant, "usr-root", l.user.id, 1)} {
		l.expectError(call("PUT", "/object?acl", aclDocument(grants)), 400, "AccessControlListNotSupported")
	}
	l.expectError(call("PUT", "/object", "x", "X-Amz-Acl: private", publicGrant), 400, "InvalidRequest")
	l.expectError(call("PUT", "/object?acl", aclDocument(readGrant), "X-Amz-Acl: private"), 400, "InvalidRequest")
	l.expectPublic("refused", "/object", false)
}

func testACLConditions(l *permissionLab) {
	l.expectValue(viaS3, call("PUT", "/new", "x", publicGrant), "PutObject:*", keyACL, "public-read")
	l.expectValue(viaS3, call("PUT", "/new?acl", aclDocument(readGrant)), "PutObjectAcl:*", keyACL, "public-read")
	l.denyIf("PutObject:*", `"StringLike":{"s3:x-amz-grant-read":"*/AllUsers*"}`)
	l.expectDenied(viaS3, call("PUT", "/new", "x", publicGrant))
	l.setPolicy(l.bucket)
	for _, acl := range []string{"public-read", "private", absent} {
		create := call("POST", "/upload?uploads", "")
		if acl != absent {
			create = create.with("X-Amz-Acl: " + acl)
		}
		l.setPolicy(l.bucket)
		l.beginUpload(create)
		l.expectValue(viaS3, call("PUT", s3Part, "x", "X-Amz-Acl: bucket-owner-read"), "PutObject:*", keyACL, acl)
		l.expectValue(viaQingStor, call("PUT", qingStorPart, "x"), "PutObject:*", keyACL, acl)
		l.expectValue(viaS3, call("POST", "/upload?uploadId=UPLOAD", completeOne), "PutObject:*", keyACL, acl)
	}
}

func testPublicListing(l *permissionLab) {
	expect := func(when string, listed bool) {
		l.T.Helper()
		for target, status := range map[string]int{"": 200, "?list-type=2": 200, "?versions": 200, "?uploads": 200, "/missing": 404, "/object": 403, "?acl": 403} {
			if !listed {
				status = 403
			}
			if a := l.anonymous(viaS3, call("GET", target, "")); a.status != status {
				l.T.Errorf("%s: GET %s = %d, want %d", when, target, a.status, status)
			}
		}
		if a := l.anonymous(viaQingStor, call("GET", "", "")); (a.status == 200) != listed {
			l.T.Errorf("%s: QingStor listing = %d", when, a.status)
		}
		if acl := l.prepare(viaS3, call("GET", "?acl", "")).body; strings.Contains(acl, allUsersURI) != listed {
			l.T.Errorf("%s: the ACL is %s", when, acl)
		}
	}
	expect("at first", false)
	l.prepare(viaS3, call("PUT", "?acl", aclDocument(ownerGrant+readGrant)))
	expect("public-read", true)
	if a := l.send(root, viaQingStor, call("GET", "?acl", "")); a.status != 501 {
		l.T.Errorf("QingStor cannot show a listing-only ACL, but returns %d %s", a.status, a.body)
	}
	l.expectPublic("the bucket is public-read", "/object", false)
	l.expectError(call("PUT", "?ownershipControls", ownership("BucketOwnerEnforced")), 400, "InvalidBucketAclWithObjectOwnership")

	l.setPolicy(l.bucket, rule("Deny", "*", "ListBucket", ""))
	for _, target := range []string{"", "/missing"} {
		if a := l.anonymous(viaS3, call("GET", target, "")); !a.denied() {
			l.T.Errorf("with a Deny: GET %s = %d", target, a.status)
		}
	}
	l.setPolicy(l.bucket)
	l.prepare(viaS3, blockPublic("IgnorePublicAcls"))
	expect("ignored", false)
	l.prepare(viaS3, call("DELETE", "?publicAccessBlock", ""))
	l.prepare(viaS3, call("DELETE", "?ownershipControls", ""))
	expect("disabled", false)
	l.prepare(viaS3, call("PUT", "?ownershipControls", ownership("ObjectWriter")))
	l.prepare(viaS3, call("PUT", "?acl", "", "X-Amz-Acl: private"))
	expect("private", false)
}

func testOwnershipControls(l *permissionLab) {
	expect := func(want string) {
		l.T.Helper()
		if got := l.prepare(viaS3, call("GET", "?ownershipControls", "")).body; !strings.Contains(got, "<Rule><ObjectOwnership>"+want+"<") {
			l.T.Errorf("the ownership is %s, want %s", got, want)
		}
	}
	for _, body := range []string{"", ownership(""), ownership("-"), ownership("objectwriter"), strings.Replace(ownership("BucketOwnerEnforced"), "<Rule>", "<Rule/><Rule>", 1)} {
		l.expectError(call("PUT", "?ownershipControls", body), 400, "MalformedXML")
	}
	expect("ObjectWriter")
	l.prepare(viaS3, call("DELETE", "?ownershipControls", ""))
	l.expectError(call("GET", "?ownershipControls", ""), 404, "OwnershipControlsNotFoundError")
	l.expectPublic("deleted", "/public", false)

	const header = "X-Amz-Object-Ownership: "
	l.bucket += "-new"
	l.expectError(call("PUT", "", "", header+"-"), 400, "InvalidArgument")
	l.expectError(call("PUT", "", "", publicACL), 400, "AccessControlListNotSupported")
	l.expectError(call("PUT", "", "", publicACL, header+"BucketOwnerEnforced"), 400, "InvalidBucketAclWithObjectOwnership")
	l.prepare(viaS3, call("PUT", "", "", publicACL, header+"BucketOwnerPreferred"))
	l.expectError(call("PUT", "", "", header+"ObjectWriter"), 409, "BucketAlreadyOwnedByYou")
	expect("BucketOwnerPreferred")
	if a := l.anonymous(viaS3, call("GET", "", "")); a.status != 200 {
		l.T.Errorf("listing a bucket created as public-read = %d", a.status)
	}
	l.prepare(viaS3, call("DELETE", "", ""))
	l.prepare(viaS3, call("PUT", "", ""))
	expect("BucketOwnerEnforced")
}

func testRacingOverwrites(l *permissionLab) {
	var readers sync.WaitGroup
	done := make(chan struct{})
	defer readers.Wait()
	defer close(done)
	for _, api := range []bool{viaS3, viaQingStor} {
		readers.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				if a := l.anonymous(api, call("GET", "/public", "")); !a.denied() && a.body != "payload" {
					l.T.Errorf("anonymous GET = %d %s", a.status, a.body)
				}
			}
		})
	}
	for range 100 {
		l.prepare(viaS3, call("PUT", "/public", "private"))
		l.prepare(viaS3, call("PUT", "/public", "payload", publicACL))
	}
}
