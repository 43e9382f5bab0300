package released

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

// versioningSince is the cluster version that brought versioning, object lock and quotas.
const versioningSince = metadata.Version7

const enableVersioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"

// wantS3 sends an S3 request through node 1, and expects the given status.
func (c *cluster) wantS3(status int, method, target, body string) answer {
	c.T.Helper()
	a := c.s3(1, method, target, nil, body)
	if a.Status != status {
		c.T.Fatalf("%s %s = %d %.300s, want %d", method, target, a.Status, a.Body, status)
	}
	return a
}

// setQingStorVersioning returns the status of the response.
func (c *cluster) setQingStorVersioning(node int, state string) int {
	c.T.Helper()
	document := fmt.Sprintf(`{"status":%q}`, state)
	resp, err := c.Client(node).Do(c.T.Context(), qsclient.Request{
		Method: http.MethodPut, Bucket: bucket, Query: url.Values{"versioning": {""}}, Body: strings.NewReader(document), Size: int64(len(document)),
	})
	c.Must(err)
	c.Must(resp.Body.Close())
	return resp.StatusCode
}

// versionsOldObjects enables versioning on the bucket that a release filled. Its objects must
// become null versions, which survive a delete and are current again once the marker is removed.
func (s *shelf) versionsOldObjects() {
	s.T.Helper()
	s.rises(metadata.Known)
	s.wantS3(http.StatusOK, "PUT", "/"+bucket+"?versioning", enableVersioning)
	const key = "dir/large"
	const target = "/" + bucket + "/" + key
	before := s.wantS3(http.StatusOK, "GET", target, "")
	if id := before.Header.Get("X-Amz-Version-Id"); id != "null" {
		s.T.Errorf("an object of the release has version ID %q, want null", id)
	}
	newer := s.wantS3(http.StatusOK, "PUT", target, "newer").Header.Get("X-Amz-Version-Id")
	marker := s.wantS3(http.StatusNoContent, "DELETE", target, "").Header.Get("X-Amz-Version-Id")
	s.wantS3(http.StatusNotFound, "GET", target, "")
	s.obey(today.partctl, "gc run")
	if null := s.wantS3(http.StatusOK, "GET", target+"?versionId=null", ""); null.Body != before.Body || null.Header.Get("Last-Modified") != before.Header.Get("Last-Modified") {
		s.T.Errorf("the null version has %d bytes and %v; the object had %d bytes and %v", len(null.Body), null.Header, len(before.Body), before.Header)
	}
	backup := filepath.Join(s.T.TempDir(), "backup")
	s.obey(today.partctl, "registry backup "+backup) // fails if the rows are inconsistent
	for _, id := range []string{marker, newer} {
		s.wantS3(http.StatusNoContent, "DELETE", target+"?versionId="+id, "")
	}
	s.checkEach()
}

// refusesVersioning checks that an upgraded node accepts nothing that a node of the release would
// ignore, and stores nothing of such a request.
func (u *upgrade) refusesVersioning(upgraded int) {
	u.T.Helper()
	const object, created = "/" + bucket + "/locked", "/lock-bucket"
	retention := http.Header{
		"X-Amz-Object-Lock-Mode": {"COMPLIANCE"}, "X-Amz-Object-Lock-Retain-Until-Date": {time.Now().Add(time.Hour).UTC().Format(time.RFC3339)},
	}
	for _, r := range []struct {
		method, target string
		header         http.Header
		body           string
	}{
		{"PUT", "/" + bucket + "?versioning", nil, enableVersioning},
		{"PUT", "/" + bucket + "?object-lock", nil, "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"},
		{"PUT", "/" + bucket + "?lifecycle", nil, "<LifecycleConfiguration><Rule><Filter/><Status>Enabled</Status>" +
			"<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>"},
		{"PUT", created, http.Header{"X-Amz-Bucket-Object-Lock-Enabled": {"true"}}, ""},
		{"PUT", object, retention, "text"},
		{"PUT", object, http.Header{"X-Amz-Object-Lock-Legal-Hold": {"ON"}}, "text"},
		{"POST", object + "?uploads", retention, ""},
	} {
		u.Await(fmt.Sprintf("a clear refusal of %s %s %v", r.method, r.target, r.header), func() error {
			a, err := u.sendS3(u.T.Context(), upgraded, r.method, r.target, r.header, r.body)
			if err == nil && (a.Status < 400 || a.Status == http.StatusInternalServerError) {
				u.T.Fatalf("%s %s %v in a mixed cluster: %+v", r.method, r.target, r.header, a)
			}
			if err == nil && a.Status >= 500 && !strings.Contains(strings.ToLower(a.Body), "upgrade") { // perhaps an election
				err = fmt.Errorf("%+v", a)
			}
			return err
		})
	}
	for _, target := range []string{object, created} {
		if a := u.s3(upgraded, "GET", target, nil, ""); a.Status != http.StatusNotFound {
			u.T.Errorf("a refused request created %s: %+v", target, a)
		}
	}
	if status := u.setQingStorVersioning(upgraded, "ENABLED"); status < 400 || status == http.StatusInternalServerError {
		u.T.Errorf("enabling versioning through the QingStor API in a mixed cluster: %d", status)
	}
	quota := []string{"quota", "set", "--bucket", bucket, "--objects", "1"}
	u.notYet(upgraded, quota...)
	u.notYet(upgraded, "quota", "set", "--user", "usr-root", "--objects", "1")
	old := slices.Min(slices.Collect(maps.Keys(u.waiting)))
	if out, status := u.ctl(today.partctl, old, quota...); status == 0 {
		u.T.Errorf("node %d of the release accepted %v: %s", old, quota, out)
	}
	// A node of the release ignores the version ID, so partctl must notice that.
	for key, o := range u.all() {
		if !o.Gone {
			if out, status := u.ctl(today.partctl, old, "object", "inspect", bucket, key, "--version-id", strings.Repeat("0", 32)); status == 0 {
				u.T.Errorf("node %d of the release inspected a version that does not exist: %s", old, out)
			}
			break
		}
	}
}

// Releases stored SUSPENDED, through the QingStor API only, as a document without effect. After the
// upgrade, a delete in such a bucket must still leave nothing behind.
func TestStoredVersioningDocumentMakesNoBucketVersioned(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	old := programsOf(t, releases(t)[5]) // 5c8c48c, the last release without versioning
	c := start(t, testprocess.Config{Partd: old.partd, Dir: t.TempDir(), Nodes: 1})
	const b = "/" + bucket
	c.wantS3(http.StatusOK, "PUT", b, "")
	c.wantS3(http.StatusOK, "PUT", b+"/old", "old")
	if status := c.setQingStorVersioning(1, "SUSPENDED"); status != http.StatusOK {
		t.Fatalf("the release responds with %d", status)
	}
	c.Must(c.Stop(1))
	c.Use(1, today.partd)
	c.Must(c.Start(1))
	c.AwaitReady()
	c.rises(metadata.Known)

	c.wantS3(http.StatusOK, "PUT", b+"/new", "new")
	deleted := c.wantS3(http.StatusNoContent, "DELETE", b+"/new", "")
	if list := c.wantS3(http.StatusOK, "GET", b+"?versions", "").Body; deleted.Header.Get("X-Amz-Delete-Marker") != "" || strings.Contains(list, "<Key>new<") {
		t.Errorf("the bucket is versioned: a delete responds with %v and leaves %s", deleted.Header, list)
	}
	c.wantS3(http.StatusOK, "PUT", b+"?versioning", enableVersioning)
	if state := c.wantS3(http.StatusOK, "GET", b+"?versioning", "").Body; !strings.Contains(state, "<Status>Enabled<") {
		t.Errorf("the stored document hides the bucket's state: %s", state)
	}
	c.wantS3(http.StatusOK, "PUT", b+"/old", "newer")
	if null := c.wantS3(http.StatusOK, "GET", b+"/old?versionId=null", ""); null.Body != "old" {
		t.Errorf("the null version is %q", null.Body)
	}
}
