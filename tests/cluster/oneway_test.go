package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// dropRule says whether a firewall drops what a node sends on its own connections to an address.
type dropRule func(from int, addr string) bool

// firewalled puts every node behind a rule that may change; nil drops nothing.
func firewalled(rule *atomic.Pointer[dropRule]) func(*node.Config) {
	return func(cfg *node.Config) {
		cfg.ElectionTimeout, cfg.RegistryTimeout = metadata.DefaultHeartbeatTimeout, metadata.DefaultTimeout
		self := testcluster.Number(cfg)
		drops := func(addr string) bool {
			r := rule.Load()
			return r != nil && (*r)(self, addr)
		}
		cfg.GossipReachable = func(addr string) bool { return !drops(addr) }
		dial := cfg.DialPeer
		cfg.DialPeer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return &droppingConn{Conn: conn, drops: func() bool { return drops(addr) }}, nil
		}
	}
}

// droppingConn silently loses what is written to it, from the first drop on.
type droppingConn struct {
	net.Conn
	drops func() bool
	lost  atomic.Bool
}

func (c *droppingConn) Write(b []byte) (int, error) {
	if c.lost.Load() || c.drops() {
		c.lost.Store(true)
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// putAndGet writes an object through a node and reads it back, with one try for each.
func putAndGet(ctx context.Context, c *testcluster.Cluster, through int) error {
	key, body := fmt.Sprint("through-", through, "-", time.Now().UnixNano()), payload(uint64(through), 200<<10)
	if err := c.Client(through).PutObject(ctx, bucket, key, bytes.NewReader(body), int64(len(body))); err != nil {
		return fmt.Errorf("PUT through node %d: %w", through, err)
	}
	if got, err := read(ctx, c.Client(through), key, ""); err != nil || !bytes.Equal(got, body) {
		return fmt.Errorf("GET through node %d: %d of %d bytes: %w", through, len(got), len(body), err)
	}
	return nil
}

// allServe returns a check that writes and reads through each of the nodes.
func allServe(c *testcluster.Cluster, nodes []int) func(context.Context) error {
	return func(ctx context.Context) error {
		return errors.Join(fanout.Map(nodes, func(i int) error { return putAndGet(ctx, c, i) })...)
	}
}

// A firewall cuts off the leader in one direction or both. The majority serves after 10 s, the
// node that cannot serve says so, and every node serves 5 s after the repair.
func TestTheMajorityServesWhenAFirewallCutsOffTheLeader(t *testing.T) {
	testtier.Slow(t)
	// Not parallel: it compares the product with the clock, so no other test may run beside it.
	for name, tc := range map[string]struct {
		inbound, outbound bool
		says              string
	}{
		"inbound":  {inbound: true, says: admin.ReasonNoLeader},
		"outbound": {outbound: true, says: admin.ReasonCutOff},
		"both":     {inbound: true, outbound: true, says: admin.ReasonNoLeader},
	} {
		t.Run(name, func(t *testing.T) {
			var rule atomic.Pointer[dropRule]
			c := startNodes(t, 3, smallScheme, testcluster.DefaultProbe, firewalled(&rule))
			c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
			cut := leader(c)
			at := c.Addrs(cut)

			ctx, stop := context.WithCancel(t.Context())
			var clients sync.WaitGroup
			defer clients.Wait()
			defer stop()
			for _, i := range others(3) {
				clients.Go(func() { // so that every node meets the fault
					for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
						_ = putAndGet(ctx, c, i)
					}
				})
			}

			drops := dropRule(func(from int, addr string) bool {
				return (addr == at.Peer || addr == at.Gossip) && from != cut && tc.inbound || from == cut && tc.outbound
			})
			rule.Store(&drops)
			majority := others(3, cut)
			c.Must(testwait.At(t.Context(), time.Now().Add(10*time.Second), allServe(c, majority)), "10 s after the fault")
			c.Await("the node that is cut off says so", func() error {
				s, err := c.Admin(cut).Status(t.Context())
				if err == nil && (s.Health == admin.HealthOK || !slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == tc.says })) {
					err = fmt.Errorf("it says %s: %+v", s.Health, s.Reasons)
				}
				return err
			})

			rule.Store(nil)
			c.Must(testwait.At(t.Context(), time.Now().Add(5*time.Second), allServe(c, others(3))), "5 s after the repair")
		})
	}
}
