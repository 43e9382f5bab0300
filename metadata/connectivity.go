package metadata

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Raft only needs the connections that the leader opens. To serve a client, a follower
// must also open connections to the leader, for proposals and read indexes. A firewall rule
// can block those alone, and Raft would keep a leader that nobody can use.
//
// Two servers are connected if each can call the other. The leader checks its connections
// and hands over to a voter that is connected to more servers. The count grows with every
// such transfer, so leadership does not move back while the fault lasts.

// connectivityIntervals is the number of MembersIntervals between two checks, and for
// which a connection must stay broken before leadership moves.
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
			return // those servers are down, or nobody reaches them
		}
		if tick.Sleep(r.ctx, time.Until(lasted)) != nil {
			return
		}
		if r.handOverToBetterConnected(counts, len(all)-len(r.disconnected(r.ctx, lost, true))) {
			transferred = time.Now()
		}
	})
}

// connectionsOfVoters returns how many of all servers each other voter is connected to.
// It leaves out voters that are connected to none of the servers that this leader has lost.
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

// handOverToBetterConnected offers leadership to the voter with the most connections, if
// it has more than own. It reports whether it made an offer.
func (r *Raft) handOverToBetterConnected(counts map[raft.ServerID]int, own int) bool {
	done, err := r.changeServers(r.ctx)
	if err != nil {
		return false
	}
	defer done()
	seats, err := r.seats(r.ctx)
	if err != nil {
		return false
	}
	seats = slices.DeleteFunc(seats, func(s seat) bool {
		return counts[s.server.ID] <= own || !s.votes || !s.caughtUp || s.hangs || s.room == roomNone
	})
	if len(seats) == 0 {
		return false
	}
	to := slices.MaxFunc(seats, func(a, b seat) int { return counts[a.server.ID] - counts[b.server.ID] })
	err = r.takeStep(changeHandOver, to)
	r.log.Warn("transferring leadership to a voter that more nodes can reach; check the firewall rules for the peer port",
		"peer", to.node, "own_connections", own, "its_connections", counts[to.server.ID], "err", err)
	return true
}

// withoutWorseConnected returns the seats with the other voters that have fewer connections
// than this leader marked as unfit to lead: they would only hand leadership back.
func (r *Raft) withoutWorseConnected(seats []seat) []seat {
	if !r.Knows(Version7) {
		return seats
	}
	all, own := r.allServers(), 0
	counts := make([]int, len(seats))
	var asking sync.WaitGroup
	asking.Go(func() { own = len(all) - len(r.disconnected(r.ctx, all, true)) })
	for i, s := range seats {
		if s.votes && s.caughtUp && s.node != r.cfg.Node {
			asking.Go(func() { counts[i] = r.askConnections(codec.ServerOf(s.server.ID), all) })
		}
	}
	asking.Wait()
	seats = slices.Clone(seats)
	for i := range seats {
		seats[i].hangs = seats[i].hangs || counts[i] < own
	}
	return seats
}

// probeTimeout bounds the check of one connection.
func (r *Raft) probeTimeout() time.Duration { return max(callTimeout/2, r.patience.now()) }

// disconnected returns the servers that this one cannot call. With bothWays it also
// returns those that cannot call this one.
func (r *Raft) disconnected(ctx context.Context, servers []codec.Server, bothWays bool) (lost []codec.Server) {
	ctx, cancel := context.WithTimeout(ctx, r.probeTimeout())
	defer cancel()
	q := request{kind: messageTerm}
	if bothWays {
		q = request{kind: messageReach, servers: []codec.Server{r.self}}
	}
	var mu sync.Mutex
	fanout.Each(servers, func(_ int, s codec.Server) {
		if s == r.self {
			return
		}
		if a, err := r.call(ctx, s, q, r.cfg.Peers.Term); err != nil || bothWays && a.reached == 0 {
			mu.Lock()
			defer mu.Unlock()
			lost = append(lost, s)
		}
	})
	return lost
}

// askConnections asks a voter how many of the servers it is connected to, itself
// included. One that does not answer has none.
func (r *Raft) askConnections(voter codec.Server, servers []codec.Server) int {
	ctx, cancel := context.WithTimeout(r.ctx, r.probeTimeout()+callTimeout/2)
	defer cancel()
	a, err := r.call(ctx, voter, request{kind: messageReach, servers: servers, bothWays: true}, r.cfg.Peers.Term)
	if err != nil {
		return 0
	}
	return a.reached
}

func (r *Raft) answerReach(ctx context.Context, q request) answer {
	return answer{reached: len(q.servers) - len(r.disconnected(ctx, q.servers, q.bothWays))}
}

// allServers are those of the latest configuration, with or without a vote.
func (r *Raft) allServers() (all []codec.Server) {
	for _, s := range r.servers() {
		all = append(all, codec.ServerOf(s.ID))
	}
	return all
}

// cutOffAfter is how long every call to the leader must have failed before Status says so.
const cutOffAfter = 2 * time.Second

// noteCall records the outcome of a call that began at the given time, if it went to the leader.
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

// cutOff reports whether this node hears from a leader that it cannot call.
func (r *Raft) cutOff() bool {
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	return r.lead.known.cutOff
}
