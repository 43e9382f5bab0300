package link

import (
	"sync"

	"github.com/hashicorp/raft"
)

// AppendEntriesPipeline implements raft.Transport. It wraps the pipeline of hashicorp/raft to avoid the following
// deadlock in that library. Once a follower rejects an append or the connection breaks, Raft stops reading the
// pipeline's responses. Raft's replication goroutine may send another append before it notices the failure. That
// send blocks forever, because the pipeline is full of responses that are no longer read. The leader then keeps
// sending heartbeats but never sends that follower another entry, and shutdown hangs on the blocked goroutine.
func (t *Transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.networkTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	own := &pipeline{AppendPipeline: p, transport: t, to: id, responses: make(chan raft.AppendFuture), done: make(chan struct{})}
	own.close = sync.OnceValue(func() error {
		close(own.done)
		return p.Close()
	})
	go own.forward() // runs until Close, which Raft always calls
	return own, nil
}

// pipeline wraps Raft's pipeline and closes it after the first unsuccessful response, so that further sends fail
// instead of blocking.
type pipeline struct {
	raft.AppendPipeline
	transport *Transport
	to        raft.ServerID
	responses chan raft.AppendFuture
	done      chan struct{}
	close     func() error
}

func (p *pipeline) forward() {
	for {
		select {
		case f := <-p.AppendPipeline.Consumer():
			p.transport.noteAck(p.to, f.Request(), f.Response())
			select {
			case p.responses <- f:
			case <-p.done:
				return
			}
			if !f.Response().Success { // Success is also false after an error
				_ = p.Close()
				return
			}
		case <-p.done:
			return
		}
	}
}

// AppendEntries implements raft.AppendPipeline. Before it sends the request, it takes the same three steps as
// Transport.AppendEntries:
//
//   - waitWhileStuck blocks while this server's disk is stuck, so that the followers elect a leader that can
//     write.
//   - trim drops entries from a request that is too large to arrive in time over a slow link. Raft sends them
//     later.
//   - delayDemotion blocks a request that would make the follower a non-voter, until that change is committed. The
//     follower's vote may be needed until then.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	t := p.transport
	if err := t.waitWhileStuck(); err != nil {
		return nil, err
	}
	trim(args)
	if err := t.delayDemotion(p.to, args); err != nil {
		return nil, err
	}
	return p.AppendPipeline.AppendEntries(args, resp)
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.responses }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error { return p.close() }
