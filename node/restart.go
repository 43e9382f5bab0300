package node

import (
	"context"
	"fmt"
	"sync"

	"github.com/partstore/partstore/internal/host/installed"
	"github.com/partstore/partstore/node/ops/restart"
)

// process is what a node needs to restart the process that runs it.
type process struct {
	program   *installed.Program
	stop      func()
	requested chan struct{} // closed when the node has its turn to restart
}

// AllowRestart lets "partctl cluster restart" restart the node. It is meant for partd, which calls it before Run. When the
// node calls stop, the caller must cancel the context of Run, and execute the program once Run has returned.
func (n *Node) AllowRestart(program *installed.Program, stop func()) {
	n.process = process{program: program, stop: stop, requested: make(chan struct{})}
}

func (c *core) newRestarter() *restart.Restarter {
	return &restart.Restarter{Config: restart.Config{
		Registry: c.registry, Calls: c.calls, Planner: c.planner, Program: c.process.program, DrainTimeout: c.cfg.DrainTimeout,
		Listening: c.listening, PeerSecurity: c.cfg.PeerSecurity,
		Now: c.clock.Now, Ready: c.Ready, Begin: sync.OnceFunc(func() { close(c.process.requested) }),
	}}
}

func (n *Node) listening() []string {
	a := n.Addrs()
	gossip := fmt.Sprintf(":%d", n.gossip.Port()) // a.Gossip has the host of another listener
	return []string{a.Client, a.Peer, gossip, a.Admin, a.S3, a.Console, a.Website}
}

func (n *Node) startRestartWorker(w *workers) {
	if n.process.program == nil {
		return
	}
	w.spawn("restart", func(ctx context.Context) error {
		select {
		case <-ctx.Done():
		case <-n.process.requested:
			n.log.Info("restarting at an operator's request")
			n.draining.Store(true)
			n.servers.DivertClients(ctx)
			n.process.stop()
		}
		return nil
	})
}
