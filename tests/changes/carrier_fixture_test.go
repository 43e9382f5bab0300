package changes

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testlink"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node"
)

// carriedSize is the size of an object that the leader may hand to another node.
const carriedSize = 4<<20 + 1

func largeBody(text string) string { return strings.Repeat(text, carriedSize/len(text)+1) }

// host is the network of one node.
type host struct {
	testlink.Link
	outer    atomic.Pointer[testlink.Link] // to other stores; if nil, they share Link with the peers
	moved    atomic.Int64                  // bytes to and from other stores
	freezeAt atomic.Int64                  // the value of moved at which the link freezes; 0 for never
}

// storeConn is a host's connection to another store.
type storeConn struct {
	net.Conn
	host *host
}

func (c storeConn) Read(p []byte) (int, error)  { return c.count(c.Conn.Read(p)) }
func (c storeConn) Write(p []byte) (int, error) { return c.count(c.Conn.Write(p)) }

func (c storeConn) count(n int, err error) (int, error) {
	h := c.host
	if at := h.freezeAt.Load(); h.moved.Add(int64(n)) >= at && at > 0 && h.freezeAt.CompareAndSwap(at, 0) {
		h.Frozen.Store(true)
	}
	return n, err
}

// linkedSite is a site whose nodes have simulated links.
type linkedSite struct {
	site
	hosts *sync.Map // by peer address
}

func startLinkedSite(t testing.TB, nodes int, configure ...func(*node.Config)) linkedSite {
	s := linkedSite{hosts: new(sync.Map)}
	s.site = startSite(t, nodes, append(configure, s.connect)...)
	return s
}

func (s linkedSite) hostAt(addr string) *host {
	h, _ := s.hosts.LoadOrStore(addr, new(host))
	return h.(*host)
}

func (s linkedSite) host(i int) *host { return s.hostAt(s.Addrs(i).Peer) }

func (s linkedSite) connect(cfg *node.Config) {
	own := s.hostAt(cfg.PeerListen)
	dial, reachable := cfg.DialPeer, cfg.GossipReachable
	cfg.GossipReachable = func(addr string) bool { return !own.Frozen.Load() && reachable(addr) }
	cfg.DialPeer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return testlink.Wrap(conn, &own.Link, &s.hostAt(addr).Link), nil
	}
	cfg.DialS3 = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return storeConn{testlink.Wrap(conn, cmp.Or(own.outer.Load(), &own.Link), new(testlink.Link)), own}, nil
	}
}

// counter returns the sum of a metric over the running nodes.
func (s site) counter(name string) (sum int64) {
	s.T.Helper()
	for i := 1; i <= s.Nodes; i++ {
		if !s.Running(i) {
			continue
		}
		req, err := http.NewRequestWithContext(s.T.Context(), "GET", "http://"+s.Addrs(i).Admin+"/metrics", nil)
		s.Must(err)
		req.Header.Set("Authorization", "Bearer "+adminToken)
		resp, err := http.DefaultClient.Do(req)
		s.Must(err)
		text, err := io.ReadAll(resp.Body)
		s.Must(errors.Join(err, resp.Body.Close()))
		if found := regexp.MustCompile(`(?m)^` + name + ` (.*)$`).FindSubmatch(text); found != nil {
			value, err := strconv.ParseFloat(string(found[1]), 64)
			s.Must(err)
			sum += int64(value)
		}
	}
	return sum
}

func (s site) carried() int64 { return s.counter("partstore_carried_bytes_total") }

// loseCarrier calls start until one of the nodes that do not lead is in the middle of a transfer, and freezes or kills that
// node. It comes back only after finish has returned. Both functions get another node to work with. Then start is called
// until some node has completed a transfer for the leader.
func (s linkedSite) loseCarrier(r *rand.Rand, kill bool, start, finish func(node int)) {
	s.T.Helper()
	leader := s.leader()
	victim := (leader+r.IntN(s.Nodes-1))%s.Nodes + 1
	s.T.Logf("node %d is lost while it carries; killed: %v", victim, kill)
	h := s.host(victim)
	defer h.Frozen.Store(false)
	h.freezeAt.Store(h.moved.Load() + carriedSize/4 + r.Int64N(carriedSize/2))
	s.Eventually("the node carries", func() bool {
		start(leader)
		return testwait.Poll(time.Second, testwait.True(h.Frozen.Load)) == nil
	})
	if kill {
		s.Must(s.Kill(victim))
		h.Frozen.Store(false)
	}
	finish(leader)
	h.Frozen.Store(false)
	if kill {
		s.Must(s.Start(victim))
	}
	s.WaitReady()
	s.Eventually("a transfer for the leader is complete", func() bool {
		if s.carried() >= carriedSize {
			return true
		}
		start(leader)
		return false
	})
}
