package node_test

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
)

// A download loads its part records a few at a time, and so must still find them after an append or a delete.
func TestADownloadOfManyPartsReturnsTheObjectThatItOpened(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.GCGrace, cfg.GCInterval = time.Nanosecond, 20*time.Millisecond
	})
	s3, ctx := c.S3(1), t.Context()
	c.Must(c.Client(1).CreateBucket(ctx, "bucket"))
	body := ""
	add := func(data string) {
		_, err := s3.OK(ctx, "PUT", "/bucket/many", data, "X-Amz-Write-Offset-Bytes", strconv.Itoa(len(body)))
		c.Must(err)
		body += data
	}
	add(randomBody(0, heldSize))
	for i := range 80 {
		add(fmt.Sprintf("part %2d,", i))
	}
	first := len(body) - 77*8 - 3
	if r, err := s3.OK(ctx, "GET", "/bucket/many", "", "Range", fmt.Sprintf("bytes=%d-", first)); err != nil || r.Body != body[first:] {
		t.Errorf("a range: %q, %v", r.Body, err)
	}
	if r, err := s3.OK(ctx, "GET", "/bucket/many?partNumber=70", ""); err != nil || r.Body != "part 68," {
		t.Errorf("a part: %q, %v", r.Body, err)
	}
	_, err := s3.OK(ctx, "PUT", "/bucket/copy", "", "X-Amz-Copy-Source", "/bucket/many")
	c.Must(err)
	if got, err := objectAPIs["qingstor"].get(c, 1, "copy", http.DefaultClient); err != nil || got != body {
		t.Errorf("the copy has %d of %d bytes: %v", len(got), len(body), err)
	}

	var downloads []func() error
	for _, api := range objectAPIs {
		downloads = append(downloads, holdDownload(c, api, 1, "many", body))
		add("more")
	}
	c.Must(c.Client(1).DeleteObject(ctx, "bucket", "many"))
	c.Eventually("a sweep leaves the object", func() bool {
		swept, err := c.Admin(1).SweepGarbage(ctx)
		return err == nil && swept.InUse == 1
	})
	for _, finish := range downloads {
		c.Must(finish())
	}
}
