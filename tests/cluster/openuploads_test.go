package cluster

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// uploadAPI creates and aborts uploads of one key through a node.
type uploadAPI struct {
	create question
	abort  func(id string) question
}

var uploadAPIs = []uploadAPI{
	{askS3("POST", "/"+bucket+"/k?uploads"), func(id string) question { return askS3("DELETE", "/"+bucket+"/k?uploadId="+id) }},
	{askUploadByQingStor("POST", "uploads", ""), func(id string) question { return askUploadByQingStor("DELETE", "upload_id", id) }},
}

func askUploadByQingStor(method, parameter, value string) question {
	return func(c *testcluster.Cluster, i int) (string, error) {
		return askQingStor(c, i, qsclient.Request{Method: method, Bucket: bucket, Key: "k", Query: url.Values{parameter: {value}}})
	}
}

var uploadIDInAnswer = regexp.MustCompile(`(?:<UploadId>|"upload_id":\s*")([^<"]+)`)

func TestLimitsRefuseOnlyWhileTheyAreReached(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.MaxOpenUploads = 1 })
	want := func(status int, q question, i int) string {
		t.Helper()
		answer, err := q(c, i%3+1)
		if err != nil || !strings.HasPrefix(answer, fmt.Sprint("status ", status)) {
			t.Fatalf("node %d: %s, %v; want %d", i%3+1, answer, err, status)
		}
		return answer
	}
	reported := func(s admin.Status) bool {
		return slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool {
			return r.Code == admin.ReasonTooManyUploads && strings.Contains(r.Message, `"`+bucket+`" (1 open upload)`)
		})
	}
	for i := range 6 { // each API on each node
		api := uploadAPIs[i%2]
		id := uploadIDInAnswer.FindStringSubmatch(want(200, api.create, i))[1]
		if answer := want(503, api.create, i+1); !strings.Contains(answer, "unfinished uploads") {
			t.Fatal(answer)
		}
		c.AwaitStatus(i%3+1, "health names the bucket", reported)
		want(204, api.abort(id), i+2)
	}
	c.AwaitStatus(1, "the finding ends", func(s admin.Status) bool { return !reported(s) })

	_, err := c.Admin(1).SetQuota(t.Context(), admin.QuotaChange{QuotaSubject: admin.QuotaSubject{Bucket: bucket}, Objects: new(int64(1))})
	c.Must(err)
	for i := range 6 {
		api := uploadAPIs[i%2]
		want(200, askS3("PUT", "/"+bucket+"/other"), i)
		c.Await("the quota refuses", func() error {
			answer, err := api.create(c, i%3+1)
			if id := uploadIDInAnswer.FindStringSubmatch(answer); id != nil { // an early check may pass on an old figure
				want(204, api.abort(id[1]), i)
			}
			if !strings.HasPrefix(answer, "status 403") {
				return fmt.Errorf("%s, %w", answer, err)
			}
			return nil
		})
		want(204, askS3("DELETE", "/"+bucket+"/other"), i+1)
		want(204, api.abort(uploadIDInAnswer.FindStringSubmatch(want(200, api.create, i))[1]), i+2)
	}
}

func TestABurstOnAllNodesFillsTheUploadLimitExactly(t *testing.T) {
	testtier.Gate(t)
	const limit = 8
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.MaxOpenUploads = limit })
	var opened atomic.Int64
	var all sync.WaitGroup
	for i := range 6 * limit {
		all.Go(func() {
			if answer, err := uploadAPIs[i%2].create(c, i%3+1); err == nil && strings.HasPrefix(answer, "status 200") {
				opened.Add(1)
			}
		})
	}
	if all.Wait(); opened.Load() != limit {
		t.Errorf("%d uploads were opened", opened.Load())
	}
}
