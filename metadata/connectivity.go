package metadata

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file moves leadership away from a node that other nodes cannot call.
//
// Raft only needs the connections that the leader opens. To serve a client, a follower must also open connections
// to the leader, to forward commands and to make linearizable reads. If a firewall rule blocks only those
// connections, Raft keeps a leader that no other node can use.
//
// Two servers are connected if each can call the other. The leader checks its connections, and transfers
// leadership to a voter that is connected to more servers. The new leader always has more connections than the old
// one, so leadership does not move back while the fault lasts.

// connectivityIntervals is the time between two checks, in units of Config.MembersInterval. A connection must also
// stay broken for that long before leadership moves.
const connectivityIntervals = 2

// watchConnectivity runs the checks while this node leads.
func (r *Raft) watchConnectivity() {
	interval := connectivityIntervals * r.cfg.MembersInterval
	var transferred time.Time
	r.whileLeading(interval, func() {
		if !r.Knows(Version7) {
			return
		}
		all := r.allServers()
		lost := r.disconnected(r.ctx, all, true)
		if len(lost) == 0 || time.Since(transferred) < handOverPause {
			return
		}
		lasted := time.Now().Add(interval)
		counts := r.connectionsOfVoters(all, lost)
		if len(counts) == 0 {
			return // no other voter is connected to any server in `lost` either, so those servers are probably down
		}
		r.lead.plansTransfer.Store(true)
		defer r.lead.plansTransfer.Store(false)
		if tick.Sleep(r.ctx, time.Until(lasted)) != nil {
			return
		}
		if r.handOverToBetterConnected(counts, len(all)-len(r.disconnected(r.ctx, lost, true))) {
			transferred = time.Now()
		}
	})
}

// connectionsOfVoters returns, for each other voter, the number of servers that the voter is connected to. The
// parameter `all` lists every server, and `lost` lists the servers that this leader is not connected to. The
// result omits voters that are not connected to any server in `lost`.
func (r *Raft) connectionsOfVoters(all, lost []codec.Server) map[raft.ServerID]int {
	voters, _ := r.otherVoters()
	counts := map[raft.ServerID]int{}
	var mu sync.Mutex
	fanout.Each(voters, func(_ int, voter codec.Server) {
		if r.askConnections(voter, lost) == 0 {
			return
		}
		count := r.askConnections(voter, all)
		mu.Lock()
		defer mu.Unlock()
		counts[voter.ID()] = count
	})
	return counts
}

// handOverToBetterConnected transfers leadership to the voter with the most connections, if that voter has more
// connections than this leader. The parameter `own` is the leader's count. The function reports whether it
// attempted a transfer.
func (r *Raft) handOverToBetterConnected(counts map[raft.ServerID]int, own int) bool {
	done, err := r.changeServers(r.ctx)
	if err != nil {
		return false
	}
	defer done()
	servers, err := r.serverStates(r.ctx)
	if err != nil {
		return false
	}
	servers = slices.DeleteFunc(servers, func(s serverState) bool {
		return counts[s.server.ID] <= own || !s.Voter || !s.CaughtUp || s.CannotLead || s.freeSpace == spaceNone
	})
	if len(servers) == 0 {
		return false
	}
	to := slices.MaxFunc(servers, func(a, b serverState) int { return counts[a.server.ID] - counts[b.server.ID] })
	err = r.takeStep(safety.StepHandOver, to)
	r.log.Warn("transferring leadership to a voter that more nodes can reach; check the firewall rules for the peer port",
		"peer", to.ID, "own_connections", own, "its_connections", counts[to.server.ID], "err", err)
	return true
}

// withoutWorseConnected returns a copy of servers in which voters with fewer connections than this leader are
// excluded from leadership transfers (CannotLead is set). If such a voter became the leader, its own
// watchConnectivity would transfer leadership away again.
func (r *Raft) withoutWorseConnected(servers []serverState) []serverState {
	if !r.Knows(Version7) {
		return servers
	}
	all, own := r.allServers(), 0
	counts := make([]int, len(servers))
	var asking sync.WaitGroup
	asking.Go(func() { own = len(all) - len(r.disconnected(r.ctx, all, true)) })
	for i, s := range servers {
		if s.Voter && s.CaughtUp && s.ID != r.cfg.Node {
			asking.Go(func() { counts[i] = r.askConnections(codec.ServerOf(s.server.ID), all) })
		}
	}
	asking.Wait()
	servers = slices.Clone(servers)
	for i := range servers {
		servers[i].CannotLead = servers[i].CannotLead || counts[i] < own
	}
	return servers
}

// probeTimeout is the timeout for checking one connection.
func (r *Raft) probeTimeout() time.Duration { return max(callTimeout/2, r.adaptive.now()) }

// disconnected returns the servers that this server cannot call. With bothWays, it also returns those that cannot
// call this server.
func (r *Raft) disconnected(ctx context.Context, servers []codec.Server, bothWays bool) (lost []codec.Server) {
	ctx, cancel := context.WithTimeout(ctx, r.probeTimeout())
	defer cancel()
	q := request{kind: messageTerm}
	if bothWays {
		q = request{kind: messageReach, servers: []codec.Server{r.self}}
	}
	others := slices.DeleteFunc(slices.Clone(servers), func(s codec.Server) bool { return s == r.self })
	return selectServers(others, func(s codec.Server) bool {
		a, err := r.call(ctx, s, q, r.cfg.Peers.Term)
		return err != nil || bothWays && a.reached == 0
	})
}

// selectServers calls test for all servers concurrently, and returns those for which it is true.
func selectServers(servers []codec.Server, test func(codec.Server) bool) (selected []codec.Server) {
	for i, ok := range fanout.Map(servers, test) {
		if ok {
			selected = append(selected, servers[i])
		}
	}
	return selected
}

// askConnections asks a voter how many of the given servers it is connected to. If the voter is in the list, it
// counts itself. askConnections returns 0 if the voter does not respond.
func (r *Raft) askConnections(voter codec.Server, servers []codec.Server) int {
	ctx, cancel := context.WithTimeout(r.ctx, r.probeTimeout()+callTimeout/2)
	defer cancel()
	a, err := r.call(ctx, voter, request{kind: messageReach, servers: servers, bothWays: true}, r.cfg.Peers.Term)
	if err != nil {
		return 0
	}
	return a.reached
}

func (r *Raft) answerReach(ctx context.Context, q request) response {
	if q.isLargeProbe() {
		return r.answerLargeProbe(ctx, q)
	}
	return response{reached: len(q.servers) - len(r.disconnected(ctx, q.servers, q.bothWays))}
}

// allServers returns the voters and non-voters of the latest configuration.
func (r *Raft) allServers() (all []codec.Server) {
	for _, s := range r.servers() {
		all = append(all, codec.ServerOf(s.ID))
	}
	return all
}

// cutOffAfter is how long every call to the leader must have failed before this node reports that it is cut off
// from the leader (Status.CutOff).
const cutOffAfter = 2 * time.Second

// noteCall records the outcome of a call that began at the given time, to detect that this node is cut off from
// the leader (see cutOff). It ignores calls to servers other than the leader.
func (r *Raft) noteCall(to codec.Server, began time.Time, err error) {
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	known := &r.lead.known
	switch {
	case known.server != to:
	case err == nil:
		known.failsSince, known.cutOff = time.Time{}, false
	case known.failsSince.IsZero():
		known.failsSince = began
	default:
		known.cutOff = time.Since(known.failsSince) >= cutOffAfter
	}
}

// cutOff reports whether this node receives messages from a leader that it cannot call.
func (r *Raft) cutOff() bool {
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	return r.lead.known.cutOff
}
