package cluster

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/testcluster"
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
		var self int
		_, _ = fmt.Sscanf(cfg.Name, "node%d", &self) // as testcluster names them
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

// A firewall cuts off the leader in one direction or both. The majority serves after 10 s, the
// node that cannot serve says so, and every node serves 5 s after the repair.
func TestTheMajorityServesWhenAFirewallCutsOffTheLeader(t *testing.T) {
	t.Parallel()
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
			c := startNodes(t, 3, smallScheme, firewalled(&rule))
			c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
			c.Await("the newest version", func() error {
				u, err := adminOf(c, 1).Upgrade(t.Context())
				if err == nil && u.Version != metadata.Known {
					err = fmt.Errorf("the cluster has version %d", u.Version)
				}
				return err
			})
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
			time.Sleep(10 * time.Second)
			for _, i := range others(3, cut) {
				c.Must(putAndGet(t.Context(), c, i), "10 s after the fault")
			}
			c.Await("the node that is cut off says so", func() error {
				s, err := adminOf(c, cut).Status(t.Context())
				if err == nil && (s.Health == admin.HealthOK || !slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == tc.says })) {
					err = fmt.Errorf("it says %s: %+v", s.Health, s.Reasons)
				}
				return err
			})

			rule.Store(nil)
			time.Sleep(5 * time.Second)
			for _, i := range others(3) {
				c.Must(putAndGet(t.Context(), c, i), "5 s after the repair")
			}
		})
	}
}
