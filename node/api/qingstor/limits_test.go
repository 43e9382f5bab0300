package qingstor

import (
	"fmt"
	"sync"
	"testing"

	"github.com/partstore/partstore/node/object"
)

func TestLimits(t *testing.T) {
	s := newLimitedServer(t, object.Limits{Buckets: 3, OpenUploads: 2}) // has a bucket
	put := func(n int, key string) request {
		return request{method: "PUT", target: fmt.Sprint("/bucket-", n), accessKey: key}
	}
	s.must(t, put(1, testKey), 201)
	s.must(t, put(2, testKey), 201)
	s.refuses(t, put(3, testKey), 403, "too_many_buckets")
	s.refuses(t, put(2, testKey), 409, "bucket_already_exists")
	s.must(t, put(3, otherKey), 201)
	s.must(t, request{method: "DELETE", target: "/bucket-2"}, 204)
	s.must(t, put(4, testKey), 201)

	open := request{method: "POST", target: "/mybucket/object?uploads"}
	ids := []string{s.initiate(t, "object"), s.initiate(t, "object")}
	s.refuses(t, open, 503, "too_many_uploads")
	s.must(t, request{method: "POST", target: "/bucket-1/object?uploads"}, 200)
	s.must(t, request{method: "PUT", target: "/mybucket/object?part_number=0&upload_id=" + ids[0], body: "part"}, 201)
	s.must(t, request{method: "DELETE", target: "/mybucket/object?upload_id=" + ids[1]}, 204)
	s.must(t, open, 200)
	s.refuses(t, open, 503, "too_many_uploads")
}

func TestABurstFillsTheUploadLimitExactly(t *testing.T) {
	const limit, clients = 40, 100
	b := newBothAPIs(t)
	b.must(testKey, byS3("PUT", "/mybucket", ""))
	b.qs.(*handler).Objects.Adjust(object.Limits{OpenUploads: limit}, object.Hosts{}, false)
	create := []apiRequest{byS3("POST", "/mybucket/k?uploads", ""), byQingStor("POST", "/mybucket/k?uploads", "")}
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() { b.send(testKey, create[i%2]) })
	}
	all.Wait()
	if open := len(b.registry.uploads(testBucket)); open != limit {
		t.Errorf("%d uploads are open", open)
	}
	for _, r := range create {
		status := 0
		if rows := b.registry.RowsRead(func() { status = b.send(testKey, r).Code }); status != 503 || rows >= limit {
			t.Errorf("s3=%t: status %d after reading %d rows", r.s3, status, rows)
		}
	}
}
