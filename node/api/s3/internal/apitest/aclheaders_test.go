package apitest

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/api/s3"
)

func newACLHeadersLab(t *testing.T, treatment s3.ACLHeaders) *permissionLab {
	t.Helper()
	l := newPermissionLabOf(t, 1, func(cfg *node.Config) { cfg.S3ACLHeaders = treatment })
	l.newBucket()
	return l
}

func TestIgnoredACLHeaders(t *testing.T) {
	l := newACLHeadersLab(t, s3.IgnoreACLHeaders)
	headers := []string{publicACL, publicGrant, "X-Amz-Acl: public-read-write", "X-Amz-Acl: authenticated-read", `X-Amz-Grant-Write: id="other"`}
	for _, header := range headers {
		l.newBucket()
		l.prepare(viaS3, blockPublic("BlockPublicAcls"))
		l.prepare(viaS3, call("PUT", "/put", "payload", header))
		l.prepare(viaS3, call("PUT", "/copy", "", header).copies("mybucket/object"))
		name, value, _ := strings.Cut(header, ": ")
		l.prepare(viaS3, formOf("key", "form", name, value))
		l.beginUpload(call("POST", "/upload?uploads", "", header))
		etag := l.prepare(viaS3, call("PUT", "/upload?uploadId=UPLOAD&partNumber=1", "part", header)).header.Get("ETag")
		l.prepare(viaS3, call("POST", "/upload?uploadId=UPLOAD", "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></CompleteMultipartUpload>"))
		l.prepare(viaS3, call("PUT", "/url?x-amz-acl=public-read", "payload"))
		l.prepare(viaS3, call("PUT", "?ownershipControls", ownership("ObjectWriter"))) // a stored ACL would apply now
		for _, key := range []string{"/put", "/copy", "/form", "/upload", "/url"} {
			l.expectPublic(header, key, false)
		}

		l.bucket += "-new"
		l.prepare(viaS3, call("PUT", "", "", header))
		if got := l.prepare(viaS3, call("GET", "?ownershipControls", "")).body; !strings.Contains(got, "BucketOwnerEnforced") || !l.anonymous(viaS3, call("GET", "", "")).denied() {
			t.Errorf("a bucket that was created with %s: %s", header, got)
		}
	}
	l.newBucket()
	l.expectError(call("PUT", "/object?acl", "", publicACL), 400, "AccessControlListNotSupported")
	l.expectError(call("PUT", "?acl", "", publicACL), 400, "AccessControlListNotSupported")

	l.setPolicy(l.bucket, rule("Allow", l.user.id, "PutObject:*", ""), rule("Deny", l.user.id, "PutObjectAcl:*", ""),
		rule("Deny", l.user.id, "PutObject:guarded", `"StringEquals":{"s3:x-amz-acl":"public-read"}`))
	if a := l.send(l.user, viaS3, call("PUT", "/open", "payload", publicACL)); a.status != 200 {
		t.Errorf("an ignored ACL needs a permission: %d %s", a.status, a.body)
	}
	for _, header := range [][]string{{publicACL}, {publicGrant}, {publicGrant + `,id="other"`, headers[4]}} {
		if a := l.send(l.user, viaS3, call("PUT", "/guarded", "payload", header...)); !a.denied() {
			t.Errorf("%q avoids a condition: %d %s", header, a.status, a.body)
		}
	}

	l.newACLBucket()
	l.expectPublic("with ACLs enabled", "/public", true)
	l.expectError(call("PUT", "/k", "", headers[2]), 400, "AccessControlListNotSupported")
	l.bucket += "-new"
	l.prepare(viaS3, call("PUT", "", "", publicACL, "X-Amz-Object-Ownership: ObjectWriter"))
	if a := l.anonymous(viaS3, call("GET", "", "")); a.status != 200 {
		t.Errorf("a bucket that was created with ACLs and public-read: %d %s", a.status, a.body)
	}
}

func TestNewBucketsMayHaveACLsEnabled(t *testing.T) {
	l := newACLHeadersLab(t, s3.EnableACLHeaders)
	l.prepare(viaS3, call("PUT", "/public", "payload", publicACL))
	l.expectPublic("by default", "/public", true)
	l.expectPublic("by default", "/object", false)

	l.bucket = "listed"
	l.prepare(viaS3, call("PUT", "", "", publicACL))
	if a := l.anonymous(viaS3, call("GET", "", "")); a.status != 200 {
		t.Errorf("a bucket that was created with public-read: %d %s", a.status, a.body)
	}
	l.bucket = "enforced"
	l.prepare(viaS3, call("PUT", "", "", "X-Amz-Object-Ownership: BucketOwnerEnforced"))
	l.expectError(call("PUT", "/public", "payload", publicACL), 400, "AccessControlListNotSupported")
}
