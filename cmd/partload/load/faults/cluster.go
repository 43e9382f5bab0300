package faults

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/tick"
)

// Node holds the URLs of one cluster member. A URL is empty if the node has no such listener.
type Node struct {
	Name                string
	Endpoint, S3, Admin string
}

// Cluster is a set of nodes into which faults can be injected. Nodes are counted from 1.
type Cluster struct {
	Nodes                                    []Node
	AccessKeyID, SecretAccessKey, AdminToken string // empty if the store is not Partstore

	driver   driver
	operator operator // nil if the nodes have no admin API
	close    func() error
}

// driver injects faults into one node. Calls for different nodes may overlap.
type driver interface {
	// can returns an error if the fault cannot be injected. It changes nothing.
	can(ctx context.Context, f Fault, node int) error
	// steps returns the steps that inject a fault and undo it. undo is also called after inject has failed.
	steps(f Fault, node int) (inject, undo step)
}

type step func(context.Context) error

// stepTimeout limits the duration of a step.
const stepTimeout = 3 * time.Minute

// finish runs a step to completion even if ctx ends, because half a step could not be undone.
func (s step) finish(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stepTimeout)
	defer cancel()
	return s(ctx)
}

func (s step) then(next step) step {
	return func(ctx context.Context) error {
		if err := s(ctx); err != nil {
			return err
		}
		return next(ctx)
	}
}

// Close stops the processes that Start started. Other nodes keep running.
func (c *Cluster) Close() error {
	if c.close == nil {
		return nil
	}
	return c.close()
}

// Check returns an error if the plan cannot run on this cluster. It changes nothing.
func (c *Cluster) Check(ctx context.Context, p Plan) error {
	for i, f := range p.Faults {
		if err := errors.Join(f.validate(p.Faults[:i]), c.can(ctx, f)); err != nil {
			return fmt.Errorf("%s at %s: %w", f.Do, f.At, err)
		}
	}
	return nil
}

func (c *Cluster) can(ctx context.Context, f Fault) error {
	if c.operator == nil && (f.Role == Leader || f.Role == Follower) {
		return errNoOperator
	}
	for _, node := range f.Nodes {
		if node < 1 || node > len(c.Nodes) {
			return fmt.Errorf("there is no node %d; the cluster has %d", node, len(c.Nodes))
		}
	}
	for i, n := range c.Nodes {
		if !f.mayHit(i + 1) {
			continue
		}
		if err := c.driver.can(ctx, f, i+1); err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
	}
	return nil
}

// Inject injects a fault into the given nodes at once, ignoring the times and nodes in f. The fault lasts until
// the first call of undo. If Inject returns an error, there is nothing to undo.
func (c *Cluster) Inject(ctx context.Context, f Fault, nodes ...int) (undo func() error, err error) {
	f.Nodes, f.Role, f.For = nodes, "", longest
	if err := errors.Join(f.validate(nil), c.can(ctx, f)); err != nil {
		return nil, err
	}
	return c.inject(ctx, f, nodes)
}

func (c *Cluster) inject(ctx context.Context, f Fault, nodes []int) (undo func() error, err error) {
	injects, undos := make([]step, len(nodes)), make([]step, len(nodes))
	for i, node := range nodes {
		injects[i], undos[i] = c.driver.steps(f, node)
		if f.Do == Wipe && c.operator != nil {
			note, giveUp := c.operator.replacing(node)
			injects[i], undos[i] = note.then(injects[i]), undos[i].then(giveUp)
		}
	}
	undo = sync.OnceValue(func() error { return together(ctx, undos) })
	if err := together(ctx, injects); err != nil {
		return nil, errors.Join(err, undo())
	}
	return undo, nil
}

func together(ctx context.Context, steps []step) error {
	errs := fanout.Map(steps, func(s step) error { return s.finish(ctx) })
	return errors.Join(errs...)
}

// pollInterval is the time between polls of the cluster.
const pollInterval = time.Second

// retry repeats a step until it works. If ctx ends first, it returns the last error.
func retry(ctx context.Context, s step) error {
	for {
		if err := s(ctx); err == nil || tick.Sleep(ctx, pollInterval) != nil {
			return err
		}
	}
}
