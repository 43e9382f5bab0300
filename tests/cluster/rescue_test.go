package cluster

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
)

// Right after growth the first node has a slot in every group; without rebalancing it stays so.
// When it dies, no upload to the other two fails, long before out_grace.
func TestUploadsContinueWithoutTheFirstNodeAfterGrowth(t *testing.T) {
	testtier.Gate(t)
	rnd := testrand.New(t)
	c := startNodes(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.Rebalance = "off" })
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	objects := map[string][]byte{"before": uploadWhole(t, c, others(1), "before", 1, 200_000)}
	c.Add()
	c.Add()
	c.Await("the cluster survives the loss of a node", func() error {
		s, err := c.Admin(1).Status(t.Context())
		if err == nil && s.Survives == "node" && len(s.Voters) == 2 {
			t.Errorf("two voters do not survive the loss of a node: %+v", s)
		}
		if err == nil && (s.Survives != "node" || len(s.Voters) != 3) {
			err = fmt.Errorf("%+v", s)
		}
		return err
	})
	if slots := nodeNamed(c, 1, 1).Needed(); slots != 32 {
		t.Fatalf("the first node has %d slots, and the test needs it in all 32 groups", slots)
	}
	c.Must(c.Kill(1))
	c.WaitReady()
	for i := range 10 {
		key, body := fmt.Sprint("after-", i), payload(uint64(i), 200_000)
		c.Must(c.Client(2+i%2).PutObject(t.Context(), bucket, key, bytes.NewReader(body), int64(len(body))), key)
		objects[key] = body
	}
	for key, want := range objects {
		checkExact(t, c, rnd, 2, key, want)
	}
}
