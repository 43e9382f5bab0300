package links_test

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/peer/links"
)

// One step of a chunk takes longer than every timeout, and one stream stands still for longer too.
func TestFullLinkCostsNoChunk(t *testing.T) {
	for _, parity := range []uint8{1, 2} {
		simulate(t, 2, parity, func(n *network) {
			n.own.Rate.Store(1 << 20)
			time.AfterFunc(5*time.Second, func() { n.links[0].PauseOne.Store(int64(7 * time.Second)) })
			var uploads sync.WaitGroup
			for i := range 16 {
				uploads.Go(func() {
					if l, err := n.write(i, int64(1<<20+i<<17)); err != nil || l.Durable != 1<<n.scheme.Total()-1 {
						t.Errorf("%s, part %d: durable chunks %b, %v", n.scheme, i, l.Durable, err)
					}
				})
			}
			uploads.Wait()
			if slow := n.lookup.Links.SlowPeers(); len(slow) > 0 {
				t.Errorf("the node blames %v for its own link", slow)
			}
		})
	}
}

func TestOnlyStreamOutlastsARetransmission(t *testing.T) {
	simulate(t, 2, 2, func(n *network) {
		n.own.Rate.Store(8 << 20)
		time.AfterFunc(600*time.Millisecond, func() { n.links[0].PauseOne.Store(int64(3 * time.Second)) })
		if l, err := n.write(0, 4<<20); err != nil || l.Durable != 0b1111 {
			t.Errorf("durable chunks %b, %v", l.Durable, err)
		}
	})
}

// The times are simulated. They are the timeouts plus what the data needs.
func TestSilentPeerOnAFullLinkIsGivenUp(t *testing.T) {
	for _, tc := range []struct {
		parity uint8
		want   error
		within time.Duration
	}{{2, nil, 1400 * time.Millisecond}, {1, erasure.ErrWriteQuorum, 5600 * time.Millisecond}} {
		simulate(t, 2, tc.parity, func(n *network) {
			n.own.Rate.Store(8 << 20)
			time.AfterFunc(400*time.Millisecond, func() { n.links[0].Silent.Store(true) })
			began := time.Now()
			if l, err := n.write(0, 4<<20); !errors.Is(err, tc.want) || l.IsDurable(0) || time.Since(began) > tc.within {
				t.Errorf("%s: durable chunks %b after %s, %v", n.scheme, l.Durable, time.Since(began), err)
			}
		})
	}
}

func TestWriteGoesOnWithoutAMuchSlowerPeer(t *testing.T) {
	simulate(t, 2, 2, func(n *network) {
		n.own.Rate.Store(16 << 20)
		n.links[1].Rate.Store(256 << 10)
		for i := range 3 {
			if l, err := n.write(i, 8<<20); err != nil || l.Durable != 0b1101 {
				t.Errorf("durable chunks %b, %v", l.Durable, err)
			}
		}
		if slow := n.lookup.Links.SlowPeers(); !slices.Equal(slow, []layout.NodeID{nodeID(1)}) {
			t.Errorf("slow peers: %v", slow)
		}
	})
}

// A block takes longer to arrive than a read may stall.
func TestRebuildOnAFullLink(t *testing.T) {
	simulate(t, 2, 1, func(n *network) {
		l := n.stored(256 << 10)
		n.own.Rate.Store(64 << 10)
		var rebuilds sync.WaitGroup
		for range 8 {
			rebuilds.Go(func() {
				begin := func() (erasure.BlockWriter, error) {
					return chunkstore.NewMemory().Create(n.t.Context(), l.Chunk(2), nil)
				}
				if err := n.engine.Rebuild(n.t.Context(), n.source(l), 2, begin); err != nil {
					t.Error(err)
				}
			})
		}
		rebuilds.Wait()
	})
}

func TestReadPrefersNearChunks(t *testing.T) {
	simulate(t, 2, 2, func(n *network) {
		l := n.stored(1 << 20)
		expect := func(what string, got []int64, want ...int64) {
			if !slices.Equal(got, want) {
				t.Errorf("%s: the peers sent %v blocks, want %v", what, got, want)
			}
		}
		expect("local parity", n.read(l, 0, l.Size), 8, 0, 0)
		expect("unaligned range", n.read(l, 100_000, 300_000), 4, 0, 0)
		expect("range in one block", n.read(l, 70_000, 100), 0, 1, 0)
		n.view.Nodes[nodeID(0)], n.view.Nodes[nodeID(1)] = layout.NodeState{Zone: "far"}, layout.NodeState{Zone: "far"}
		expect("parity in the same zone", n.read(l, 0, l.Size), 0, 0, 8)
		local, _ := n.lookup.Holder(l, 3)
		n.must(local.Delete(n.t.Context(), l.Chunk(3)))
		expect("local chunk missing", n.read(l, 0, l.Size), 8, 0, 8)
	})
	simulate(t, 1, 2, func(n *network) {
		n.read(n.stored(4096), 10, 100)
		if sent := n.own.Sent.Load(); sent > 0 {
			t.Errorf("sent %d bytes to read an object that has a local copy", sent)
		}
	})
}

func TestReadLeavesASlowLinkAndReturns(t *testing.T) {
	for _, rate := range []int64{2 << 20, 128 << 10} {
		simulate(t, 2, 2, func(n *network) {
			l := n.stored(8 << 20) // 64 blocks in each chunk
			n.own.Rate.Store(20 << 20)
			n.links[0].Rate.Store(rate)
			if sent := n.read(l, 0, l.Size); sent[0] > 16 || sent[0]+sent[1]+sent[2] > 66 {
				t.Errorf("the first read got %v blocks from the peers", sent)
			}
			if sent := n.read(l, 0, l.Size); sent[0] > 0 || n.read(l, 0, 100)[0] > 0 {
				t.Errorf("a later read used the slow peer: %v blocks", sent)
			}
			if slow := n.lookup.Links.SlowPeers(); len(slow) > 0 {
				t.Errorf("%v is reported after one slow moment", slow)
			}
			time.Sleep(3 * time.Second)
			n.read(l, 0, l.Size)
			if slow := n.lookup.Links.SlowPeers(); !slices.Equal(slow, []layout.NodeID{nodeID(0)}) {
				t.Errorf("slow peers: %v", slow)
			}
			n.links[0].Rate.Store(0)
			time.Sleep(time.Minute)
			if sent, slow := n.read(l, 0, l.Size), n.lookup.Links.SlowPeers(); sent[0] < 32 || len(slow) > 0 {
				t.Errorf("after the link was repaired: %v blocks, slow peers %v", sent, slow)
			}
		})
	}
}

func TestReadUsesASlowLinkThatItNeeds(t *testing.T) {
	simulate(t, 2, 1, func(n *network) {
		l := n.stored(2 << 20)
		n.links[0].Rate.Store(256 << 10)
		n.links[1].Silent.Store(true)
		if sent := n.read(l, 0, l.Size); sent[0] < 16 {
			t.Errorf("the peers sent %v blocks", sent)
		}
	})
}

// With 2+1, both peers get their chunks at the same rate.
func TestUsageShowsWhichPeerAWriteWaitsFor(t *testing.T) {
	simulate(t, 2, 1, func(n *network) {
		n.links[1].Rate.Store(1 << 20)
		_, err := n.write(0, 16<<20)
		n.must(err)
		waited := map[layout.NodeID]time.Duration{}
		for _, u := range links.RecentUsage(n.lookup.Links) {
			waited[u.Peer] = u.LinkWait
		}
		if waited[nodeID(0)] > time.Second || waited[nodeID(1)] < 6*time.Second {
			t.Errorf("waits for 8 MiB at 1 MiB/s: %v", waited)
		}
		time.Sleep(31 * time.Second)
		if left := links.RecentUsage(n.lookup.Links); len(left) > 0 {
			t.Errorf("still reported: %+v", left)
		}
	})
}
