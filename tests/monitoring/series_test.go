package monitoring

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
)

// maxSeries is what the manual promises of a node with one drive.
const maxSeries = 6000

func fetch(c *testcluster.Cluster, method, url string) []byte {
	c.T.Helper()
	req, err := http.NewRequestWithContext(c.T.Context(), method, url, nil)
	c.Must(err)
	resp, err := http.DefaultClient.Do(req)
	c.Must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	c.Must(err)
	return body
}

// subresources choose the operations of both dialects.
const subresources = `acl append&position=0 attributes cname cors delete encryption image lifecycle list-type=2 location logging mirror
	notification ownershipControls policy policyStatus publicAccessBlock replication stats tagging uploads versioning versions
	legal-hold object-lock retention uploadId=1 uploadId=1&partNumber=1 upload_id=1 upload_id=1&part_number=1`

// Whatever clients ask for, no word of theirs becomes a label, and the series stay few.
// The exception is the usage of the largest buckets, which the leader reads periodically.
func TestSeriesAreBounded(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	const word = "chosen"
	c := testcluster.Start(t, 1, layout.Scheme{})
	c.Must(c.Client(1).CreateBucket(t.Context(), word))
	c.Must(c.Client(1).PutObject(t.Context(), word, word, strings.NewReader("v"), 1))
	for _, addr := range []string{c.Addrs(1).Client, c.Addrs(1).S3} {
		for _, method := range []string{"GET", "HEAD", "PUT", "POST", "DELETE", "OPTIONS", word} {
			for _, path := range []string{"", word, word + "/" + word, word + "-absent"} {
				for _, query := range append(strings.Fields(subresources), "", word) {
					fetch(c, method, fmt.Sprintf("http://%s/%s?%s", addr, path, query))
				}
			}
		}
	}
	var scrape []byte
	count := func(pattern string) int { return len(regexp.MustCompile("(?m)^"+pattern).FindAll(scrape, -1)) }
	const usage = `partstore_bucket_usage_(bytes|objects)\{bucket="` + word + `",`
	c.Eventually("the usage of the bucket is exported", func() bool {
		scrape = fetch(c, "GET", "http://"+c.Addrs(1).Admin+"/metrics")
		return count(usage) > 0
	})
	// These requests were refused. Each operation that succeeds has a second histogram of that size.
	series, operations := count("[a-z]")+count("partstore_http_request_duration_seconds"), count("partstore_http_request_duration_seconds_count")
	t.Logf("%d series with %d operations", series, operations)
	if series > maxSeries || operations < 50 {
		t.Errorf("want at most %d series, with 50 operations or more", maxSeries)
	}
	if n := count("[a-z].*"+word) - count(usage); n > 0 {
		t.Errorf("%d series hold a word that a client chose", n)
	}
	if _, err := exec.LookPath("promtool"); err == nil {
		check := exec.Command("promtool", "check", "metrics")
		check.Stdin = bytes.NewReader(scrape)
		if out, err := check.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", check, err, out)
		}
	}
}
