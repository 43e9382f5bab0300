package gossip

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/fanout"
)

// This file keeps a node connected to the gossip of its cluster. To "join" an address means to contact the node
// there and exchange member lists with it. The addresses come from two sources: the seeds, which are configured
// host names and ports, and the stored addresses, at which earlier runs of this node saw the other members.

// knownPerRound is the maximum number of stored addresses that one round of keepJoined tries. There is a stored
// address for every node, so the full list can be long.
const knownPerRound = 8

// Config.known returns the stored addresses of the other members, which come from cfg.Known. If there are any, it
// adds cfg.LastAddr, the address that this node had in its previous run. Another member may have that address now,
// because containers that start in a different order get each other's addresses.
func (cfg Config) known() []string {
	if cfg.Known == nil {
		return nil
	}
	addrs := slices.Clone(cfg.Known())
	if len(addrs) > 0 && cfg.LastAddr != "" {
		addrs = append(addrs, cfg.LastAddr)
	}
	return addrs
}

// knownAddrs is like Config.known, but also adds the address that last worked in this run, because running nodes can
// get each other's addresses too.
func (c *Cluster) knownAddrs() []string {
	addrs := c.known()
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(addrs) > 0 && c.lastConfirmed != "" && !slices.Contains(addrs, c.lastConfirmed) {
		addrs = append(addrs, c.lastConfirmed)
	}
	return addrs
}

// missingFunc returns addresses to join, excluding those in the set `skip`. It may return both addresses and an
// error.
type missingFunc func(ctx context.Context, skip map[string]bool) ([]string, error)

// missingSeeds is the missingFunc for the configured seeds, which it resolves with DNS.
func (c *Cluster) missingSeeds(ctx context.Context, skip map[string]bool) (missing []string, _ error) {
	var unknown []error
	for _, seed := range c.seeds {
		addrs, err := resolveSeed(ctx, c.names, seed, skip)
		if err != nil {
			unknown = append(unknown, fmt.Errorf("seed %s: %w", seed, err))
		}
		missing = append(missing, addrs...)
	}
	return missing, errors.Join(unknown...)
}

// MissingSeeds returns gossip addresses for some of the seeds that are not live members.
func (c *Cluster) MissingSeeds(ctx context.Context) ([]string, error) {
	return c.missingSeeds(ctx, c.liveAddrs())
}

// MissingSeedPeers returns peer addresses for some of the seeds that are not live members. It assumes that they use the same
// ports as this node, and leaves out those with another gossip port.
func (c *Cluster) MissingSeedPeers(ctx context.Context) (peers []string) {
	self, _ := c.Member(c.id)
	seeds, _ := c.MissingSeeds(ctx) // keepJoined logs a name that does not resolve
	for _, seed := range seeds {
		if addr, err := netip.ParseAddrPort(seed); err == nil && int(addr.Port()) == c.port {
			peers = append(peers, hostport(addr.Addr().String(), self.PeerPort))
		}
	}
	return peers
}

func (c *Cluster) liveAddrs() map[string]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	live := make(map[string]bool, len(c.addrs))
	for _, addr := range c.addrs {
		live[addr] = true
	}
	return live
}

// missingKnown is the missingFunc for the stored addresses of members. It returns a random sample of them.
func (c *Cluster) missingKnown(_ context.Context, skip map[string]bool) ([]string, error) {
	missing := slices.DeleteFunc(c.knownAddrs(), func(addr string) bool { return skip[addr] })
	rand.Shuffle(len(missing), func(i, j int) { missing[i], missing[j] = missing[j], missing[i] })
	return missing[:min(len(missing), knownPerRound)], nil
}

// keepJoined repeatedly joins the addresses that `missing` returns, until ctx ends. Each repetition is a round. It
// begins with a fixed number of rounds (eagerRounds) that join even the addresses of live members, with c.rejoin
// as the time between rounds. After that, it skips the addresses of live members, and the time between rounds is
// `interval`.
func (c *Cluster) keepJoined(ctx context.Context, missing missingFunc, interval time.Duration) {
	tick := time.NewTicker(c.rejoin)
	defer tick.Stop()
	for round := 0; ; round++ {
		if round == eagerRounds {
			tick.Reset(interval)
		}
		err := c.join(ctx, missing, round < eagerRounds)
		if round >= eagerRounds && err != nil && len(c.Members()) == 1 {
			c.log.Warn("cannot join any seed; check that the seeds are reachable and that cluster_secret is the same on all nodes", "seeds", c.seeds, "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// join joins the addresses that `missing` returns. Unless `all` is true, it skips the addresses of live members.
// It returns nil if at least one join succeeds. Otherwise it returns the errors of the failed joins and DNS
// lookups, if there are any.
func (c *Cluster) join(ctx context.Context, missing missingFunc, all bool) error {
	list := c.list.Load()
	if list == nil || c.ended.Load() {
		return nil
	}
	var skip map[string]bool
	if !all {
		skip = c.liveAddrs()
	}
	addrs, unknown := missing(ctx, skip)
	if c.list.Load() != list {
		return nil // the address has changed during the DNS lookups
	}
	errs := fanout.Map(addrs, func(addr string) error { // join concurrently, because joining a machine that is powered off takes seconds to fail
		_, err := list.Join([]string{addr})
		return err
	})
	if slices.Contains(errs, nil) {
		return nil
	}
	return errors.Join(append(errs, unknown)...)
}
