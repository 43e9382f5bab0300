package cluster

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// Six nodes start together with the same list of buckets.
func TestBucketsFromSettingsAndOperators(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	buckets := []string{"private", "public:download"}
	c := testcluster.Start(t, 6, layout.Scheme{Data: 4, Parity: 2}, func(cfg *node.Config) {
		cfg.Buckets = buckets
	})
	ctx, operator := t.Context(), c.Admin(1)
	anonymous := func(i int, path string, want int) {
		t.Helper()
		resp, err := http.Get("http://" + c.Addrs(i).S3 + path)
		c.Must(err)
		defer resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("node%d: GET %s: status %d, want %d", i, path, resp.StatusCode, want)
		}
	}
	put := func(bucket string) {
		t.Helper()
		c.Must(c.Client(1).PutObject(ctx, bucket, "key", strings.NewReader("x"), 1), "upload to "+bucket)
	}
	put("private")
	put("public")
	for i := 1; i <= c.Nodes; i++ {
		anonymous(i, "/public/key", http.StatusOK)
		anonymous(i, "/public", http.StatusForbidden)
		anonymous(i, "/private/key", http.StatusForbidden)
		anonymous(i, "/minio/health/live", http.StatusOK)
		anonymous(i, "/minio/admin/v3/info", http.StatusNotImplemented)
	}

	// A restart adds missing buckets, and never publishes an existing one.
	c.Must(c.Stop(6))
	buckets = []string{"private:download", "second"}
	c.Must(c.Start(6))
	c.WaitReady()
	anonymous(6, "/private/key", http.StatusForbidden)
	c.Must(operator.DeleteBucket(ctx, "second"), "delete the bucket that the restart added")

	c.Must(operator.CreateBucket(ctx, admin.NewBucket{Name: "avatars", Download: true}))
	put("avatars")
	anonymous(1, "/avatars/key", http.StatusOK)
	for what, tc := range map[string]struct{ got, want error }{
		"create twice":     {operator.CreateBucket(ctx, admin.NewBucket{Name: "private", Download: true}), admin.ErrRefused},
		"invalid name":     {operator.CreateBucket(ctx, admin.NewBucket{Name: "No"}), admin.ErrInvalid},
		"unknown owner":    {operator.CreateBucket(ctx, admin.NewBucket{Name: "orphan", Owner: "usr-nobody"}), admin.ErrNotFound},
		"delete with data": {operator.DeleteBucket(ctx, "private"), admin.ErrRefused},
		"delete it again":  {operator.DeleteBucket(ctx, "second"), admin.ErrNotFound},
	} {
		if !errors.Is(tc.got, tc.want) {
			t.Errorf("%s: %v, want %v", what, tc.got, tc.want)
		}
	}
	anonymous(1, "/private/key", http.StatusForbidden)
}
