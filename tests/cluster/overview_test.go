package cluster

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// awaitWork waits until the overview shows work of a kind as wanted; none is the zero Work.
func awaitWork(c *testcluster.Cluster, kind, how string, wanted func(admin.Work) bool) {
	c.T.Helper()
	operator := c.Admin(1)
	c.Await(kind+" "+how, func() error {
		o, err := operator.Overview(c.T.Context())
		if err != nil {
			return err
		}
		var work admin.Work
		if i := slices.IndexFunc(o.Work, func(w admin.Work) bool { return w.Kind == kind }); i >= 0 {
			work = o.Work[i]
		}
		if !wanted(work) {
			return fmt.Errorf("work: %+v", o.Work)
		}
		return nil
	})
}

// awaitSameWork waits until two nodes have the same figures for paused work.
func awaitSameWork(c *testcluster.Cluster, a, b int) {
	c.T.Helper()
	work := func(i int) []admin.Work {
		s, err := c.Admin(i).Status(c.T.Context())
		c.Must(err)
		return s.Work
	}
	c.Await("the nodes agree", func() error {
		if first, second := work(a), work(b); len(first) == 0 || !slices.Equal(first, second) {
			return fmt.Errorf("%+v and %+v", first, second)
		}
		return nil
	})
}

func TestOperatorsFollowRequestsAndBackgroundWork(t *testing.T) {
	testtier.Slow(t)
	c := startNodes(t, 4, smallScheme, func(cfg *node.Config) { cfg.HealInterval = 300 * time.Millisecond })
	ctx, operator := t.Context(), c.Admin(1)
	c.Must(c.Client(1).CreateBucket(ctx, bucket))

	// A trace has each request once, whichever node served it and whichever is asked.
	const objects, size = 48, 512 << 10
	var put, traced []string
	trace := func(through int) {
		seen, err := c.Admin(through).Trace(ctx, "test", url.Values{"op": {"put_object"}}, false)
		c.Must(err)
		for _, r := range seen.Requests {
			traced = append(traced, r.Key+" "+r.Node)
		}
	}
	for i := range objects {
		trace(1 + i%3)
		key, through := fmt.Sprintf("%02d", i), 1+i%4
		c.Must(c.Client(through).PutObject(ctx, bucket, key, bytes.NewReader(payload(1, size)), size))
		put = append(put, fmt.Sprintf("%s node%d", key, through))
	}
	c.Eventually("all are traced", func() bool { trace(4); return len(traced) >= objects })
	if slices.Sort(traced); !slices.Equal(traced, put) {
		t.Errorf("traced %q, want %q", traced, put)
	}

	// follow begins some work while healing is paused, and lets it go on slowly, then at full speed.
	follow := func(kind string, begin func() (bytes int64)) {
		c.Must(operator.ChangeRepair(ctx, metadata.RepairPause, 0))
		c.Must(operator.ChangeRepair(ctx, metadata.RepairThrottle, 128<<10))
		all := begin()
		awaitWork(c, kind, "waits", func(w admin.Work) bool { return w.Paused && w.Left >= all/2 && w.SecondsLeft == nil })
		awaitSameWork(c, 1, 4)
		c.Must(operator.ChangeRepair(ctx, metadata.RepairResume, 0))
		awaitWork(c, kind, "has an end", func(w admin.Work) bool { return w.Done > 0 && w.SecondsLeft != nil })
		c.Must(operator.ChangeRepair(ctx, metadata.RepairThrottle, 0))
		awaitWork(c, kind, "is over", func(w admin.Work) bool { return w == admin.Work{} })
	}
	follow("move", func() int64 {
		return startDrain(c, 1, nodeNamed(c, 1, 4).Stores[0].ID).Bytes
	})
	follow("scheme", func() int64 {
		_, err := operator.ChangeScheme(ctx, admin.SchemeChange{To: layout.Scheme{Data: 1, Parity: 2}})
		c.Must(err)
		return objects * size
	})
}

// All nodes are up and all records in order, so only the healers know.
func TestHealthTellsOfChunksThatCannotBeHealed(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) { cfg.HealInterval = 300 * time.Millisecond })
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	uploadWhole(t, c, []int{1}, "doomed", 1, 1<<20)
	changeRepair(c, 1, metadata.RepairPause)
	for i := 2; i <= 3; i++ {
		c.Must(c.Stop(i))
		segments, _ := filepath.Glob(filepath.Join(c.Dir(i), "store", "segments", "*"))
		for _, segment := range segments {
			c.Must(os.Remove(segment))
		}
		c.Must(c.Start(i))
		c.WaitReady()
	}
	changeRepair(c, 1, metadata.RepairResume)
	operator := c.Admin(1)
	c.Await("the finding", func() error {
		s, err := operator.Status(t.Context())
		if err == nil && !slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonChunksMissing && len(r.Nodes) == 2 }) {
			err = fmt.Errorf("findings: %+v", s.Reasons)
		}
		return err
	})
}
