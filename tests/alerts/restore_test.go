package alerts

import (
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/s3/signature"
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
	r, err := http.NewRequestWithContext(x.Context(), http.MethodPut, "http://"+c.Addrs(1).S3+"/secret/k", strings.NewReader("data"))
	x.must(err)
	r.Header.Set("x-amz-server-side-encryption", "AES256")
	signature.Signer{AccessKeyID: c.Client(1).AccessKeyID, Secret: c.Client(1).SecretAccessKey, Region: "us-east-1"}.Sign(r, "UNSIGNED-PAYLOAD", time.Now())
	resp, err := http.DefaultClient.Do(r)
	x.must(err)
	resp.Body.Close()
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
