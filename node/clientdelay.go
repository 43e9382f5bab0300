package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// This file decides when a starting node refuses connections on its client ports, so that proxies use other nodes. See
// "Starting" in node/ops/restart/DESIGN.md.

const (
	// maxStartWait is how long a starting node refuses clients while it finds no quorum, or while it has caught up but is
	// not ready. They then get errors that say why.
	maxStartWait = 10 * time.Second
	// briefCatchUp is how long a node that has admitted clients may catch up before it refuses them again.
	briefCatchUp = 2 * time.Second
	startPoll    = 20 * time.Millisecond
)

// startStage is how far a start has come.
type startStage int

const (
	startWaiting startStage = iota // for a cluster, a quorum or a repair
	startWorking                   // on opening the drives and the registry, or on catching up with a leader
	startHalted                    // until an operator upgrades the node or ends its quarantine
	startDone
)

// hasPeers reports whether the node had other members when it last ran, or is new and expects some.
func (n *Node) hasPeers() bool {
	if len(n.dir.KnownPeers()) > 0 {
		return true
	}
	return n.dir.Identity().Registry == 0 && n.cfg.BootstrapExpect != 1 && !n.cfg.isStandalone()
}

func (n *Node) startStage() startStage {
	c := n.core.Load()
	switch {
	case n.agent.OutOfService() != nil:
		return startHalted
	case c == nil && n.agent.Opening.Load():
		return startWorking
	case c == nil:
		return startWaiting
	case c.attempts.Begun() && c.servers.ServesClients():
		return startDone
	}
	if s := c.registry.Status(); s.Leader.IsZero() || s.Failed != nil || s.Room == "none" {
		return startWaiting
	}
	return startWorking
}

// delayClients is the worker that opens the client ports of a node that has peers.
func (n *Node) delayClients(ctx context.Context) error {
	d := clientDelay{stage: n.startStage, ready: n.Ready, refuse: n.servers.DelayClients, admit: n.servers.AdmitClients, log: n.log}
	if err := d.run(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	return n.servers.EndDelay()
}

// clientDelay follows a start, at whose beginning the ports refuse clients.
type clientDelay struct {
	stage  func() startStage
	ready  func(context.Context) error
	refuse func()
	admit  func() error
	log    *slog.Logger
}

// run returns when clients should be admitted permanently, or when ctx ends.
func (d clientDelay) run(ctx context.Context) error {
	const refusing = "refusing client connections until the node has opened its drives and caught up"
	d.log.Info(refusing)
	admitted, last, since := false, startWaiting, time.Now()
	for {
		stage := d.stage()
		if stage != last {
			last, since = stage, time.Now()
		}
		switch lasted := time.Since(since); {
		case stage == startHalted:
			return nil
		case stage == startDone:
			d.awaitReady(ctx)
			return nil
		case stage == startWaiting && !admitted && lasted >= maxStartWait:
			d.log.Info("accepting client connections, but requests get 503 until the node is ready", "reason", d.ready(ctx))
			if err := d.admit(); err != nil {
				return err
			}
			admitted = true
		case stage == startWorking && admitted && lasted >= briefCatchUp:
			d.log.Info(refusing)
			d.refuse()
			admitted = false
		}
		if tick.Sleep(ctx, startPoll) != nil {
			return nil
		}
	}
}

func (d clientDelay) awaitReady(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxStartWait)
	defer cancel()
	for d.ready(ctx) != nil {
		if tick.Sleep(ctx, startPoll) != nil {
			return
		}
	}
}
