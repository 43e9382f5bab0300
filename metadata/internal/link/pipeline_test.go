package link

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// testConfig returns a Config with trivial callbacks, for a server that is the leader and has committed nothing.
func testConfig() Config {
	open := make(chan struct{})
	close(open)
	return Config{
		Interval:     100 * time.Millisecond,
		Logger:       hclog.NewNullLogger(),
		Meet:         func(codec.Server) error { return nil },
		Admitted:     open,
		Servers:      func() []raft.Server { return nil },
		Committed:    func() uint64 { return 0 },
		ReplicatesTo: func(uint64, raft.ServerID) bool { return true },
		Stuck:        func() bool { return false },
		Tolerates:    func(raft.ServerID, uint64) bool { return false },
		InTerm:       func(uint64, func()) bool { return false },
		Check:        func([]*raft.Log) error { return nil },
		Heard:        func(raft.ServerID, uint64) {},
		Stored:       func(raft.ServerID, uint64, uint64) {},
	}
}

// pipeNetwork is an in-process network. It maps each node to the channel of its incoming connections.
type pipeNetwork map[layout.NodeID]chan net.Conn

// pipeLayer is the Layer of one node in a pipeNetwork.
type pipeLayer struct {
	pipeNetwork pipeNetwork
	node        layout.NodeID
}

func (e pipeLayer) Accept() (net.Conn, error) {
	if conn, ok := <-e.pipeNetwork[e.node]; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (e pipeLayer) Close() error {
	close(e.pipeNetwork[e.node])
	return nil
}

func (e pipeLayer) Dial(node layout.NodeID, _ time.Duration) (net.Conn, error) {
	near, far := net.Pipe()
	e.pipeNetwork[node] <- far
	return near, nil
}

// The pipeline in hashicorp/raft blocks its sender forever if another append is sent after Raft has stopped
// reading responses. The leader then never sends that follower another entry, although its heartbeats continue.
// Our pipeline must return an error instead.
func TestAFailedPipelineDoesNotBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := pipeNetwork{{1}: make(chan net.Conn), {2}: make(chan net.Conn)}
		open := func(node layout.NodeID) *Transport {
			cfg := testConfig()
			cfg.Self.Server, cfg.Layer = codec.Server{Node: node, Generation: 1}, pipeLayer{network, node}
			cfg.ReplicatesTo = func(uint64, raft.ServerID) bool { return false }
			return New(t.Context(), cfg)
		}
		node := layout.NodeID{2}
		leader, follower := open(layout.NodeID{1}), open(node)
		stop := make(chan struct{})
		go func() { // the follower rejects every append
			for {
				select {
				case rpc := <-follower.Consumer():
					rpc.Respond(&raft.AppendEntriesResponse{Success: false}, nil)
				case <-stop:
					return
				}
			}
		}()
		p, err := leader.AppendEntriesPipeline(codec.Server{Node: node, Generation: 1}.ID(), codec.Server{Node: node, Generation: 1}.Address())
		if err != nil {
			t.Fatal(err)
		}
		send := func() error {
			_, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1}, &raft.AppendEntriesResponse{})
			return err
		}
		if err := send(); err != nil {
			t.Fatal(err)
		}
		if f := <-p.Consumer(); f.Error() != nil || f.Response().Success {
			t.Fatalf("response = %+v, %v", f.Response(), f.Error())
		}
		sent := make(chan error)
		go func() {
			for range 3 { // the responses are no longer read
				err = send()
			}
			sent <- err
		}()
		synctest.Wait()
		select {
		case err := <-sent:
			if err == nil {
				t.Error("a failed pipeline accepts appends")
			}
		default:
			t.Error("the sender blocks forever")
			_ = p.Close()
			<-sent
		}
		_ = p.Close()
		close(stop)
		_, _ = leader.Close(), follower.Close()
	})
}
