package apitest

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/node"
)

const (
	versionID     = "X-Amz-Version-Id: "
	sourceVersion = "X-Amz-Copy-Source-Version-Id: "
	deleteMarker  = "X-Amz-Delete-Marker: "
	isMarker      = deleteMarker + "true"

	// unknownID is well-formed, and no version has it.
	unknownID = "0123456789abcdef0123456789abcdef"
)

func versioningOf(inner string) string {
	return "<VersioningConfiguration>" + inner + "</VersioningConfiguration>"
}

func setVersioning(status string) request {
	return call("PUT", "?versioning", versioningOf("<Status>"+status+"</Status>"))
}

// step is a request by the bucket's owner, and what its response must have.
type step struct {
	request
	status int
	text   string   // in the body
	header []string // "Name: value"; without a value the header must be absent
}

func expects(r request, status int, text string, header ...string) step {
	return step{r, status, text, header}
}

func code(name string) string { return "<Code>" + name + "</Code>" }

func (l *permissionLab) steps(all ...step) {
	l.T.Helper()
	for _, s := range all {
		l.stepAs(root, s)
	}
}

func (l *permissionLab) stepAs(who identity, s step) {
	l.T.Helper()
	a := l.send(who, viaS3, s.request)
	if a.status != s.status || !strings.Contains(a.body, s.text) {
		l.T.Errorf("%s %s %q %s = %d %s, want %d with %q", s.method, s.target, s.request.header, s.body, a.status, a.body, s.status, s.text)
	}
	for _, line := range s.header {
		if name, want, _ := strings.Cut(line, ": "); a.header.Get(name) != want {
			l.T.Errorf("%s %s %q: %s is %q, want %q", s.method, s.target, s.request.header, name, a.header.Get(name), want)
		}
	}
}

// newVersion sends a request that must create a version or a marker, and returns its ID.
func (l *permissionLab) newVersion(r request) string {
	l.T.Helper()
	id := l.prepare(viaS3, r).header.Get("X-Amz-Version-Id")
	if len(id) != len(unknownID) {
		l.T.Fatalf("%s %s returned the version ID %q", r.method, r.target, id)
	}
	return id
}

// deleteItems is a batch delete of pairs of keys and version IDs.
func deleteItems(pairs ...string) request {
	body := "<Delete>"
	for pair := range slices.Chunk(pairs, 2) {
		body += "<Object><Key>" + pair[0] + "</Key><VersionId>" + pair[1] + "</VersionId></Object>"
	}
	return batchDelete(body + "</Delete>")
}

// inNewBuckets runs each check as a subtest, in a bucket of its own on one node.
func inNewBuckets(t *testing.T, checks map[string]func(*permissionLab)) {
	t.Parallel()
	l := newPermissionLab(t)
	for name, check := range checks {
		l.run(t, name, func(*testing.T) {
			l.newBucket()
			check(l)
		})
	}
}

func TestVersioning(t *testing.T) {
	inNewBuckets(t, map[string]func(*permissionLab){
		"configuration":       checkVersioningConfiguration,
		"never versioned":     checkNeverVersioned,
		"enabled":             checkVersionsByID,
		"suspended":           checkSuspended,
		"delete markers":      checkMarkers,
		"hidden markers":      checkHiddenMarkers,
		"copies":              checkVersionCopies,
		"batch delete":        checkVersionBatches,
		"conditional delete":  checkConditionalVersionDeletes,
		"listing":             checkVersionListing,
		"listing and deletes": checkListingWhileDeleting,
		"presigned URLs":      checkPresignedVersions,
		"public read":         checkPublicVersions,
	})
}

func checkVersioningConfiguration(l *permissionLab) {
	put := func(inner string) request { return call("PUT", "?versioning", versioningOf(inner)) }
	get, enabled := call("GET", "?versioning", ""), "<Status>Enabled</Status>"
	l.steps(
		expects(setVersioning("enabled"), 400, code("MalformedXML")),
		expects(setVersioning("Disabled"), 400, code("MalformedXML")),
		expects(put(""), 400, code("IllegalVersioningConfigurationException")),
		expects(put(enabled+"<MfaDelete>Enabled</MfaDelete>"), 501, "MFA delete"),
		expects(put(enabled+"<MfaDelete>On</MfaDelete>"), 400, code("MalformedXML")),
		expects(put(enabled+"<ExcludedPrefixes><Prefix>tmp/</Prefix></ExcludedPrefixes>"), 501, "ExcludedPrefixes"),
		expects(put(enabled+"<ExcludeFolders>true</ExcludeFolders>"), 501, "ExcludeFolders"),
		expects(get, 200, `/"></VersioningConfiguration>`),
		expects(setVersioning("Suspended"), 200, ""),
		expects(get, 200, `/"><Status>Suspended</Status></VersioningConfiguration>`),
		expects(put(enabled+"<MfaDelete>Disabled</MfaDelete><ExcludeFolders>false</ExcludeFolders>"), 200, ""),
		expects(get, 200, enabled),
	)
	l.expect(root, viaQingStor, get, 200, `"ENABLED"`)
}

func checkNeverVersioned(l *permissionLab) {
	l.steps(
		expects(call("PUT", "/object", "new"), 200, "", versionID),
		expects(call("GET", "/object?versionId=null", ""), 200, "new", versionID),
		expects(call("GET", "/object?versionId=", ""), 200, "new", versionID),
		expects(call("GET", "/object?versionId="+unknownID, ""), 400, code("InvalidArgument")),
		expects(call("DELETE", "/object?versionId="+unknownID, ""), 400, code("InvalidArgument")),
		expects(call("PUT", "/copy", "", s3Source+"object?versionId="+unknownID), 400, code("InvalidArgument")),
		expects(call("PUT", "/object", "", s3Source+"object?versionId=null"), 400, code("InvalidRequest")),
		expects(call("PUT", "/copy", "", s3Source+"object"), 200, "", versionID, sourceVersion),
		expects(call("GET", "?versions&prefix=o", ""), 200, "<Version><Key>object</Key><VersionId>null</VersionId><IsLatest>true</IsLatest>"),
		expects(call("DELETE", "/object", ""), 204, "", versionID, deleteMarker),
		expects(call("DELETE", "/copy?versionId=null", ""), 204, "", versionID, deleteMarker),
		expects(call("HEAD", "/copy", ""), 404, "", deleteMarker+"false"),
	)
}

func checkVersionsByID(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	l.steps(
		expects(call("DELETE", "/object?versionId=", ""), 400, "cannot be empty"),
		expects(call("PUT", "/copy", "", s3Source+"object?versionId="), 400, "cannot be empty"),
		expects(call("PUT", "/object?versionId=null", "other"), 400, "does not accept a version ID"),
		expects(call("GET", "/object", ""), 200, "payload", versionID+"null"),
	)
	first := l.newVersion(call("PUT", "/object", "first"))
	second := l.newVersion(formOf("key", "object"))
	l.beginUpload(call("POST", "/upload?uploads", ""))
	complete := call("POST", "/upload?uploadId=UPLOAD", completeOne)
	completed := l.newVersion(complete)
	l.newVersion(call("PUT", "/upload", "later"))
	old := "versionId=" + first
	l.steps(
		expects(call("GET", "/object", ""), 200, "payload", versionID+second),
		expects(call("GET", "/object?"+old, ""), 200, "first", versionID+first),
		expects(call("GET", "/object?"+old, "", "Range: bytes=1-2"), 206, "ir", versionID+first),
		expects(call("GET", "/object?"+old, "", "If-None-Match: *"), 304, "", versionID+first),
		expects(call("HEAD", "/object?"+old, ""), 200, "", versionID+first, "Content-Length: 5"),
		expects(call("HEAD", "/upload?partNumber=1&versionId="+completed, ""), 206, "", versionID+completed, "Content-Length: 4"),
		expects(call("GET", "/object?attributes&"+old, "", "X-Amz-Object-Attributes: ObjectSize"), 200, "<ObjectSize>5<", versionID+first),
		expects(call("GET", "/object?acl&"+old, ""), 200, "FULL_CONTROL", versionID+first),
		expects(call("PUT", "/object?acl&"+old, "", "X-Amz-Acl: private"), 200, "", versionID+first),
		expects(call("PUT", "/object?tagging&"+old, oneTag), 200, "", versionID+first),
		expects(call("GET", "/object?tagging&"+old, ""), 200, "<Value>new<", versionID+first),
		expects(call("GET", "/object?tagging", ""), 200, "<TagSet></TagSet>", versionID+second),
		expects(call("DELETE", "/object?tagging&"+old, ""), 204, "", versionID+first),
		expects(call("PUT", "/object?tagging", oneTag), 200, "", versionID+second),

		expects(call("GET", "/object?versionId="+unknownID, ""), 404, code("NoSuchVersion")),
		expects(call("GET", "/tagged?"+old, ""), 404, code("NoSuchVersion")),
		expects(call("GET", "/object?versionId=7", ""), 400, code("InvalidArgument")),
		expects(call("DELETE", "/object?versionId=%0D%0A", ""), 400, code("InvalidArgument")),
		expects(call("PUT", "/object?"+old, "replaced"), 400, code("InvalidArgument")),
		expects(call("POST", "/object?uploads&"+old, ""), 400, code("InvalidArgument")),

		expects(call("DELETE", "/object?versionId="+second, ""), 204, "", versionID+second, deleteMarker),
		expects(call("DELETE", "/object?versionId="+second, ""), 204, "", versionID+second),
		expects(call("GET", "/object", ""), 200, "first", versionID+first),
		expects(call("DELETE", "/object?"+old, ""), 204, ""),
		expects(call("GET", "/object", ""), 200, "payload", versionID+"null"),
	)
}

func checkSuspended(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	kept := l.newVersion(call("PUT", "/object", "kept"))
	l.prepare(viaS3, setVersioning("Suspended"))
	l.beginUpload(call("POST", "/upload?uploads", ""))
	null := versionID + "null"
	l.steps(
		expects(call("PUT", "/object", "replaces null"), 200, "", versionID),
		expects(call("POST", "/upload?uploadId=UPLOAD", completeOne), 200, "", versionID),
		expects(call("PUT", "/copy", "", s3Source+"object"), 200, "", null, sourceVersion+"null"),
		expects(call("GET", "/object?versionId=null", ""), 200, "replaces null", null),
		expects(call("DELETE", "/object", ""), 204, "", null, isMarker),
		expects(call("GET", "/object?versionId=null", ""), 405, code("MethodNotAllowed"), null, isMarker),
		expects(call("DELETE", "/object?versionId=null", ""), 204, "", null, isMarker),
		expects(call("GET", "/object", ""), 200, "kept", versionID+kept),
	)
}

func checkMarkers(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	lower, marker := l.newVersion(call("DELETE", "/object", "")), l.newVersion(call("DELETE", "/object", ""))
	l.newVersion(call("DELETE", "/never-written", ""))
	id, byID := versionID+marker, "versionId="+marker
	missing, refused := code("NoSuchKey"), code("MethodNotAllowed")
	l.steps(
		expects(call("GET", "/object", ""), 404, missing, id, isMarker),
		expects(call("HEAD", "/object", ""), 404, "", id, isMarker),
		expects(call("GET", "/object?"+byID, ""), 405, refused, id, isMarker, "Allow: DELETE"),
		expects(call("HEAD", "/object?versionId="+lower, ""), 405, "", versionID+lower, isMarker),
		expects(call("GET", "/object?tagging", ""), 405, refused),
		expects(call("PUT", "/object?tagging", oneTag), 405, refused),
		expects(call("DELETE", "/object?tagging&"+byID, ""), 405, refused),
		expects(call("GET", "/object?attributes", "", wantsETag), 404, missing, isMarker),
		expects(call("GET", "/object?acl", ""), 404, missing),
		expects(call("PUT", "/object?acl", "", "X-Amz-Acl: private"), 405, refused),
		expects(call("PUT", "/object", "x", "If-Match: *"), 404, missing),
		expects(call("PUT", "/copy", "", s3Source+"object"), 404, missing, versionID, deleteMarker),
		expects(call("PUT", "/copy", "", s3Source+"object?"+byID), 400, code("InvalidRequest"), versionID),
		expects(call("GET", "?list-type=2&prefix=object", ""), 200, "<KeyCount>0<"),
		expects(call("DELETE", "/object?"+byID, ""), 204, "", id, isMarker),
		expects(call("DELETE", "/object?versionId="+lower, ""), 204, "", isMarker),
		expects(call("GET", "/object", ""), 200, "payload"),
		expects(call("PUT", "/never-written", "x", "If-None-Match: *"), 200, ""),
	)
	if a := l.send(root, viaS3, call("HEAD", "/a?versionId="+l.newVersion(call("DELETE", "/a", "")), "")); a.header.Get("Last-Modified") == "" {
		l.T.Errorf("a marker has no Last-Modified: %v", a.header)
	}
}

// A caller who may not list the bucket cannot tell a deleted key from a forbidden one.
func checkHiddenMarkers(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	marker := l.newVersion(call("DELETE", "/object", ""))
	l.setPolicy(l.bucket, rules("Allow", l.user.id, "GetObject:*", "GetObjectVersion:*", "GetObjectTagging:*")...)
	for _, target := range []string{"/object", "/object?tagging", "/object?versionId=" + marker, "/object?versionId=" + unknownID, "/missing"} {
		l.stepAs(l.user, expects(call("GET", target, ""), 403, code("AccessDenied"), versionID, deleteMarker))
	}
}

func checkVersionCopies(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	old := l.newVersion(call("PUT", "/object", "part", "X-Amz-Meta-Age: old"))
	current := l.newVersion(call("PUT", "/object", "current"))
	l.beginUpload(call("POST", "/upload?uploads", ""))
	fromOld := s3Source + "object?versionId=" + old
	l.steps(
		expects(call("PUT", "/copy", "", s3Source+"object"), 200, "", sourceVersion+current),
		expects(call("PUT", "/copy", "", s3Source+"tagged"), 200, "", sourceVersion+"null"),
		expects(call("PUT", "/copy", "", fromOld, "X-Amz-Checksum-Algorithm: SHA256"), 200, "", sourceVersion+old), // copies the bytes
		expects(call("GET", "/copy", ""), 200, "part"),
		expects(call("PUT", "/copy", "", s3Source+"object?versionId="+unknownID), 404, code("NoSuchVersion")),
		expects(call("PUT", "/upload?uploadId=UPLOAD&partNumber=1", "", fromOld), 200, "", sourceVersion+old),
		expects(call("POST", "/upload?uploadId=UPLOAD", completeOne), 200, ""),
		expects(call("PUT", "/object", "", s3Source+"object"), 400, code("InvalidRequest")),
	)
	restored := l.newVersion(call("PUT", "/object", "", fromOld))
	l.steps(
		expects(call("DELETE", "/object?versionId="+old, ""), 204, ""),
		expects(call("GET", "/object", ""), 200, "part", versionID+restored, "X-Amz-Meta-Age: old"),
		expects(call("GET", "/object?versionId="+current, ""), 200, "current"),
	)
}

func checkVersionBatches(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	version := l.newVersion(call("PUT", "/object", "new"))
	a := l.prepare(viaS3, deleteItems("object", ""))
	marker := decode[struct {
		ID string `xml:"Deleted>DeleteMarkerVersionId"`
	}](l.T, a).ID
	markerTail := "<DeleteMarker>true</DeleteMarker><DeleteMarkerVersionId>" + marker + "</DeleteMarkerVersionId></Deleted>"
	if !strings.Contains(a.body, "<Key>object</Key>"+markerTail) {
		l.T.Errorf("a batch delete returned %s", a.body)
	}
	deleted := func(id string) string { return "<Deleted><Key>object</Key><VersionId>" + id + "</VersionId>" }
	l.steps(
		expects(deleteItems("object", marker, "object", "7", "object", version, "object", unknownID), 200,
			deleted(marker)+markerTail+deleted(version)+"</Deleted>"+deleted(unknownID)+"</Deleted><Error><Key>object</Key><VersionId>7</VersionId>"+code("InvalidArgument")),
		expects(call("GET", "/object", ""), 200, "payload"),
	)
}

func checkConditionalVersionDeletes(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	old := "/object?versionId=" + l.newVersion(call("PUT", "/object", "old"))
	l.newVersion(call("PUT", "/object", "current"))
	l.steps(
		expects(call("DELETE", old, "", "X-Amz-If-Match-Size: 7"), 412, code("PreconditionFailed")),
		expects(call("DELETE", old, "", "X-Amz-If-Match-Size: 3"), 204, ""),
		expects(call("GET", old, ""), 404, code("NoSuchVersion")),
		expects(call("DELETE", old, "", "X-Amz-If-Match-Size: 7"), 204, ""),
		expects(call("DELETE", "/object", "", "X-Amz-If-Match-Size: 3"), 412, code("PreconditionFailed")),
		expects(call("DELETE", "/object", "", "X-Amz-If-Match-Size: 7"), 204, "", isMarker),
	)
}

// versionPage is a response of ListObjectVersions, with its entries in the order of the XML.
type versionPage struct {
	IsTruncated bool
	NextKey     string `xml:"NextKeyMarker"`
	NextID      string `xml:"NextVersionIdMarker"`
	Entries     []struct {
		XMLName     xml.Name
		Key, Prefix string
		ID          string `xml:"VersionId"`
		IsLatest    bool
		Owner       string `xml:"Owner>ID"`
	} `xml:",any"`
}

// eachVersionPage lists a bucket. Like minio-go, it keeps the last version ID marker when a page has none.
func (l *permissionLab) eachVersionPage(query string, f func(versionPage)) {
	l.T.Helper()
	for key, id, more := "", "", true; more; {
		page := decode[versionPage](l.T, l.prepare(viaS3, call("GET", "?versions&encoding-type=url&"+query+"&key-marker="+key+"&version-id-marker="+id, "")))
		f(page)
		key, id, more = page.NextKey, cmp.Or(page.NextID, id), page.IsTruncated
	}
}

func checkVersionListing(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	put := func(key string) string { return l.newVersion(call("PUT", "/"+key, "x")) }
	a1, a2, a3 := put("a%20b%2B"), l.newVersion(call("DELETE", "/a%20b%2B", "")), put("a%20b%2B")
	dir, marker := put("dir/"), l.newVersion(call("DELETE", "/object", ""))
	file := l.newVersion(call("DELETE", "/dir/file", ""))
	first := []string{"Version a%20b%2B " + a3 + " true", "DeleteMarker a%20b%2B " + a2 + " false", "Version a%20b%2B " + a1 + " false"}
	inDir := []string{"Version dir/ " + dir + " true", "DeleteMarker dir/file " + file + " true"}
	last := []string{"DeleteMarker object " + marker + " true", "Version object null false", "Version tagged null true"}
	for _, tc := range []struct {
		query          string
		want, prefixes []string
	}{
		{"", slices.Concat(first, inDir, last), nil},
		{"delimiter=/", slices.Concat(first, last), []string{"dir/"}},
		{"delimiter=/&prefix=dir/", inDir, nil},
	} {
		for _, size := range []int{1, 2, 1000} {
			var got, prefixes []string
			l.eachVersionPage(fmt.Sprint(tc.query, "&max-keys=", size), func(page versionPage) {
				before := len(got) + len(prefixes)
				for _, e := range page.Entries {
					if e.XMLName.Local == "CommonPrefixes" {
						prefixes = append(prefixes, e.Prefix)
					} else if e.Owner == root.id {
						got = append(got, fmt.Sprint(e.XMLName.Local, " ", e.Key, " ", e.ID, " ", e.IsLatest))
					}
				}
				if n := len(got) + len(prefixes) - before; n == 0 || n > size {
					l.T.Fatalf("%s: a page of %d has %d entries", tc.query, size, n)
				}
			})
			if !slices.Equal(got, tc.want) || !slices.Equal(prefixes, tc.prefixes) {
				l.T.Errorf("%q in pages of %d:\ngot  %q %q\nwant %q %q", tc.query, size, got, prefixes, tc.want, tc.prefixes)
			}
		}
	}
	l.steps(
		expects(call("GET", "?versions&key-marker=object", ""), 200, "<IsTruncated>false</IsTruncated><Version><Key>tagged<"),
		expects(call("GET", "?versions&max-keys=0", ""), 200, "<IsTruncated>false</IsTruncated></ListVersionsResult>"),
		expects(call("GET", "?versions&version-id-marker="+a1, ""), 400, code("InvalidArgument")),
		expects(call("GET", "?versions&key-marker=a&version-id-marker=7", ""), 400, code("InvalidArgument")),
		expects(call("GET", "?versions&encoding-type=hex", ""), 400, code("InvalidArgument")),
	)
}

// Tools empty a bucket by deleting each page before they ask for the next.
func checkListingWhileDeleting(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	for _, method := range []string{"PUT", "DELETE", "PUT", "PUT", "DELETE"} {
		l.newVersion(call(method, "/object", ""))
		l.newVersion(call(method, "/other", ""))
	}
	l.prepare(viaS3, call("DELETE", "/tagged", ""))
	l.steps(expects(call("DELETE", "", ""), 409, code("BucketNotEmpty")))
	l.eachVersionPage("max-keys=2", func(page versionPage) {
		var pairs []string
		for _, e := range page.Entries {
			if e.ID != "" {
				pairs = append(pairs, e.Key, e.ID)
			}
		}
		l.prepare(viaS3, deleteItems(pairs...))
	})
	l.steps(expects(call("DELETE", "", ""), 204, ""))
}

func checkPresignedVersions(l *permissionLab) {
	l.prepare(viaS3, setVersioning("Enabled"))
	old := l.newVersion(call("PUT", "/object", "old"))
	l.newVersion(call("PUT", "/object", "current"))
	for _, sign := range []func(*http.Request){
		func(r *http.Request) { presign(r, time.Hour, time.Now()) },
		func(r *http.Request) {
			const expires = "4102444800"
			h := hmac.New(sha1.New, []byte(testSecret))
			fmt.Fprintf(h, "GET\n\n\n%s\n%s", expires, r.URL.RequestURI())
			r.Header = http.Header{}
			r.URL.RawQuery += "&" + url.Values{"AWSAccessKeyId": {testKey}, "Expires": {expires}, "Signature": {base64.StdEncoding.EncodeToString(h.Sum(nil))}}.Encode()
		},
	} {
		signed, changed := call("GET", "/object?versionId="+old, ""), call("GET", "/object?versionId="+old, "")
		signed.spoil = sign
		changed.spoil = func(r *http.Request) {
			sign(r)
			r.URL.RawQuery = strings.Replace(r.URL.RawQuery, old, "null", 1)
		}
		l.steps(expects(signed, 200, "old", versionID+old), expects(changed, 403, code("SignatureDoesNotMatch")))
	}
}

// Neither a public policy nor a public ACL exposes old versions.
func checkPublicVersions(l *permissionLab) {
	l.newACLBucket()
	l.prepare(viaS3, setVersioning("Enabled"))
	l.setPolicy(l.bucket, rule("Allow", "*", "GetObject:object", ""))
	for _, key := range []string{"/object", "/public"} {
		l.newVersion(call("PUT", key, "current", publicACL))
		l.steps(
			expects(anonymous(call("GET", key, "")), 200, "current"),
			expects(anonymous(call("GET", key+"?versionId=null", "")), 403, code("AccessDenied")),
		)
	}
}

func TestScriptsCanReadVersionHeaders(t *testing.T) {
	t.Parallel()
	s := newSingleNode(t, func(cfg *node.Config) { cfg.CORSOrigins = []string{"http://a"} })
	s.answers("the cluster has version 7", setVersioning("Enabled"), 200)
	s.must(call("DELETE", "/key", ""), 204)
	h := s.must(call("GET", "/key", "", "Origin: http://a"), 404).header
	if h.Get("X-Amz-Delete-Marker") != "true" || !strings.Contains(h.Get("Access-Control-Expose-Headers"), "*") {
		t.Errorf("headers: %v", h)
	}
}
