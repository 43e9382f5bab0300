package manual

import (
	"strings"
	"testing"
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

func TestPublicBucket(t *testing.T) {
	t.Parallel()
	need(t, "aws")
	m := cluster(t, 1, 0)[0]
	m.run("unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_DEFAULT_REGION") // the page must be enough
	m.follow("guides/public-bucket.md#allow-anonymous-downloads")
	for _, request := range []string{"GET /downloads", "PUT /downloads/new", "DELETE /downloads/hello.txt"} {
		m.wantStatus(403, request, "")
	}
	m.follow("guides/public-bucket.md#publish-single-objects-with-acls")
	m.wantStatus(403, "GET /avatars", "")
	m.follow("guides/public-bucket.md#make-the-bucket-private-again")
	if out, err := m.attempt("guides/public-bucket.md#allow-anonymous-downloads", []int{3}); err == nil || !strings.Contains(out, "AccessDenied") {
		t.Errorf("a public policy with Block Public Access: %v: %s", err, out)
	}
	m.follow("guides/public-bucket.md#share-one-object-temporarily")
}

func TestLifecycle(t *testing.T) {
	t.Parallel()
	need(t, "aws")
	m := withRootKey(t)
	m.follow("guides/lifecycle.md#add-lifecycle-rules")
	m.follow("guides/lifecycle.md#expire-old-versions")
	m.follow("guides/lifecycle.md#check-that-rules-are-applied")
	m.follow("guides/lifecycle.md#remove-the-rules")
	m.wantStatus(200, "POST /archive/recent?uploads=", signedAsRoot)
	m.follow("guides/lifecycle.md#abort-old-uploads-in-all-buckets", 1, 2)
	if list := m.follow("guides/lifecycle.md#abort-old-uploads-in-all-buckets", 3); !strings.Contains(list, "recent") {
		t.Errorf("the recent upload is gone:\n%s", list)
	}
}

func TestUploadObjectPart(t *testing.T) {
	t.Parallel()
	need(t, "jq")
	need(t, "openssl")
	withRootKey(t).follow("reference/qingstor.md#upload-an-object-in-parts")
}
