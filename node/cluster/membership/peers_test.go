package membership

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/peer/gossip"
)

// PeerAddr still returns the address of a node that gossip considers dead, because gossip can be wrong.
func TestANodeThatSeemsDeadIsFoundWhereItWas(t *testing.T) {
	start := func(seeds ...string) (*gossip.Cluster, layout.NodeID) {
		id := layout.NewNodeID()
		c, err := gossip.Open(gossip.Config{
			Self:   gossip.Member{ID: id, Name: "n", Zone: "z", Host: "127.0.0.1", PeerPort: 4711},
			Listen: "127.0.0.1:0", Secret: "secret", Seeds: seeds,
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		var wg sync.WaitGroup
		wg.Go(func() {
			if err := c.Run(ctx); err != nil {
				t.Error(err)
			}
		})
		t.Cleanup(func() {
			cancel()
			wg.Wait()
			if err := c.Close(); err != nil {
				t.Error(err)
			}
		})
		return c, id
	}
	own, _ := start()
	other, id := start(net.JoinHostPort("127.0.0.1", strconv.Itoa(own.Port())))
	await := func(alive bool) {
		t.Helper()
		testwait.Until(t, fmt.Sprint("the other node is alive: ", alive), func() bool { _, seen := own.Member(id); return seen == alive })
		if addr, known := PeerAddr(own, id); addr != "127.0.0.1:4711" || !known {
			t.Errorf("alive: %t, the node is found at %q, %t", alive, addr, known)
		}
	}
	await(true)
	if err := other.Close(); err != nil { // stops without announcing it, like a crash
		t.Fatal(err)
	}
	await(false)
	if _, known := PeerAddr(own, layout.NewNodeID()); known {
		t.Error("an unknown node has an address")
	}
}
