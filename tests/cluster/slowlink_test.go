package cluster

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testlink"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// startLinked starts four nodes whose peer connections cross simulated links.
func startLinked(t *testing.T, scheme layout.Scheme) (*testcluster.Cluster, func(node int) *testlink.Link) {
	var links sync.Map
	at := func(addr string) *testlink.Link {
		l, _ := links.LoadOrStore(addr, new(testlink.Link))
		return l.(*testlink.Link)
	}
	c := startNodes(t, 4, scheme, func(cfg *node.Config) {
		dial, own := cfg.DialPeer, at(cfg.PeerListen)
		cfg.HealInterval = 200 * time.Millisecond
		cfg.DialPeer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return testlink.Wrap(conn, own, at(addr)), nil
		}
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	return c, func(node int) *testlink.Link { return at(c.Addrs(node).Peer) }
}

// With 2+1 a write needs every chunk, and the client does not retry.
func TestUploadHealAndDrainOnFullLinks(t *testing.T) {
	testtier.Slow(t)
	c, link := startLinked(t, layout.Scheme{Data: 2, Parity: 1})
	for _, i := range others(4) {
		link(i).Rate.Store(1 << 20)
	}
	objects := map[string][]byte{}
	var puts errgroup.Group
	put := func(count int) {
		for range count {
			key, body := fmt.Sprint("object-", len(objects)), payload(uint64(len(objects)), 1<<20)
			objects[key] = body
			puts.Go(func() error {
				return c.Client(1).PutObject(t.Context(), bucket, key, bytes.NewReader(body), int64(len(body)))
			})
		}
	}
	put(14)
	c.Must(puts.Wait())

	c.Must(c.Stop(2))
	lost := min(len(empty(c, 2)), len(objects)/4) // the rest is rebuilt during the drain
	c.Must(c.Start(2))
	c.WaitReady()
	put(3)
	c.Eventually("lost chunks are rebuilt", func() bool { return lost > 0 && rebuilt(c, 1) >= lost })
	c.Must(puts.Wait())

	drive := func() admin.Store { return nodeNamed(c, 1, 4).Stores[0] }
	startDrain(c, 1, drive().ID)
	c.Eventually("the drive is drained", func() bool { s := drive(); return s.Slots+s.Leaving == 0 })
	for _, i := range others(4) {
		link(i).Rate.Store(0)
	}
	c.Must(c.Stop(4))
	waitUntilWhole(c, 1, objects)
	rnd := testrand.New(t)
	for key, want := range objects {
		checkExact(t, c, rnd, 2, key, want)
	}
}

func TestNodeListNamesASlowPeer(t *testing.T) {
	testtier.Gate(t)
	c, link := startLinked(t, layout.Scheme{Data: 2, Parity: 2})
	body, slow := payload(1, 2<<20), nodeNamed(c, 2, 3).ID
	link(3).Rate.Store(384 << 10)
	c.Eventually("node 1 reports node 3", func() bool {
		c.Must(c.Client(1).PutObject(t.Context(), bucket, "key", bytes.NewReader(body), int64(len(body))))
		return slices.ContainsFunc(nodeNamed(c, 2, 1).SlowPeers, func(p admin.NodeRef) bool { return p.ID == slow })
	})
	for _, asked := range others(4) {
		c.Eventually("health names the link of node 3", func() bool {
			s, err := c.Status(asked)
			c.Must(err)
			named := slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonLinkSlow && r.Nodes[0].ID == slow })
			if !named {
				c.Must(c.Client(1).PutObject(t.Context(), bucket, "key", bytes.NewReader(body), int64(len(body))))
			}
			return named
		})
	}
}
