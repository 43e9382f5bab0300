package object

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// noPeers is the network of a registry with one node.
type noPeers struct{ net.Listener }

var errNoPeers = errors.New("no other node")

func (noPeers) Propose(context.Context, layout.NodeID, []byte) ([]byte, error) {
	return nil, errNoPeers
}
func (noPeers) ReadIndex(context.Context, layout.NodeID, []byte) ([]byte, error) {
	return nil, errNoPeers
}
func (noPeers) Term(context.Context, layout.NodeID, []byte) ([]byte, error) { return nil, errNoPeers }
func (noPeers) Dial(layout.NodeID, time.Duration) (net.Conn, error)         { return nil, errNoPeers }

// Users of the Go API may pass a *metadata.Raft to a Service directly, without the wrapper that package node adds.
func TestPutContentWorksWithAPlainRegistry(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	self := layout.NewNodeID()
	r, err := metadata.Open(metadata.Config{
		Dir: t.TempDir(), Node: self, Generation: 1, Cluster: layout.ClusterID{1}, Peers: noPeers{}, Raft: noPeers{l},
		Timeout: time.Minute, HeartbeatTimeout: 50 * time.Millisecond, LowSpace: 1 << 20,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := errors.Join(r.Bootstrap([]layout.NodeID{self}), r.CreateBucket(t.Context(), metadata.Bucket{Name: "b", Owner: "me"})); err != nil {
		t.Fatal(err)
	}
	b, body := newDriveBench(t), strings.NewReader("payload")
	b.useRegistry(r)
	var adopted metadata.Content
	err = b.PutContent(t.Context(), ContentDraft{Bucket: "b", Key: "k"}, Payload{Body: body, Size: body.Size()}, func(c metadata.Content) error {
		adopted = c
		return nil
	})
	if err != nil || adopted.Part.Size != body.Size() {
		t.Errorf("PutContent = %v, and %d bytes were adopted", err, adopted.Part.Size)
	}
}

func (s *Service) useRegistry(r Registry) { s.cfg.Registry = r }

// refusingRegistry finds that every part has too little redundancy.
type refusingRegistry struct {
	contested
	checked layout.PartNumber
}

func (*refusingRegistry) NextPart(context.Context, metadata.Object) (layout.PartNumber, error) {
	return 7, nil
}

func (r *refusingRegistry) CommitContent(_ context.Context, c metadata.Content, _ func() error) error {
	r.checked = c.Part.Number
	return metadata.ErrUnavailable
}

func TestAnAppendedPartIsNotAdoptedWithoutARedundancyCheck(t *testing.T) {
	refusing := &refusingRegistry{}
	b, body := newDriveBench(t), strings.NewReader("payload")
	b.useRegistry(refusing)
	o := metadata.Object{Bucket: "b", Key: "k", ID: layout.NewUploadID()}
	err := b.AppendContent(t.Context(), o, Payload{Body: body, Size: body.Size()}, func(metadata.Content) error {
		t.Error("the part was adopted")
		return nil
	})
	if !errors.Is(err, metadata.ErrUnavailable) {
		t.Errorf("AppendContent = %v, want %v", err, metadata.ErrUnavailable)
	}
	if refusing.checked != 7 {
		t.Errorf("part %d was checked, want 7", refusing.checked)
	}
}
