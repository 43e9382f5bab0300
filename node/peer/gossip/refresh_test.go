package gossip

import (
	"net"
	"strconv"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testwait"
)

func TestRefreshFindsANodeThatSeemsOffline(t *testing.T) {
	a := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0")
	b := join(t, "secret", layout.NewNodeID(), "127.0.0.1:0", a)
	testwait.Until(t, "a sees b", func() bool { return sees(a, b.id) })
	b.Leave()
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "a misses b", func() bool { return !sees(a, b.id) })
	join(t, "secret", b.id, net.JoinHostPort("127.0.0.1", strconv.Itoa(b.Port()))) // restart b without seeds, so that it does not contact a
	testwait.Until(t, "a finds b", func() bool {
		a.Refresh(t.Context(), []layout.NodeID{a.id, b.id, layout.NewNodeID()})
		return sees(a, b.id)
	})
}
