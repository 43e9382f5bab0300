package apitest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/png"
	"io"
	"log/slog"
	"net/url"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/object"
)

func describedAs(key, id string, parts ...string) foreignVersion {
	a := object.Attributes{"content-type": "text/x-old"}
	a.SetUser("who", "me")
	return foreignVersion{key, id, parts, metadata.Description{Headers: metadata.Headers(a), Tags: metadata.Tags{"public": "yes"}}}
}

func TestClientsRetryUntilTheIndexIsComplete(t *testing.T) {
	l := newStubLab(t, metadata.MigrationRequest{})
	const why = "index is not complete"
	for _, r := range []request{call("GET", "/key", ""), call("PUT", "/key", "new"), call("DELETE", "/key", ""), call("GET", "", ""), call("POST", "/key?uploads", "")} {
		l.expect(overS3(r, 503, why), overQingStor(r, 503, why))
	}
	l.expect(overS3(deleteItems("key", "", "other", ""), 503, why), overS3(call("GET", "?versions", ""), 503, why), overS3(call("HEAD", "", ""), 200),
		overQingStor(call("POST", "/key?append&position=0", "new"), 503, why))
	l.index()
	l.expect(overS3(call("GET", "/key", ""), 404))
}

// Each request is the first to meet its stub, and gets the same response after the copy.
func TestStubsReadLikeObjects(t *testing.T) {
	l := newStubLab(t, metadata.MigrationRequest{})
	v := describedAs("", "", "abc", "defgh", "i")
	modified := foreignTime.Format("Mon, 02 Jan 2006 15:04:05 GMT")
	reads := []stubExchange{
		overS3(call("GET", "", ""), 200, "body=abcdefghi.", v.etag(), modified, "text/x-old", "X-Amz-Meta-Who:[me]"),
		overS3(call("HEAD", "", ""), 200, "Content-Length:[9]", "X-Amz-Meta-Who:[me]"),
		overS3(call("GET", "", "", "Range: bytes=2-4"), 206, "body=cde.", "bytes 2-4/9", "text/x-old"),
		overS3(call("GET", "", "", "Range: bytes=9-"), 416),
		overS3(call("GET", "", "", "If-None-Match: "+v.etag()), 304),
		overS3(call("GET", "?partNumber=2", ""), 206, "body=defgh.", "bytes 3-7/9", "Parts-Count:[3]"),
		overS3(call("HEAD", "?partNumber=3", ""), 206, "bytes 8-8/9", "Parts-Count:[3]"),
		overS3(call("GET", "?partNumber=4", ""), 416),
		overS3(call("GET", "?tagging", ""), 200, "<Value>yes</Value>"),
		overS3(call("GET", "?acl", ""), 200, "FULL_CONTROL"),
		overS3(call("GET", "?attributes", "", "X-Amz-Object-Attributes: ETag,ObjectSize"), 200, v.etag(), "<ObjectSize>9<"),
		overQingStor(call("GET", "", "", "Range: bytes=-2"), 206, "body=hi.", "X-Qs-Meta-Who:[me]"),
		overQingStor(call("HEAD", "", ""), 200, "text/x-old", modified),
	}
	var versions []foreignVersion
	for i := range reads {
		v.key = fmt.Sprintf("key%02d", i)
		versions, reads[i].target = append(versions, v), "/mybucket/"+v.key+reads[i].target[len("/mybucket"):]
	}
	l.index(versions...)
	list := []stubExchange{overS3(call("GET", "?list-type=2", ""), 200, v.etag(), "<Size>9<", "2020-02-03T04:05:06"), overQingStor(call("GET", "", ""), 200, v.etag())}
	l.expect(list...)
	if n := l.called("Describe"); n != 0 {
		t.Errorf("listings described %d stubs", n)
	}
	l.expect(reads...)
	l.expect(reads...)
	if described, queued, filled := l.called("Describe"), l.called("Queue"), l.called("Fill"); described != len(reads) || queued != 2*4 || filled != 0 {
		t.Errorf("%d stubs were described, %d queued and %d filled", described, queued, filled)
	}
	l.must(call("PUT", "?encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>"+
		"</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"), 200)
	for _, v := range versions {
		l.Must(l.Fill(t.Context(), l.row(v.key, "")))
	}
	l.inject(sourceFault{err: errors.New("switched off")})
	l.expect(append(reads, list...)...)
	l.expect(overS3(call("HEAD", "/key00", ""), 200, "Server-Side-Encryption:[AES256]"))
}

func TestStubsAreFilledWhenTheirPartsAreNeeded(t *testing.T) {
	l := newStubLab(t, metadata.MigrationRequest{})
	var picture bytes.Buffer
	l.Must(png.Encode(&picture, image.NewGray(image.Rect(0, 0, 7, 5))))
	moved := describedAs("moved", "", "ab", "c")
	l.index(describedAs("attributes", "", "ab", "c"), describedAs("empty", ""), moved, describedAs("partless", "", "ab", "c"),
		describedAs("picture", "", picture.String()), describedAs("single", "", "abc"))
	l.inject(sourceFault{partless: true})
	l.expect(
		overS3(call("GET", "/single?partNumber=1", ""), 206, "body=abc."), overS3(call("GET", "/single?partNumber=2", ""), 416),
		overS3(call("GET", "/empty", ""), 200, "body=."), overS3(call("GET", "/empty?partNumber=1", ""), 200, "body=."),
		overQingStor(call("GET", "/picture?image&action=info", ""), 200, `"width":7`),
	)
	if n := l.called("Fill"); n != 0 {
		t.Errorf("%d fills that nothing needed", n)
	}
	l.expect(
		overS3(call("GET", "/attributes?attributes", "", "X-Amz-Object-Attributes: ObjectParts"), 200, "<PartsCount>2<", "<Size>2<"),
		overS3(call("GET", "/partless?partNumber=2", ""), 206, "body=c."),
		overQingStor(call("PUT", "/there", "", qsMove+"moved"), 201), overQingStor(call("PUT", "/nothing", "", qsMove+"empty"), 201),
	)
	l.inject(sourceFault{err: errors.New("switched off")})
	l.expect(overS3(call("GET", "/there", ""), 200, "body=abc.", moved.etag(), "text/x-old"), overS3(call("GET", "/moved", ""), 404), overS3(call("GET", "/nothing", ""), 200, "body=."))
}

func TestWritesThatInvolveStubs(t *testing.T) {
	l := newStubLab(t, metadata.MigrationRequest{})
	v := describedAs("key", "", "abcdef")
	l.index(describedAs("itself", "", "abc"), v, describedAs("tagged", "", "abc"))
	upload := "/big?uploadId=" + uploadID.FindStringSubmatch(l.must(call("POST", "/big?uploads", ""), 200).body)[1]
	l.expect(
		overS3(call("PUT", "/copy", "", s3Source+"key"), 200, v.etag()),
		overQingStor(call("PUT", "/other", "", qsSource+"key"), 201),
		overS3(call("PUT", "/itself", "", s3Source+"itself", "X-Amz-Metadata-Directive: REPLACE", "Content-Type: text/x-new"), 200),
		overS3(call("PUT", upload+"&partNumber=1", "", s3Source+"key", "X-Amz-Copy-Source-Range: bytes=1-2"), 200, describedAs("", "", "bc").etag()),
		overS3(call("PUT", "/tagged?tagging", oneTag), 200),
		overQingStor(call("POST", "/key?append&position=6", "g"), 400, "not appendable"),
	)
	l.Must(l.Fill(t.Context(), l.row("tagged", "")))
	l.inject(sourceFault{err: errors.New("switched off")})
	l.expect(
		overS3(call("GET", "/copy", ""), 200, "body=abcdef.", "text/x-old"), overS3(call("GET", "/copy?tagging", ""), 200, "yes"),
		overS3(call("GET", "/other", ""), 200, "body=abcdef."), overS3(call("GET", "/itself", ""), 200, "body=abc.", "text/x-new"),
		overS3(call("GET", "/tagged?tagging", ""), 200, "<Value>new<"),
		overS3(call("PUT", "/key", "new", "If-None-Match: *"), 412), overS3(call("PUT", "/key", "new", `If-Match: "other"`), 412),
		overS3(call("PUT", "/key", "new", "If-Match: "+v.etag()), 200), overS3(call("GET", "/key", ""), 200, "body=new."),
	)
}

func TestSourceTroubleIsNever404(t *testing.T) {
	l := newStubLab(t, metadata.MigrationRequest{})
	overtagged := describedAs("overtagged", "", "abc")
	for i := range 11 {
		overtagged.Tags[fmt.Sprint(i)] = ""
	}
	l.index(describedAs("described", "", "ab", "c"), describedAs("listed", "", "ab", "c"), overtagged)
	l.expect(overS3(call("HEAD", "/described", ""), 200), overS3(call("GET", "/overtagged", ""), 503))
	l.inject(sourceFault{err: fmt.Errorf("source.internal: %w", metadata.ErrObjectNotFound)})
	const why = "not been migrated"
	for _, key := range []string{"described", "listed"} {
		l.expect(
			overS3(call("GET", "/"+key, ""), 503, why, "Retry-After"), overS3(call("GET", "/"+key+"?partNumber=1", ""), 503, why),
			overS3(call("GET", "/"+key+"?attributes", "", "X-Amz-Object-Attributes: ObjectParts"), 503, why), overS3(call("PUT", "/copy", "", s3Source+key), 503, why),
			overQingStor(call("GET", "/"+key, ""), 503, why), overQingStor(call("PUT", "/copy", "", qsMove+key), 503, why),
		)
	}
	l.expect(overS3(call("HEAD", "/listed", ""), 503), overS3(call("PUT", "/listed?tagging", oneTag), 503), overS3(call("HEAD", "/described", ""), 200),
		overS3(call("DELETE", "/listed", ""), 204), overS3(call("GET", "/listed", ""), 404))

	l.inject(sourceFault{short: true})
	l.expect(overS3(call("PUT", "/copy", "", s3Source+"described"), 503, why), overS3(call("GET", "/copy", ""), 404))
	resp, err := client.Do(call("GET", "/described", "").build(t, l.endpoint))
	if err == nil {
		_, err = io.ReadAll(resp.Body)
		l.Must(resp.Body.Close())
	}
	if err == nil {
		t.Error("a short body from the source was served as complete")
	}
}

func TestClientsWinAgainstDescribeAndFill(t *testing.T) {
	l := newStubLab(t, metadata.MigrationRequest{})
	l.index(describedAs("deleted", "", "old"), describedAs("described", "", "old"), describedAs("moved", "", "o", "ld"))
	l.inject(sourceFault{before: func() { l.expect(overS3(call("PUT", "/described", "new"), 200)) }})
	l.expect(overS3(call("GET", "/described", ""), 200, "body=new.", "octet-stream"), overS3(call("HEAD", "/moved", ""), 200))
	l.inject(sourceFault{before: func() { l.expect(overS3(call("PUT", "/moved", "new"), 200)) }})
	l.expect(overQingStor(call("PUT", "/there", "", qsMove+"moved"), 201), overS3(call("GET", "/there", ""), 200, "body=new."))
	l.inject(sourceFault{before: func() { l.expect(overS3(call("DELETE", "/deleted", ""), 204)) }})
	if err := l.Fill(t.Context(), l.row("deleted", "")); !errors.Is(err, metadata.ErrStubGone) {
		t.Errorf("fill = %v", err)
	}
	l.expect(overS3(call("GET", "/deleted", ""), 404))
}

func TestPoliciesSeeTheTagsOfStubs(t *testing.T) {
	l := newStubLab(t, metadata.MigrationRequest{})
	l.index(describedAs("down", "", "abc"), foreignVersion{key: "private", parts: []string{"abc"}}, describedAs("public", "", "abc"))
	l.must(call("PUT", "?policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject",`+
		`"Resource":"arn:aws:s3:::mybucket/*","Condition":{"StringEquals":{"s3:ExistingObjectTag/public":"yes"}}}]}`), 204)
	anonymous := func(key string) request { return request{method: "GET", target: "/mybucket/" + key, spoil: unsigned} }
	l.expect(overS3(anonymous("public"), 200, "body=abc."), overS3(anonymous("private"), 403))
	l.inject(sourceFault{err: errors.New("switched off")})
	l.expect(overS3(anonymous("down"), 503))
}

func TestImportedVersionIDsAndLocks(t *testing.T) {
	l := newStubLab(t, metadata.MigrationRequest{Versioning: metadata.VersioningEnabled, ObjectLock: true})
	const amazon, minio = "3/L4kqtJl+rmSpX.d3dIb_", "0c2b2f2e-7a4e-4c57-9d7e-2f1f4b1c9a10"
	locked := func(id string) foreignVersion {
		v := describedAs("key", id, "locked")
		v.Lock.Retention = metadata.Retention{Mode: metadata.Compliance, Until: time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)}
		return v
	}
	l.index(locked("one"), locked("two"), locked("three"), describedAs("key", amazon, "amazon"), describedAs("key", "", "null"), describedAs("key", minio, "minio"),
		describedAs("key", "free", "free"), describedAs("key", "last", "last"))
	byID := "/key?versionId=" + url.QueryEscape(amazon)
	l.expect(
		overS3(call("GET", byID, ""), 200, "body=amazon.", "Version-Id:["+amazon+"]"), overS3(call("GET", "/key?versionId=null", ""), 200, "body=null."),
		overQingStor(call("GET", "/key?version_id="+minio, ""), 200, "body=minio."),
		overS3(call("GET", "/key?versionId=unknown", ""), 404, "NoSuchVersion"), overS3(call("GET", "/key?versionId=a%0Ab", ""), 400),
		overS3(call("GET", "?versions&max-keys=1&key-marker=key&version-id-marker=three", ""), 200, "<VersionId>"+amazon),
		overQingStor(call("GET", "?versions&limit=1&key_marker=key&version_id_marker=null", ""), 200, `"version_id":"`+minio),
		overS3(call("PUT", "/a", "", s3Source+byID[1:]), 200), overS3(call("GET", "/a", ""), 200, "body=amazon."),
		overQingStor(call("PUT", "/b", "", qsSource+"key?version_id="+minio), 201), overS3(call("GET", "/b", ""), 200, "body=minio."),

		overS3(call("DELETE", "/key?versionId=one", ""), 403, "COMPLIANCE"),
		overS3(deleteItems("key", "two", "key", "free"), 200, "<Deleted><Key>key</Key><VersionId>free<", "<Error><Key>key</Key><VersionId>two<"),
		overS3(call("PUT", "/key?retention&versionId=three", retentionOf("COMPLIANCE", "2998-01-01T00:00:00Z")), 403),
		overS3(call("GET", "/key?retention&versionId=three", ""), 200, "2999"),
		overQingStor(call("DELETE", "/key?version_id="+minio, ""), 204), overS3(call("GET", "/key?versionId="+minio, ""), 404),
	)
	l.inject(sourceFault{err: errors.New("switched off")})
	l.expect(overS3(call("DELETE", "/key?versionId=last", ""), 503), overS3(call("DELETE", "/key", ""), 204))
}

func TestLifecycleWaitsForAMigration(t *testing.T) {
	l, ctx := newStubLab(t, metadata.MigrationRequest{}), t.Context()
	l.index(describedAs("key", "", "abc"))
	l.must(call("PUT", "?lifecycle", "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>"), 200)
	u, err := l.objects.BeginContent(ctx, object.ContentDraft{Bucket: "mybucket", Key: "key"})
	l.Must(err)
	pass := func(after time.Duration, status int, upload error) {
		t.Helper()
		w := &object.Lifecycle{
			Registry: l.registry, Settings: s3.Settings{}, Leads: func() bool { return true }, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
			Agree: func(context.Context) (time.Time, error) { return time.Now().Add(after), nil },
		}
		l.Must(w.Pass(ctx))
		l.must(call("HEAD", "/key", ""), status)
		if _, err := l.objects.FindContent(ctx, "mybucket", "key", u.ID); !errors.Is(err, upload) {
			t.Errorf("the hidden upload after %v: %v", after, err)
		}
	}
	pass(23*time.Hour, 200, nil)
	pass(30*24*time.Hour, 200, metadata.ErrUploadNotFound)
	l.Must(l.Fill(ctx, l.row("key", "")))
	_, err = l.registry.FinishMigration(ctx, l.job)
	l.Must(err)
	pass(30*24*time.Hour, 404, metadata.ErrUploadNotFound)
}
