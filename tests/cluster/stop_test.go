package cluster

import (
	"bytes"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// A part that was taken without one of its chunks survives the loss of fewer
// nodes until that is healed, and status and ok-to-stop say so. Healing does not wait for heal_interval.
func TestStoppingWaitsForChunksToBeHealed(t *testing.T) {
	testtier.Gate(t)
	rnd := testrand.New(t)
	var none atomic.Pointer[string] // address of the peer that gets no chunks
	c := start(t, func(cfg *node.Config) {
		checkWrites(cfg, func(addr string) func([]byte) error {
			chunks := false // are what the connection carries
			return func(b []byte) error {
				chunks = chunks || bytes.Contains(b, []byte("partstore-chunks"))
				if at := none.Load(); chunks && at != nil && *at == addr {
					return net.ErrClosed
				}
				return nil
			}
		})
	})
	const coordinator, asked, without = 1, 2, 6
	stop := []int{3, 4}
	ids := make([]layout.NodeID, len(stop))
	for i, at := range stop {
		ids[i] = nodeNamed(c, asked, at).ID
	}
	c.Await("the cluster is clean", cleanOn(c, asked))
	c.Must(c.Admin(without).ChangeRepair(t.Context(), metadata.RepairPause, 0))
	addr := c.Addrs(without).Peer
	none.Store(&addr)
	body := payload(1, 300_000)
	c.Must(c.Client(coordinator).PutObject(t.Context(), bucket, "object", bytes.NewReader(body), int64(len(body))))
	none.Store(nil)
	for i := 1; i <= scheme.Total(); i++ {
		if cleanOn(c, i)() == nil {
			t.Errorf("node %d calls the cluster clean", i)
		}
	}
	s, err := c.Admin(asked).Status(t.Context())
	if err != nil || !hasFinding(s, admin.ReasonDriveIncomplete) || s.Tolerance.Nodes > 1 {
		t.Errorf("findings %+v, tolerance %+v, %v", s.Reasons, s.Tolerance, err)
	}
	if n := len(chunksOf(c, asked, "object")); n != scheme.Total()-1 {
		t.Fatalf("the part has %d chunks", n)
	}

	v, err := c.Admin(asked).JudgeStop(t.Context(), ids)
	if err != nil || v.Margin != -1 || len(v.Problems) != 1 || !strings.Contains(v.Problems[0], "are not healed yet") {
		t.Errorf("two nodes: %+v, %v", v, err)
	}
	v, err = c.Admin(asked).JudgeStop(t.Context(), ids[:1])
	if err != nil || v.Margin != 0 || len(v.Problems) > 0 {
		t.Errorf("one node: %+v, %v", v, err)
	}
	d := admin.StoreDecision{Store: nodeNamed(c, asked, stop[0]).Stores[0].ID, Duty: "dead", DryRun: true}
	plan, err := c.Admin(asked).DecideStore(t.Context(), d)
	if err != nil || plan.Margin != v.Margin || plan.Problem == "" {
		t.Errorf("one store: %+v, %v", plan, err)
	}

	c.Must(c.Admin(asked).ChangeRepair(t.Context(), metadata.RepairResume, 0))
	c.Await("the chunk is healed", cleanOn(c, asked))
	c.Await("two nodes may stop", func() error {
		v, err := c.Admin(asked).JudgeStop(t.Context(), ids)
		if err == nil && (v.Margin != 0 || len(v.Problems) > 0) {
			err = fmt.Errorf("%+v", v)
		}
		return err
	})
	for _, i := range stop {
		c.Must(c.Kill(i))
	}
	awaitExact(t, c, rnd, asked, "object", body)
}
