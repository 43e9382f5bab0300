package alerts

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// stalledRestore restores an encrypted object on a node that lacks its key-encryption key.
func stalledRestore(x *trial) func() {
	var wrong atomic.Bool
	c := x.nodes(1, func(cfg *node.Config) {
		if wrong.Load() {
			cfg.SealingKeys = datadir.NewSecrets().SealingKeys
		}
	})
	x.partctl("bucket", "create", "secret", "--versioning")
	_, err := c.S3(1).OK(x.Context(), http.MethodPut, "/secret/k", "data", "x-amz-server-side-encryption", "AES256")
	x.must(err)
	time.Sleep(time.Second) // the node's corrected clock may be slightly ahead
	to := time.Now()
	restart := func(with bool) {
		wrong.Store(with)
		x.must(c.Stop(1), c.Start(1))
	}
	restart(true)
	x.await("a delete", func() error { return c.Client(1).DeleteObject(x.Context(), "secret", "k") })
	_, err = x.admin().BeginRestore(x.Context(), admin.RestoreRequest{Bucket: "secret", To: to})
	x.must(err)
	return func() { restart(false) }
}
