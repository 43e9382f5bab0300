package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// withRootKey returns a single node on which KEY and SECRET are the root key.
func withRootKey(t *testing.T, settings ...string) *machine {
	t.Helper()
	m := cluster(t, 1, 0, settings...)[0]
	m.set("KEY", "$AWS_ACCESS_KEY_ID")
	m.set("SECRET", "$AWS_SECRET_ACCESS_KEY")
	return m
}

const signedAsRoot = `--aws-sigv4 aws:amz:us-east-1:s3 --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY"`

// withoutClient returns a single node whose shell has no key and no endpoint, so a page must set them.
func withoutClient(t *testing.T) *machine {
	t.Helper()
	m := cluster(t, 1, 0)[0]
	m.run("unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_DEFAULT_REGION AWS_ENDPOINT_URL")
	return m
}

func TestPublicBucket(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	m := withoutClient(t)
	m.follow("guides/public-bucket.md#allow-anonymous-downloads")
	for _, request := range []string{"GET /downloads", "PUT /downloads/new", "DELETE /downloads/hello.txt"} {
		m.wantStatus(403, request, "")
	}
	m.follow("guides/public-bucket.md#publish-single-objects-with-acls")
	m.wantStatus(200, "GET /avatars/hello.txt", "")
	m.wantStatus(403, "GET /avatars", "")
	m.follow("guides/public-bucket.md#make-the-bucket-private-again")
	m.wantStatus(403, "GET /downloads/hello.txt", "")
	if out, err := m.attempt("guides/public-bucket.md#allow-anonymous-downloads", []int{2}); err == nil || !strings.Contains(out, "--unblock") {
		t.Errorf("a public policy with Block Public Access: %v: %s", err, out)
	}
	url := strings.TrimSpace(m.follow("guides/public-bucket.md#share-one-object-temporarily"))
	m.wantStatus(200, "GET "+strings.TrimPrefix(url, "http://127.0.0.1:9000"), "")
}

func TestLifecycle(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := withRootKey(t)
	m.follow("guides/lifecycle.md#add-lifecycle-rules")
	m.follow("guides/lifecycle.md#expire-old-versions")
	m.wantStatus(200, "PUT /archive/logs/today", signedAsRoot)
	m.run("curl -sI " + signedAsRoot + ` http://127.0.0.1:9000/archive/logs/today | grep 'rule-id="old-logs"'`)
	m.follow("guides/lifecycle.md#check-that-rules-are-applied")
	m.follow("guides/lifecycle.md#remove-the-rules")
	m.wantStatus(404, "GET /archive?lifecycle=", signedAsRoot)
	m.wantStatus(200, "POST /archive/recent?uploads=", signedAsRoot)
	m.follow("guides/lifecycle.md#abort-old-uploads-in-all-buckets")
	if list := m.follow("guides/lifecycle.md#abort-old-uploads-in-all-buckets", 1); !strings.Contains(list, "recent") {
		t.Errorf("the recent upload is gone:\n%s", list)
	}
}

func TestSignAQingStorRequest(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "openssl")
	m := withRootKey(t)
	m.follow("reference/qingstor.md#sign-a-request-with-curl")
	m.run("partctl bucket show mybucket")
}
