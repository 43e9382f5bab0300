package node_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
)

// The clocks are 10 minutes off: too much for a node, but not for the signatures of the test's clients.
func TestWritesAreDatedCorrectlyAfterAClockStep(t *testing.T) {
	t.Parallel()
	var ahead [4]atomic.Int64
	ctx, c := t.Context(), testcluster.Start(t, 3, layout.Scheme{}, func(cfg *node.Config) {
		own := &ahead[testcluster.Number(cfg)]
		cfg.Now = func() time.Time { return time.Now().Add(time.Duration(own.Load())) }
	})
	do := func(method, target, body string, header ...string) {
		t.Helper()
		c.Await("the request is accepted", func() error { // a comparison can time out on a busy machine
			_, err := c.S3(1).OK(ctx, method, target, body, header...)
			return err
		})
	}
	do("PUT", "/plain", "")
	do("PUT", "/versioned", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	writeAt := func(offset time.Duration) {
		t.Helper()
		for i := range ahead {
			ahead[i].Store(int64(offset))
		}
		for _, bucket := range []string{"versioned", "plain"} {
			copied := "/" + bucket + "/copied"
			do("PUT", "/"+bucket+"/put", "data")
			do("PUT", copied, "", "X-Amz-Copy-Source", copied, "X-Amz-Metadata-Directive", "REPLACE")
			for _, key := range []string{"put", "copied"} {
				o, err := c.Node(1).RegistryForClients().Object(ctx, bucket, key)
				c.Must(err)
				if got := time.Until(o.Modified); (got - offset).Abs() > 5*time.Minute {
					t.Errorf("%s/%s is dated %s from now, want %s", bucket, key, got, offset)
				}
			}
		}
	}
	do("PUT", "/plain/copied", "data")
	do("PUT", "/versioned/copied", "data")
	writeAt(10 * time.Minute)
	writeAt(-10 * time.Minute)

	ahead[1].Store(0) // the first clock to be corrected
	for _, method := range []string{"PUT", "DELETE"} {
		if r, err := c.S3(1).Do(ctx, method, "/versioned/put", ""); err != nil || r.Status != http.StatusServiceUnavailable {
			t.Errorf("S3 %s through an outvoted node: %d, %v", method, r.Status, err)
		}
	}
	if err := c.Client(1).PutObject(ctx, "plain", "put", strings.NewReader("x"), 1); qsclient.StatusOf(err) != http.StatusServiceUnavailable {
		t.Errorf("QingStor PUT through an outvoted node: %v", err)
	}
	do("GET", "/versioned/put", "")
	writeAt(0)
}
