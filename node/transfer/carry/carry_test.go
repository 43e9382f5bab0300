package carry

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer"
	"github.com/partstore/partstore/node/transfer/remote"
)

// testNode is a node with its own way to a store.
type testNode struct {
	Carrier
	store  *remote.Client
	read   atomic.Int64
	onPoll func(Poll) error          // runs before each poll
	onHTTP func(*http.Request) error // runs before each request to the store
}

func (n *testNode) RoundTrip(r *http.Request) (*http.Response, error) {
	if n.onHTTP != nil {
		if err := n.onHTTP(r); err != nil {
			return nil, err
		}
	}
	if r.Method == http.MethodHead {
		return &http.Response{StatusCode: http.StatusForbidden, Body: http.NoBody}, nil
	}
	return &http.Response{StatusCode: http.StatusOK, ContentLength: MinSize, Body: io.NopCloser(io.LimitReader(n, MinSize))}, nil
}

func (n *testNode) Read(p []byte) (int, error) {
	n.read.Add(int64(len(p)))
	return len(p), nil
}

func download(ctx context.Context, store *remote.Client, key string) (size int, err error) {
	resp, err := store.Do(ctx, remote.Request{Method: http.MethodGet, Key: key})
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	for buffer := make([]byte, grantStep); size < MinSize && ctx.Err() == nil; {
		n, _ := resp.Body.Read(buffer)
		size += n
	}
	return size, ctx.Err()
}

// testCluster has the leader at index 0. A call takes 50 ms.
type testCluster struct {
	Pool
	nodes  []*testNode
	log    strings.Builder
	refuse error // of Accept
}

func newTestCluster(t *testing.T, nodes int, bandwidth int64) *testCluster {
	c := new(testCluster)
	var all []Node
	for i := range nodes {
		n := new(testNode)
		n.store = remote.NewLocal(url.URL{}, n, bandwidth)
		n.Handlers = map[string]Handler{"get": Handle(download)}
		n.Stores = func(context.Context, string, string) (*remote.Client, error) { return n.store, nil }
		n.Memory = shares.New(64 << 20)
		go n.Run(t.Context())
		c.nodes = append(c.nodes, n)
		all = append(all, Node{ID: layout.NodeID{byte(i)}})
	}
	c.Others = func() []Node { return all[1:] }
	c.Stores = c.nodes[0].Stores
	c.Logger = slog.New(slog.NewTextHandler(&c.log, nil))
	c.Call = func(ctx context.Context, to layout.NodeID, p Poll) (Report, error) {
		n := c.nodes[to[0]]
		err := tick.Sleep(ctx, 50*time.Millisecond)
		if err == nil && n.onPoll != nil {
			err = n.onPoll(p)
		}
		if err != nil {
			return Report{}, err
		}
		return n.Handle(ctx, to, p)
	}
	return c
}

func (c *testCluster) copy(ctx context.Context) error {
	return Task[int]{
		Kind: "get", Size: MinSize, Request: "key",
		Accept: func(int) error { return c.refuse },
		Local: func() error {
			_, err := download(ctx, c.nodes[0].store, "key")
			return err
		},
	}.Run(ctx, &c.Pool)
}

// readIn returns the bytes that all nodes read in the given time.
func (c *testCluster) readIn(d time.Duration) (sum int64) {
	for _, n := range c.nodes {
		sum -= n.read.Load()
	}
	time.Sleep(d)
	for _, n := range c.nodes {
		sum += n.read.Load()
	}
	return sum
}

func TestOneLimitForAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 6, 1<<20)
		ctx, pause := context.WithCancel(t.Context())
		var copies sync.WaitGroup
		for range 16 {
			copies.Go(func() {
				for ctx.Err() == nil {
					c.copy(ctx)
				}
			})
		}
		for _, limit := range []int64{1 << 20, 100 << 20, 1 << 10, 10 << 20} {
			remote.NewLocal(url.URL{}, nil, limit).Replace(c.nodes[0].store)
			time.Sleep(2 * time.Second)
			if share := float64(c.readIn(20*time.Second)) / 20 / float64(limit); share < 0.95 || share > 1.02 {
				t.Errorf("the nodes use %.2f of a limit of %d", share, limit)
			}
		}
		pause()
		copies.Wait()
		synctest.Wait() // a node ends its task after the leader has hung up
		for i, n := range c.nodes {
			if i > 0 && n.Carried() < c.nodes[0].read.Load()/3 || n.Memory.Free() != n.Memory.Total() {
				t.Errorf("node %d has carried %d bytes, and has %d free after the pause", i, n.Carried(), n.Memory.Free())
			}
		}
	})
}

func TestTheShareOfAnOlderNodeGoesToAllOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, 4, 1<<20)
		c.nodes[1].onPoll = func(Poll) error { return peer.ErrUnknownService }
		var copies sync.WaitGroup
		for range 6 {
			copies.Go(func() { c.copy(t.Context()) })
			time.Sleep(declinedPause + 100*time.Millisecond)
		}
		copies.Wait()
		if own := c.nodes[0].read.Load() / MinSize; own != 2 {
			t.Errorf("the leader has copied %d parts of 6, want 2", own)
		}
	})
}

func TestFaultsOfACarrier(t *testing.T) {
	errRefused := errors.New("refused")
	refused := func(*http.Request) error { return errRefused }
	for name, f := range map[string]struct {
		inject  func(c *testCluster, carrier *testNode)
		want    error
		blamed  bool
		carries bool
	}{
		"refused": {blamed: true, inject: func(_ *testCluster, n *testNode) { n.onHTTP = refused }},
		"packets are dropped": {blamed: true, inject: func(_ *testCluster, n *testNode) {
			n.onHTTP = func(r *http.Request) error { return tick.Sleep(r.Context(), time.Hour) }
		}},
		"cut off after the start": {blamed: true, inject: func(_ *testCluster, n *testNode) {
			n.onPoll = func(p Poll) error {
				if p.Order == nil {
					return peer.ErrUnreachable
				}
				return nil
			}
		}},
		"no memory":                   {inject: func(_ *testCluster, n *testNode) { n.Memory = shares.New(1) }},
		"restarted before the commit": {inject: func(c *testCluster, _ *testNode) { c.refuse = metadata.ErrAttemptFenced }},
		"the store is down": {want: errRefused, inject: func(c *testCluster, n *testNode) {
			n.onHTTP, c.nodes[0].onHTTP = refused, refused
		}},
		"the store is slow": {carries: true, inject: func(_ *testCluster, n *testNode) {
			n.onHTTP = func(r *http.Request) error {
				return tick.Sleep(r.Context(), map[string]time.Duration{"HEAD": 3 * time.Second, "GET": 50 * time.Second}[r.Method])
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTestCluster(t, 2, 1<<30)
				leader, carrier := c.nodes[0], c.nodes[1]
				f.inject(c, carrier)
				began := time.Now()
				for range 4 {
					if err := c.copy(t.Context()); !errors.Is(err, f.want) {
						t.Fatalf("got %v, want %v", err, f.want)
					}
				}
				if took := time.Since(began); !f.carries && took > 10*time.Second {
					t.Errorf("the fault has cost %v", took)
				}
				if own := leader.read.Load() / MinSize; f.want == nil && (own < 4) != f.carries {
					t.Errorf("the leader has copied %d parts of 4", own)
				}
				if (c.log.Len() > 0) != f.blamed || f.blamed && c.Failures() != 1 {
					t.Errorf("%d failures, and the log has %q", c.Failures(), c.log.String())
				}
				time.Sleep(lease + time.Second)
				if carrier.Memory.Free() != carrier.Memory.Total() {
					t.Error("a task has outlived its lease")
				}
				carrier.onHTTP, carrier.onPoll = nil, nil
				if f.blamed && (c.copy(t.Context()) != nil || carrier.Carried() != MinSize) {
					t.Error("the repaired carrier gets no work")
				}
			})
		})
	}
}
