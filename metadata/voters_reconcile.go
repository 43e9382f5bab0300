package metadata

import (
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file carries out the steps towards the target set of voters, which package safety chooses.

// serverState is the leader's view of one server in the Raft configuration. Raft.serverStates collects it by
// sending each server a term request, which returns the server's term and status (see termrequests.go).
type serverState struct {
	safety.Member
	server    raft.Server
	freeSpace spaceLevel    // the free space for the server's copy of the registry
	latency   time.Duration // the latency of the server's log appends, or 0 if unknown
}

func factsOf(servers []serverState) safety.Members {
	members := make(safety.Members, len(servers))
	for i, s := range servers {
		members[i] = s.Member
	}
	return members
}

// quietIntervals reduces how often an idle leader checks the members. While all members are healthy and nothing is
// written, it checks them only once every quietIntervals times Config.MembersInterval.
const quietIntervals = 5

// reconcileMembers runs until the registry closes. While this node leads, it moves the Raft configuration towards
// the target set of voters. It does so periodically, and whenever the configuration changes or an operator sets
// the desired role of a member.
func (r *Raft) reconcileMembers() {
	next := tick.EndOf(r.cfg.MembersInterval)
	last := uint64(0) // the applied index at the end of the previous interval
	skipped := 0
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.fsm.membersChanged:
		case <-next:
			next = tick.EndOf(r.cfg.MembersInterval)
			applied := r.fsm.applied.load()
			// one new entry does not count as a write, because even an idle leader appends empty entries to
			// advance the registry's clock
			quiet := r.lead.allWell && applied <= last+1
			r.lead.recent.Store(last)
			last = applied
			if skipped++; quiet && skipped < quietIntervals {
				continue
			}
		}
		skipped = 0
		if _, ok := r.leads(); ok {
			r.moveMembers()
		}
	}
}

// moveMembers takes steps until none is left or one fails. reconcileMembers retries a failed step later.
func (r *Raft) moveMembers() {
	for r.moveOneMember() {
	}
}

// moveOneMember takes the next step, if there is one, and reports whether another step may follow. It also uses
// the server states that it collects to make two other decisions: whether enough voters have free disk space for
// the registry to grow, and whether to transfer leadership to a voter with a faster disk or more free space.
func (r *Raft) moveOneMember() bool {
	r.lead.allWell = false
	done, err := r.changeServers(r.ctx)
	if err != nil {
		return false
	}
	defer done()
	servers, err := r.serverStates(r.ctx)
	if err != nil {
		r.log.Warn("cannot check the registry members", "err", err)
		return false
	}
	members := factsOf(servers)
	r.updateFull(members.Quorum())
	step := members.NextStep(r.cfg.Node)
	change, i := step.Kind, step.At
	if change == safety.NoStep {
		r.handOverIfBetter(servers)
		r.lead.allWell = !slices.ContainsFunc(servers, func(s serverState) bool { return !s.CaughtUp || s.CannotLead || s.LowSpace })
		return false
	}
	if err := r.takeStep(change, servers[i]); err != nil {
		r.log.Warn("cannot change registry membership; will retry", "peer", servers[i].ID, "change", change.String(), "err", err)
		return false
	}
	r.log.Info("changed registry membership", "peer", servers[i].ID, "change", change.String())
	return change != safety.StepHandOver
}

// changeServers acquires the lock for changes of the Raft configuration. The caller releases it by calling done.
// The lock ensures that the configuration does not change between the decision on a step and its execution. The
// library could enforce that itself if it were given the log index of the expected configuration, but it provides
// no way to read that index.
func (r *Raft) changeServers(ctx context.Context) (done func(), err error) {
	select {
	case r.lead.changing <- struct{}{}:
		return func() { <-r.lead.changing }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// takeStep makes one change. If this node's disk is full, it refuses every change except a leadership transfer,
// because the others need a log entry.
func (r *Raft) takeStep(change safety.StepKind, s serverState) error {
	if change != safety.StepHandOver && r.space.now() == spaceNone {
		return ErrFull
	}
	if r.cfg.onStep != nil {
		r.cfg.onStep(change, s.ID)
	}
	id, address := s.server.ID, s.server.Address
	switch change {
	case safety.StepPromote:
		return r.await(r.ctx, func() raft.Future { return r.raft.AddVoter(id, address, 0, callTimeout) })
	case safety.StepDemote:
		return r.await(r.ctx, func() raft.Future { return r.raft.DemoteVoter(id, 0, callTimeout) })
	case safety.StepRemove:
		return r.await(r.ctx, func() raft.Future { return r.raft.RemoveServer(id, 0, callTimeout) })
	}
	return r.transfer(r.ctx, s)
}

// serverStates returns the current state of every server in the configuration. It asks all other servers for their
// state concurrently (see termrequests.go).
func (r *Raft) serverStates(ctx context.Context) ([]serverState, error) {
	var roles topology.DesiredRoles
	err := r.view(func(rows pebble.Reader) (err error) {
		roles, err = topology.ReadDesiredRoles(rows)
		return err
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, r.adaptive.now())
	defer cancel()
	top, _ := r.LocalTopology()
	duties, now := topology.NodeDuties(top), r.cfg.Now()
	recent := min(r.lead.recent.Load(), r.fsm.applied.load())
	return fanout.Map(r.servers(), func(server raft.Server) serverState {
		s := serverState{server: server, ID: codec.NodeOf(server.ID), Voter: server.Suffrage == raft.Voter}
		s.Role, s.Duty = roles.Of[s.ID], duties[s.ID]
		if i := slices.IndexFunc(top.Members, func(m Member) bool { return m.ID == s.ID }); i >= 0 {
			s.Name, s.InMaintenance = top.Members[i].Name, top.Members[i].InMaintenance(now)
		}
		if s.ID == r.cfg.Node {
			s.Online, s.CaughtUp, s.Applied, s.freeSpace, s.latency = true, true, r.fsm.applied.load(), r.space.now(), r.slowness()
		} else {
			a, err := r.termRounds(codec.ServerOf(server.ID)).join(ctx)
			s.Online, s.Applied, s.freeSpace, s.latency = err == nil, a.index, a.freeSpace, a.latency
			s.LongOffline = !s.Online && r.silentFor(codec.ServerOf(server.ID)) >= r.cfg.OutGrace()
			s.CaughtUp = s.Online && a.index >= recent
			s.CannotLead = r.transferBlocked(server.ID, a.index)
		}
		if s.Online && (s.freeSpace == spaceNone || s.ID != r.cfg.Node && s.latency >= StalledAfter) {
			s.Fault = safety.CannotWrite
		}
		s.LowSpace = s.Online && s.freeSpace != spaceEnough
		return s
	}), nil
}

// silentFor returns for how long a server has not responded to this leader.
func (r *Raft) silentFor(server codec.Server) time.Duration {
	r.lead.mu.Lock()
	led := r.cfg.elapsed() - r.lead.since
	r.lead.mu.Unlock()
	if at, _ := r.contacts.last(server); !at.IsZero() {
		return min(led, time.Since(at))
	}
	return led
}
