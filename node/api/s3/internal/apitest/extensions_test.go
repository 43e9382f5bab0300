package apitest

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/node/transfer/replicate"
)

const (
	snowball    = "X-Amz-Meta-Snowball-Auto-Extract: true"
	forceDelete = "X-Minio-Force-Delete: true"
	insideZip   = "X-Minio-Extract: true"
)

func TestRefusedExtensionsChangeNothing(t *testing.T) {
	s := newBucket(t)
	for _, name := range []string{"minio-inventory&id=1", "qos", "qos-metrics", "replication-reset-cancel"} {
		for _, method := range []string{"GET", "PUT", "DELETE"} { // the bucket is empty, so DeleteBucket would succeed
			s.refuses(call(method, "?"+name, ""), 501, "NotImplemented")
		}
	}
	put, create := call("PUT", "/object", "new"), call("POST", "/object?uploads", "")
	s.must(call("PUT", "/object", "old"), 200)
	refused := []request{
		put.with(snowball), create.with(snowball), put.with("X-Amz-Meta-Snowball-Auto-Extract: True"),
		formOf("key", "object", "X-Minio-Fanout-List", `{"key":"a"}`),
		call("GET", "/a.zip/file", "", insideZip), call("GET", "?list-type=2&prefix=a.zip/", "", insideZip),
		call("GET", "/object?lambdaArn=a", ""), call("POST", "/object?lambdaArn=", "{}"),
	}
	for name := range strings.FieldsSeq(`Meta-A Source-Mtime Source-Etag Source-DeleteMarker
		Source-Replication-Check Source-Replication-Tagging-Timestamp Source-Replication-Retention-Timestamp
		Source-Replication-LegalHold-Timestamp`) {
		for _, r := range []request{put, create, put.with(s3Source + "object"), call("DELETE", "/object", "")} {
			refused = append(refused, r.with("X-Minio-"+name+": true"))
		}
	}
	for _, r := range refused {
		s.refuses(r, 501, "NotImplemented")
	}
	if a := s.must(call("PUT", "/object", "", "X-Amz-Rdma-Token: t"), 501); a.header.Get("X-Amz-Rdma-Reply") != "501" {
		t.Errorf("RDMA is not declined: %v", a.header)
	}
	s.refuses(call("DELETE", "", "", forceDelete), 409, "BucketNotEmpty")
	s.refuses(call("PUT", "", "", "X-Minio-Force-Create: true"), 409, "BucketAlreadyOwnedByYou")
	if got := s.must(call("GET", "/object", ""), 200).body; got != "old" {
		t.Errorf("the object is now %q", got)
	}
}

func TestBatchReplicationFromMinIOIsAccepted(t *testing.T) {
	const server, modified = "X-Minio-Source-Replication-Request: true", "X-Minio-Source-Mtime: 2020-01-01T00:00:00Z"
	s := newBucket(t)
	s.must(call("PUT", "/object", "data", server, modified, "X-Minio-Source-Etag: a", "X-Minio-Replication-Actual-Object-Size: 4"), 200)
	s.refuses(call("DELETE", "/object", "", server, "X-Minio-Source-Replication-Check: true"), 501, "NotImplemented")
	s.must(call("GET", "/object", ""), 200)
	s.must(call("DELETE", "/object", "", server, modified), 204)
	s.refuses(call("GET", "/object", ""), 404, "NoSuchKey")
}

func TestHarmlessExtensions(t *testing.T) {
	s := newBucket(t)
	for _, header := range []string{
		insideZip, "X-Minio-Source-Proxy-Request: false", "X-Amz-Replication-Status: REPLICA", "X-Amz-Annotation-Directive: COPY",
		"X-Amz-Meta-Snowball-Auto-Extract: false", "X-Amz-Meta-Minio-Snowball-Prefix: a", "X-Amz-Meta-X-Minio-Source-Etag: a",
	} {
		s.must(call("PUT", "/a.zip", header, header), 200)
		a := s.must(call("GET", "/a.zip", "", insideZip, "X-Minio-Source-DeleteMarker: true", "X-Minio-Check-Replication-Ready: true"), 200)
		name, value, _ := strings.Cut(header, ": ")
		if stored := a.header.Get(name) == value; a.body != header || stored != strings.HasPrefix(name, "X-Amz-Meta-") {
			t.Errorf("%s: read %q with %v", header, a.body, a.header)
		}
	}
	a := s.must(call("GET", "?list-type=2&unsorted=true", "", "X-Amz-Optional-Object-Attributes: RestoreStatus"), 200)
	if !strings.Contains(a.body, "<Key>a.zip<") {
		t.Error(a.body)
	}
	s.refuses(call("GET", "?lifecycle&withUpdatedAt=true", ""), 404, "NoSuchLifecycleConfiguration")
}

func TestSnowballMetadataIsCopiedButNotUploaded(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	l.setPolicy(l.bucket, rule("Allow", l.user.id, "*", ""))
	l.expectAnswer(viaS3, formOf("key", "a", "x-amz-meta-snowball-auto-extract", "true"), 501, "Snowball")
	for _, r := range []request{
		call("PUT", "/a", "tar", snowball, replicate.Header+": 0000000000000001"),
		call("PUT", "/b", "", s3Source+"a"),
		call("PUT", "/c", "", s3Source+"a", snowball, "X-Amz-Metadata-Directive: REPLACE"),
	} {
		l.expectSuccess(viaS3, r)
		if a := l.expectSuccess(viaS3, request{target: r.target}); a.body != "tar" || a.header.Get("X-Amz-Meta-Snowball-Auto-Extract") != "true" {
			t.Errorf("%s is %q with %v", r.target, a.body, a.header)
		}
	}
}

func TestForcedDelete(t *testing.T) {
	l := newPermissionLab(t)
	l.newBucket()
	allow := func(action, condition string) {
		l.setPolicy(l.bucket, rule("Allow", l.user.id, "DeleteObject:*", ""), rule("Allow", l.user.id, action, condition))
	}
	force := func(key string, status int) {
		t.Helper()
		l.prepare(viaS3, call("PUT", "/"+key, ""))
		l.expectAnswer(viaS3, call("DELETE", "/"+key, "", forceDelete), status, "")
		if kept := l.send(root, viaS3, call("HEAD", "/"+key, "")).status == 200; kept != (status == 501) {
			t.Errorf("after a %d, %q exists: %t", status, key, kept)
		}
	}
	l.prepare(viaS3, call("PUT", "/dir/sub/file", "x"))
	for _, action := range []string{"ListBucket", "*"} {
		allow(action, "")
		for key, status := range map[string]int{"dir": 501, "dir/sub/": 501, "di": 204, "empty/": 204, strings.Repeat("k", 1024): 204} {
			force(key, status)
		}
	}
	l.expectSuccess(viaS3, call("DELETE", "/dir/sub/", "", "X-Minio-Force-Delete: false"))
	l.expectAnswer(viaS3, call("DELETE", "/dir", "", "X-Minio-Force-Delete: maybe"), 400, "true or false")

	allow("ListBucket", `"StringLike":{"s3:prefix":"dir/*","s3:delimiter":"/"}`)
	force("dir", 501)
	allow("ListBucket", `"StringLike":{"s3:prefix":"other/*"}`)
	force("dir", 204)
	l.prepare(viaS3, call("GET", "/dir/sub/file", ""))

	l.prepare(viaS3, call("PUT", "?versioning", setVersioning("Enabled").body))
	l.prepare(viaS3, call("DELETE", "/dir/sub/file", ""))
	allow("ListBucket", "")
	force("dir", 204)
	allow("ListBucketVersions", "")
	force("dir", 501)
}

func TestForcedDeleteOfSeveralObjects(t *testing.T) {
	s := newBucket(t)
	for _, key := range []string{"dir", "dir/file", "plain"} {
		s.must(call("PUT", "/"+key, "x"), 200)
	}
	batch := func(header string) request {
		r := batchDelete("<Delete><Object><Key>dir</Key></Object><Object><Key>plain</Key></Object></Delete>")
		r.header = append(r.header, header)
		return r
	}
	s.refuses(batch("X-Minio-Force-Delete: maybe"), 400, "InvalidArgument")
	s.refuses(call("DELETE", "", "", "X-Minio-Force-Delete: maybe"), 400, "InvalidArgument")
	if got := s.must(batch(forceDelete), 200).body; !strings.Contains(got, "<Error><Key>dir</Key><Code>NotImplemented</Code>") {
		t.Errorf("the result is %s", got)
	}
	s.must(call("HEAD", "/dir", ""), 200)
	s.must(call("HEAD", "/plain", ""), 404)
}

func TestRepeatedAbortIsNotFound(t *testing.T) {
	s := newBucket(t)
	id := decode[createdUpload](t, s.must(call("POST", "/key?uploads", ""), 200)).ID
	abort := call("DELETE", "/key?uploadId="+id, "")
	s.must(abort, 204)
	s.refuses(abort, 404, "NoSuchUpload")
}
