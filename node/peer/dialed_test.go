package peer

import (
	"errors"
	"net"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

func TestDisconnectClosesOnlyTheConnectionsOfAnAddress(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	c, err := NewClient(ClientConfig{
		Self: layout.NewNodeID(), Cluster: layout.NewClusterID, Secret: "secret",
		Resolve: func(layout.NodeID) (string, bool) { return "", false },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	conn, err := c.cfg.Dial(t.Context(), "tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c.Disconnect(net.IPv4(127, 0, 0, 2))
	if _, err := conn.Write([]byte{0}); err != nil {
		t.Errorf("after another address was given up: %v", err)
	}
	c.Disconnect(net.IPv4(127, 0, 0, 1))
	if _, err := conn.Write([]byte{0}); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after its address was given up: %v", err)
	}
}
