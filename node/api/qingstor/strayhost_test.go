package qingstor

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

func (r apiRequest) at(host string) apiRequest {
	if r.host = host; r.s3 {
		r.target = "http://" + host + r.target
	}
	return r
}

func TestWritesThroughTheHostOfAnotherBucket(t *testing.T) {
	b := newBothAPIs(t)
	for _, name := range []string{"photos", "my.pictures", "mybucket", "pek3a"} {
		b.must(testKey, byS3("PUT", "/"+name, ""))
	}
	b.must(testKey, byS3("PUT", "/mybucket/x", "kept"))
	for _, host := range []string{"Photos.store.example", "photos.pek3a.store.example:9000", "my.pictures.store.example"} {
		for _, r := range []apiRequest{
			byS3("PUT", "/mybucket/x", "lost"), byS3("DELETE", "/mybucket/x", ""), byS3("POST", "/mybucket/x?uploads", ""),
			byS3("PUT", "/newbucket", ""), byS3("DELETE", "/pek3a", ""),
			byQingStor("PUT", "/mybucket/x", "lost"), byQingStor("DELETE", "/mybucket/x", ""), {request: signedForm("key", "x")},
		} {
			// In the QingStor API, a signature that covers the host's bucket fails first.
			if w := b.send(testKey, r.at(host)); w.Code != 400 && w.Code != 401 || strings.Count(w.Body.String(), "base_domains") != 1 {
				t.Errorf("%s %s at %s = %d %s", r.method, r.target, host, w.Code, w.Body)
			}
		}
		if w := b.send(testKey, byS3("GET", "/mybucket/x", "").at(host)); w.Body.String() != "kept" {
			t.Errorf("the object is %d %s", w.Code, w.Body)
		}
	}
	b.must(testKey,
		byS3("PUT", "/photos/x", "x").at("photos.store.example"), byQingStor("PUT", "/photos/x", "x").at("photos.store.example"),
		byS3("PUT", "/mybucket/x", "x").at("photos:9000"), byQingStor("PUT", "/mybucket/x", "x").at("pek3a.store.example"))
}

func TestABucketNamedAfterTheServerBlocksNobodyElse(t *testing.T) {
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""))
	b.must(otherKey, byS3("PUT", "/storage", ""))
	restricted := &iam.Credential{Owner: "usr-app", Identity: &policy.Identity{Restricted: true}}
	objects := b.qs.(*handler).Objects
	b.registry.check(objects.CreateBucketAs(t.Context(), restricted, "objects", false))
	if made, err := b.registry.Bucket(t.Context(), "objects"); err != nil || made.Owner != testOwner {
		t.Fatalf("the bucket is %+v, %v", made, err)
	}
	for _, host := range []string{"storage.example.com", "objects.example.com"} {
		b.must(testKey, byS3("PUT", "/mybucket/x", "x").at(host), byQingStor("DELETE", "/mybucket/x", "").at(host))
	}
	if objects.CheckStrayHost(restricted, "objects.example.com", "mybucket") == nil {
		t.Error("the creator of the bucket may write to another one through its host")
	}
	old := newTestStoreAt(t, metadata.Version11).service(nil, b.qs.(*handler).Now, object.Limits{})
	b.registry.check(old.CreateBucketAs(t.Context(), restricted, "objects", false))
}
