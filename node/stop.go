package node

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// drain shuts the node down gracefully. It reports the node as not ready, refuses new chunks from other nodes,
// transfers Raft leadership, and waits for the client requests in flight. It then announces by gossip that the node
// is leaving, and waits for the chunks that other nodes are still writing. Run calls Close afterwards. This method
// is unrelated to draining a drive, which moves data.
func (c *core) drain() {
	c.draining.Store(true)
	openChunks := c.peerServer.RefuseWrites()
	c.log.Info("shutting down; finishing requests in progress")
	ctx, cancel := context.WithTimeout(context.Background(), c.cfg.DrainTimeout) // not derived from Run's context, which may be canceled already
	defer cancel()
	// After 80% of the timeout, reject the requests that are still queued, waiting for memory or for their turn to
	// write. Their clients then get an error response, instead of a connection that is closed when the timeout
	// expires.
	defer time.AfterFunc(c.cfg.DrainTimeout*4/5, c.engine.CloseQueues).Stop()
	transfer, done := context.WithTimeout(ctx, handOverTimeout)
	if err := c.registry.TransferLeadership(transfer); err != nil {
		c.log.Info("cannot transfer leadership before shutdown", "err", err)
	}
	done()
	c.notifications.EndStreams()
	if err := c.servers.Drain(ctx); err != nil {
		c.log.Warn("shutdown interrupted client requests that were still running", "err", err)
	}
	logs, done := context.WithTimeout(context.Background(), bucketLogTimeout) // not derived from ctx, which may have expired
	c.bucketLog.Flush(logs)
	done()
	c.gossip.AnnounceStop()
	c.gossip.Leave() // other nodes now stop sending new requests to this node
	if err := c.peerServer.FinishWrites(ctx); err != nil {
		c.log.Info("shutdown interrupted chunks that other nodes were writing; their uploads continue on other drives", "err", err)
	}
	if openChunks > 0 && c.registry.Leads() { // no other node can commit the parts of those chunks
		_ = tick.Sleep(ctx, handOverTimeout)
	}
	peers, done := context.WithTimeout(ctx, handOverTimeout)
	defer done()
	if err := c.peerServer.Shutdown(peers); err != nil {
		c.log.Info("shutdown interrupted requests from other nodes", "err", err)
	}
}

// handOverTimeout limits the short waits in drain: for the leadership transfer, and for the reads and calls of
// other nodes. Another node can serve those.
const handOverTimeout = 2 * time.Second

// bucketLogTimeout limits how long drain may take to write the buffered access log records of buckets that have S3
// bucket logging enabled.
const bucketLogTimeout = 5 * time.Second

// These are the stages of Close, in order. Components that receive requests are closed before the components that
// those requests use.
const (
	closeRequests = iota // the HTTP servers and gossip
	closePeers           // the client and server of the node-to-node protocol, and all listeners
	closeData            // the registry (the metadata store), the drives, and the components that use them
	closeDir             // the lock on the data directory
	closeStages
)

// Close stops the node immediately, without waiting for requests to complete. To clients and other nodes, this
// looks like a crash. Close closes the network first, then the registry and the drives, and finally unlocks the
// data directory. Within a stage, it closes components in the reverse order of opening.
//
// Close may be called more than once. If it is called during Run, Run returns.
func (n *Node) Close() error {
	n.mu.Lock()
	closers, fail := n.closers, n.fail
	n.closers = [closeStages][]func() error{}
	n.mu.Unlock()
	fail(errClosed)
	var errs []error
	for _, stage := range closers {
		for _, closeIt := range slices.Backward(stage) {
			if err := closeIt(); err != nil && !errors.Is(err, net.ErrClosed) {
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

// engineTimeout limits how long Close waits for canceled reads and writes of chunks.
const engineTimeout = 5 * time.Second

// closeEngine waits for the reads and writes of chunks, except for those that are blocked on a hung drive.
func (n *Node) closeEngine() error {
	closed := make(chan error, 1)
	go func() { closed <- n.engine.Close() }()
	select {
	case err := <-closed:
		return err
	case <-time.After(engineTimeout):
		n.log.Warn("a drive is not responding; shutting down without waiting for it")
		return nil
	}
}

var errClosed = errors.New("node closed")

// onClose registers f to be called in the given stage of Close.
func (n *Node) onClose(stage int, f func() error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closers[stage] = append(n.closers[stage], f)
}
