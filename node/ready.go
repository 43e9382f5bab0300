package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/partstore/partstore/internal/vfs"
)

// Ready returns nil if the node can serve clients, and otherwise an error that says why not. A node is ready if
// all of the following hold:
//
//   - It is not shutting down or being removed from the cluster.
//   - Its binary is new enough for the cluster's data formats.
//   - It is not quarantined. A node is quarantined if its metadata has diverged from that of the other nodes.
//   - It has registered itself in the registry (the metadata store) since it started, and can read the registry.
//   - It knows the placement groups, which say on which drives new data is stored.
//   - It has created the buckets, webhooks, users and other resources that its settings declare.
//   - If it runs on a MinIO volume, it has indexed the buckets.
//   - Its clock is close to those of the other nodes.
//   - At least one of its drives is writable, or refuses writes only because it is full.
func (n *Node) Ready(ctx context.Context) error {
	c := n.core.Load()
	switch outOfService := n.agent.OutOfService(); {
	case n.draining.Load():
		return errors.New("node is shutting down")
	case c != nil && c.operator.Leaving():
		return errors.New("node is leaving the registry")
	case outOfService != nil:
		return outOfService
	case c == nil:
		return n.agent.WhyStarting()
	}
	if err := c.ready(ctx); err != nil {
		return err
	}
	return n.servers.EndDelay() // whoever learns that the node is ready must find its ports open
}

// ready performs the checks of Ready that need an open registry.
func (c *core) ready(ctx context.Context) error {
	switch {
	case c.member.Removed():
		return errors.New("node was removed from the cluster")
	case !c.attempts.Begun() && c.registry.Status().Room == "none":
		return errors.New(c.agent.VolumeIsFull())
	case !c.attempts.Begun():
		return errors.New("node is not registered yet")
	}
	err := c.registryCheck.run(ctx, c.readRegistry, c.registry.Overloaded)
	if damage := c.dir.Identity().Damage; err != nil && damage != "" {
		return fmt.Errorf("the registry was damaged and is resyncing from other nodes: %w (%s)", err, damage)
	}
	if err != nil {
		return err
	}
	if topology, _ := c.registry.LocalTopology(); len(topology.Groups) == 0 {
		return errors.New("there are no placement groups yet")
	}
	if len(c.view.Current().Groups) == 0 {
		return errors.New("placement groups have not reached this node yet")
	}
	if !c.servers.ServesClients() {
		return errors.New("the configured buckets or the provisioning document are not applied yet")
	}
	if c.takeover != nil {
		if err := c.takeover.Ready(); err != nil {
			return err
		}
	}
	if err := c.clock.Check(ctx, c.clocks()); err != nil {
		return err
	}
	return c.driveManager.CheckWritable(ctx)
}

func (c *core) readRegistry(ctx context.Context) error {
	_, err := c.registry.Topology(ctx)
	return err
}

// registryCheck tests whether the registry can be read. Under load, a read can take longer than a load balancer waits.
// It then continues in the background, with the timeout of a client's read, and the node stays ready unless that fails.
type registryCheck struct {
	background vfs.Probe[struct{}]
	failed     atomic.Bool // a read in the background has failed, and no read has succeeded since
}

func (rc *registryCheck) run(ctx context.Context, read func(context.Context) error, overloaded func() bool) error {
	excused := func() bool { return !rc.failed.Load() && overloaded() }
	if overloaded() {
		_, err := rc.background.Start(func() (struct{}, error) {
			err := read(context.WithoutCancel(ctx))
			rc.failed.Store(err != nil)
			return struct{}{}, err
		}).Result()
		if !errors.Is(err, vfs.ErrPending) {
			return err
		}
		if excused() {
			return nil
		}
	}
	err := read(ctx)
	if err == nil {
		rc.failed.Store(false)
	} else if errors.Is(err, context.DeadlineExceeded) && excused() { // the load began during the read
		return nil
	}
	return err
}
