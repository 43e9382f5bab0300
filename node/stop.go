package node

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"
)

// drain ends what clients began, and hands over what others rely on.
func (c *core) drain() {
	c.draining.Store(true)
	c.log.Info("shutting down; finishing requests in progress")
	ctx, cancel := context.WithTimeout(context.Background(), c.cfg.DrainTimeout) // Run's context is over
	defer cancel()
	// Requests that are still queued near the end get an error response instead of a closed connection.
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
	logs, done := context.WithTimeout(context.Background(), bucketLogTimeout) // also if the requests used up ctx
	c.bucketLog.Flush(logs)
	done()
	c.gossip.AnnounceStop()
	c.gossip.Leave() // from here on peers look elsewhere
	peers, done := context.WithTimeout(ctx, handOverTimeout)
	defer done()
	if err := c.peerServer.Shutdown(peers); err != nil {
		c.log.Info("shutdown interrupted requests from other nodes", "err", err)
	}
}

// handOverTimeout bounds the wait for another leader, and for the peers' own
// requests, before shutdown.
const handOverTimeout = 2 * time.Second

// bucketLogTimeout limits the time for writing the last bucket logs before shutdown.
const bucketLogTimeout = 5 * time.Second

// The stages of Close, in their order. What brings requests is closed before what they rely on.
const (
	closeRequests = iota // the HTTP servers and gossip
	closePeers           // the peer protocol and all listeners
	closeData            // the registry and the drives
	closeDir             // the lock on the data directory
	closeStages
)

// Close drops everything at once, as a crash would: the network first, then
// registry and stores, then the directory; each in reverse order of opening. It
// may be called twice, and during Run, which then returns.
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

var errClosed = errors.New("node closed")

func (n *Node) onClose(stage int, f func() error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closers[stage] = append(n.closers[stage], f)
}
