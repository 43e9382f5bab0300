package link

import (
	"bytes"
	"net"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A server reads from a Raft connection only if the hello names its cluster, node and generation.
func TestMisaddressedConnectionsAreRejected(t *testing.T) {
	us := codec.Owner{Cluster: layout.ClusterID{1}, Server: codec.Server{Node: layout.NodeID{1}, Generation: 2}}
	good := hello{us.Cluster, codec.Server{Node: layout.NodeID{2}, Generation: 1}, us.Server}
	for name, change := range map[string]func(h *hello){
		"":                   func(*hello) {},
		"another cluster":    func(h *hello) { h.cluster[0]++ },
		"another node":       func(h *hello) { h.to.Node = layout.NodeID{3} },
		"earlier generation": func(h *hello) { h.to.Generation-- },
		"later generation":   func(h *hello) { h.to.Generation++ },
	} {
		h := good
		change(&h)
		near, far := net.Pipe()
		go func() {
			_, _ = far.Write(append(encodeHello(h), "call"...))
			_ = far.Close()
		}()
		var b [4]byte
		cfg := testConfig()
		cfg.Self = us
		_, err := (&accepted{Conn: near, cfg: cfg}).Read(b[:])
		if (err == nil) != (name == "") {
			t.Errorf("connection for %s: %v", name, err)
		}
		if err == nil && string(b[:]) != "call" {
			t.Errorf("read %q after the hello", b)
		}
		_ = near.Close()
	}
}

func FuzzHello(f *testing.F) {
	f.Add(encodeHello(hello{layout.ClusterID{1}, codec.Server{Node: layout.NodeID{2}, Generation: 1}, codec.Server{Node: layout.NodeID{3}, Generation: 4}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := decodeHello(b)
		if err != nil {
			return
		}
		if again := encodeHello(h); !bytes.Equal(again, b) {
			t.Fatalf("%x encodes to %x", b, again)
		}
	})
}

// The previous release decodes a hello and encodes it to the same bytes.
func TestReleaseReadsAHello(t *testing.T) {
	b := encodeHello(hello{layout.ClusterID{1}, codec.Server{Node: layout.NodeID{2}, Generation: 1}, codec.Server{Node: layout.NodeID{3}, Generation: 4}})
	released.Beside(t, func(_ *testing.T, old *released.Reader) { old.Repeats("hello", b) })
}
