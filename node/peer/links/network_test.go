package links_test

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testlink"
	"github.com/partstore/partstore/internal/test/testpipe"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
	"github.com/partstore/partstore/node/peer"
)

// network is a coordinator and its peers in simulated time. Node i holds chunk i, and the last one coordinates.
type network struct {
	t      *testing.T
	scheme layout.Scheme
	links  []testlink.Link
	own    *testlink.Link
	view   *layout.View
	lookup holders.Lookup
	engine *erasure.Engine
}

func nodeID(i int) layout.NodeID { return layout.NodeID{1, byte(i)} }

func simulate(t *testing.T, data, parity uint8, test func(*network)) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{t: t, scheme: layout.Scheme{Data: data, Parity: parity}, engine: erasure.New(erasure.Config{})}
		self := n.scheme.Total() - 1
		n.links = make([]testlink.Link, self+1)
		n.own = &n.links[self]
		n.view = &layout.View{
			Self: nodeID(self), Groups: make([]layout.Group, 1),
			Nodes: map[layout.NodeID]layout.NodeState{}, Drives: map[layout.DriveID]layout.DriveStatus{},
		}
		defer time.Sleep(time.Minute) // for the packets that are still in flight
		cluster := func() layout.ClusterID { return layout.ClusterID{1} }
		var listeners []testpipe.Listener
		var local chunkstore.Store
		for i := range n.links {
			drive, store := layout.DriveID(nodeID(i)), chunkstore.NewMemory()
			n.view.Nodes[nodeID(i)], n.view.Drives[drive] = layout.NodeState{}, layout.DriveStatus{Node: nodeID(i)}
			n.view.Groups[0].Slots = append(n.view.Groups[0].Slots, drive)
			server, err := peer.NewServer(peer.ServerConfig{
				Self: nodeID(i), Cluster: cluster, Secret: "secret", Drives: func(layout.DriveID) (chunkstore.Store, bool) { return store, true },
			})
			n.must(err)
			listeners, local = append(listeners, make(testpipe.Listener)), store
			go server.Serve(listeners[i])
			defer server.Close()
		}
		client, err := peer.NewClient(peer.ClientConfig{
			Self: nodeID(self), Cluster: cluster, Secret: "secret",
			Resolve: func(id layout.NodeID) (string, bool) { return "node:" + strconv.Itoa(int(id[1])), true },
			Dial: func(_ context.Context, _, addr string) (net.Conn, error) {
				near, far := net.Pipe()
				i := addr[len(addr)-1] - '0'
				listeners[i] <- far
				return testlink.Wrap(near, n.own, &n.links[i]), nil
			},
		})
		n.must(err)
		defer synctest.Wait()
		defer client.Close()
		defer n.engine.Close()
		n.lookup = holders.Lookup{Links: client.Links(), View: func() *layout.View { return n.view }, Drive: func(id layout.DriveID) (chunkstore.Store, error) {
			if layout.NodeID(id) == n.view.Self {
				return local, nil
			}
			return client.Drive(layout.NodeID(id), id), nil
		}}
		test(n)
	})
}

func (n *network) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func content(size int64) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func (n *network) write(number int, size int64) (layout.Layout, error) {
	l := layout.Layout{Attempt: layout.AttemptID{1, byte(number)}, Scheme: n.scheme, Size: size}
	for i := range n.links {
		l.Slots = append(l.Slots, uint8(i))
	}
	body := n.engine.NewEncoder(bytes.NewReader(content(size)))
	defer body.Close()
	chunks, err := body.Write(n.t.Context(), erasure.Sink{Scheme: n.scheme, Create: func(ctx context.Context, i int) (erasure.ShardWriter, error) {
		drive, _ := n.lookup.Holder(l, i)
		return drive.Create(ctx, l.Chunk(i), nil)
	}})
	if err == nil {
		l.Durable, err = chunks.Commit()
	}
	return l, err
}

// stored writes a part, and lets the coordinator forget what it measured.
func (n *network) stored(size int64) layout.Layout {
	l, err := n.write(255, size)
	n.must(err)
	time.Sleep(time.Hour)
	return l
}

func (n *network) source(l layout.Layout) erasure.Source {
	return erasure.Source{
		Scheme: l.Scheme, Size: l.Size, Prefer: n.lookup.Prefer(l),
		Open: func(ctx context.Context, i int, first, count int64) (erasure.ShardReader, error) {
			return holders.Open(ctx, &n.lookup, l, i, first, count)
		},
	}
}

// read checks a range, and returns how many blocks each peer sent for it.
func (n *network) read(l layout.Layout, offset, length int64) (blocks []int64) {
	n.t.Helper()
	for i := range n.links {
		n.links[i].Sent.Store(0)
	}
	r, err := n.engine.Open(n.t.Context(), n.source(l), offset, length)
	n.must(err)
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, content(l.Size)[offset:][:length]) {
		n.t.Fatalf("%d bytes from %d differ: %v", length, offset, err)
	}
	for i := range len(n.links) - 1 {
		blocks = append(blocks, n.links[i].Sent.Load()/layout.BlockSize)
	}
	return blocks
}
