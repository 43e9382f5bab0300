package apitest

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
)

// During a restore, every request on objects gets a response that clients retry. The registry
// has no restore worker here, so the restore lasts until the test ends it.
func TestARestoreAsksClientsToRetry(t *testing.T) {
	registry := metadatatest.New(t, metadata.Known)
	now := time.Now()
	registry.SetClock(func() time.Time { return now })
	objects := object.New(object.Config{Registry: registry, Settings: s3.Settings{}, Now: time.Now})
	web := httptest.NewServer(s3.NewHandler(s3.Config{Registry: registry, Objects: objects, Keys: rootKey{}}))
	defer web.Close()
	s := &server{T: t, endpoint: web.URL}
	s.must(call("PUT", "", "", lockedBucket), 200)
	marker := s.must(call("DELETE", "/key", ""), 204).header.Get("X-Amz-Version-Id")
	registry.SetClock(func() time.Time { return now.Add(time.Minute) })
	_, err := registry.BeginRestore(t.Context(), metadata.RestoreRequest{Bucket: "mybucket", To: now.Add(time.Second)})
	s.Must(err)

	for _, r := range []request{
		call("GET", "/key", ""), call("HEAD", "/key?versionId="+marker, ""), call("GET", "/key?retention", ""),
		call("PUT", "/key?tagging", oneTag), call("PUT", "/copy", "", s3Source+"key"),
		call("DELETE", "/key", ""), deleteItems("key", marker, "other", ""), call("GET", "", ""), call("GET", "?versions", ""),
	} {
		if a := s.do(r); a.status != 503 || a.header.Get("Retry-After") == "" || r.method != "HEAD" && !strings.Contains(a.body, "being restored") {
			t.Errorf("%s %s = %d %v %s", r.method, r.target, a.status, a.header, a.body)
		}
	}
	_, err = registry.AbortRestore(t.Context(), "mybucket")
	s.Must(err)
	s.must(call("HEAD", "/key?versionId="+marker, ""), 405)
}

// rootKey is a keyring with the key that requests are signed with by default.
type rootKey struct{}

func (rootKey) Credential(_ context.Context, id string) (iam.Credential, bool, error) {
	return iam.Credential{ID: root.key, Secret: root.secret, Owner: root.id}, id == root.key, nil
}
