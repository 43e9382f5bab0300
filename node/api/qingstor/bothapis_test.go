package qingstor

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/object"
)

// bothAPIs is the S3 and QingStor handlers on one object service in memory.
type bothAPIs struct {
	t        *testing.T
	registry *testStore
	s3, qs   http.Handler
}

func newBothAPIs(t *testing.T) *bothAPIs {
	t.Helper()
	return newBothAPIsOn(t, newTestStore(t))
}

func newBothAPIsOn(t *testing.T, registry *testStore) *bothAPIs {
	t.Helper()
	now := func() time.Time { return testNow }
	objects := registry.service(s3.Settings{}, now, object.Limits{})
	qs := NewHandler(Config{Registry: registry, Notifications: registry.notifications(), Objects: objects, Keys: testKeys, Now: now, BaseDomains: []string{"qs.test"}, Fetcher: fakeFetcher()})
	return &bothAPIs{t, registry, s3.NewHandler(s3.Config{Registry: registry, Objects: objects, Keys: testKeys, Now: now}), qs}
}

// apiRequest is a request in one of the APIs.
type apiRequest struct {
	request
	s3 bool
}

func byS3(method, target, body string, header ...string) apiRequest {
	return apiRequest{request{method: method, target: target, body: body, header: header}, true}
}

func byQingStor(method, target, body string, header ...string) apiRequest {
	return apiRequest{request{method: method, target: target, body: body, header: header}, false}
}

// send serves a request signed with an access key.
func (b *bothAPIs) send(accessKey string, r apiRequest) *httptest.ResponseRecorder {
	b.t.Helper()
	if !r.s3 {
		r.accessKey = accessKey
		return serveText(b.t, b.qs, r.text())
	}
	req := httptest.NewRequestWithContext(b.t.Context(), r.method, r.target, strings.NewReader(r.body))
	for _, line := range r.header {
		name, value, _ := strings.Cut(line, ": ")
		req.Header.Set(name, value)
	}
	if !r.unsigned {
		sum := sha256.Sum256([]byte(r.body))
		signer := signature.Signer{AccessKeyID: accessKey, Secret: testKeys[accessKey].Secret, Region: "us-east-1"}
		signer.Sign(req, hex.EncodeToString(sum[:]), testNow)
	}
	w := httptest.NewRecorder()
	b.s3.ServeHTTP(w, req)
	return w
}

// must sends requests that have to succeed.
func (b *bothAPIs) must(accessKey string, requests ...apiRequest) {
	b.t.Helper()
	for _, r := range requests {
		if w := b.send(accessKey, r); w.Code >= 300 {
			b.t.Fatalf("%s %s = %d %s", r.method, r.target, w.Code, w.Body)
		}
	}
}

// startUpload creates an upload, and returns a function that puts its ID in place of UPLOAD.
func (b *bothAPIs) startUpload(accessKey string, create apiRequest) func(apiRequest) apiRequest {
	b.t.Helper()
	bucket, _, _ := strings.Cut(create.target[1:], "/")
	before := b.registry.uploads(bucket)
	b.must(accessKey, create)
	var id string
	for open := range b.registry.uploads(bucket) {
		if _, old := before[open]; !old {
			id = open
		}
	}
	return func(r apiRequest) apiRequest {
		r.target = strings.Replace(r.target, "UPLOAD", id, 1)
		return r
	}
}
