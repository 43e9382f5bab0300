package qingstor

import (
	"context"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// A starting node may not know yet whether its peers have default_encryption.
func TestOnlyPlaintextWritesWaitForConfirmation(t *testing.T) {
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""), byS3("PUT", "/mybucket/old", "text"),
		byQingStor("POST", "/mybucket/log?append&position=0", "line"))
	objects := b.qs.(*handler).Objects
	objects.ConfirmPlaintextWith(func(context.Context) error { return metadata.ErrUnavailable })
	for _, r := range []apiRequest{
		byS3("PUT", "/mybucket/k", "text"), byQingStor("PUT", "/mybucket/k", "text"),
		byS3("POST", "/mybucket/k?uploads", ""), byQingStor("POST", "/mybucket/k?uploads", ""),
		byS3("PUT", "/mybucket/k", "", "X-Amz-Copy-Source: /mybucket/old"),
		byQingStor("PUT", "/mybucket/k", "", "X-QS-Copy-Source: /mybucket/old"),
		byS3("PUT", "/mybucket/log", "more", "X-Amz-Write-Offset-Bytes: 4"), byQingStor("POST", "/mybucket/log?append&position=4", "more"),
	} {
		if w := b.send(testKey, r); w.Code != 503 {
			t.Errorf("%s %s %q, s3=%t: %d %s", r.method, r.target, r.header, r.s3, w.Code, w.Body)
		}
	}
	b.must(testKey, byS3("GET", "/mybucket/old", ""), byQingStor("DELETE", "/mybucket/old", ""), byS3("PUT", "/mybucket/k", "text", encrypted))

	objects.ConfirmPlaintextWith(func(context.Context) error {
		objects.Adjust(object.Limits{}, object.Hosts{}, true)
		return nil
	})
	for _, by := range []func(string, string, string, ...string) apiRequest{byS3, byQingStor} {
		objects.Adjust(object.Limits{}, object.Hosts{}, false)
		b.must(testKey, by("PUT", "/mybucket/new", "text"))
		b.wantEncrypted("new", "text")
	}
}
