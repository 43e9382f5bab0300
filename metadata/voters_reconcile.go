package metadata

import (
	"context"
	"slices"

	"github.com/partstore/partstore/metadata/internal/catalog/topology"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// memberChange is one step towards the target set of voters. nextStep in voters.go chooses the steps, and this
// file carries them out on the leader.
type memberChange uint8

const (
	changeNone     memberChange = 0
	changePromote  memberChange = 1
	changeDemote   memberChange = 2
	changeRemove   memberChange = 3
	changeHandOver memberChange = 4 // transfer leadership to the server, so that the current leader can be demoted
)

func (m memberChange) String() string {
	return [...]string{"none", "promote", "demote", "remove", "hand over"}[min(m, changeHandOver)]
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
	r.updateFull(servers)
	change, i := nextStep(servers, r.cfg.Node)
	if change == changeNone {
		r.handOverIfBetter(servers)
		r.lead.allWell = !slices.ContainsFunc(servers, func(s serverState) bool { return !s.caughtUp || s.transferBlocked || s.freeSpace != spaceEnough })
		return false
	}
	if err := r.takeStep(change, servers[i]); err != nil {
		r.log.Warn("cannot change registry membership; will retry", "peer", servers[i].node, "change", change.String(), "err", err)
		return false
	}
	r.log.Info("changed registry membership", "peer", servers[i].node, "change", change.String())
	return change != changeHandOver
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
func (r *Raft) takeStep(change memberChange, s serverState) error {
	if change != changeHandOver && r.space.now() == spaceNone {
		return ErrFull
	}
	if r.cfg.onStep != nil {
		r.cfg.onStep(change, s.node)
	}
	id, address := s.server.ID, s.server.Address
	switch change {
	case changePromote:
		return r.await(r.ctx, func() raft.Future { return r.raft.AddVoter(id, address, 0, callTimeout) })
	case changeDemote:
		return r.await(r.ctx, func() raft.Future { return r.raft.DemoteVoter(id, 0, callTimeout) })
	case changeRemove:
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
	leaving := topology.LeavingNodes(top)
	inMaintenance := top.NodesInMaintenance(r.cfg.Now())
	recent := min(r.lead.recent.Load(), r.fsm.applied.load())
	return fanout.Map(r.servers(), func(server raft.Server) serverState {
		s := serverState{server: server, node: codec.NodeOf(server.ID), votes: server.Suffrage == raft.Voter}
		s.role, s.leaving = roles.Of[s.node], leaving[s.node]
		s.drained = s.leaving && slices.ContainsFunc(top.Stores, func(d Drive) bool {
			return d.Node == s.node && top.DriveState(d.ID).State == DriveDraining
		})
		s.inMaintenance = slices.Contains(inMaintenance, s.node)
		if s.node == r.cfg.Node {
			s.responsive, s.caughtUp, s.applied, s.freeSpace, s.latency = true, true, r.fsm.applied.load(), r.space.now(), r.slowness()
			return s
		}
		a, err := r.termRounds(codec.ServerOf(server.ID)).join(ctx)
		s.responsive, s.applied, s.freeSpace, s.latency = err == nil, a.index, a.freeSpace, a.latency
		s.caughtUp = s.responsive && a.index >= recent
		s.transferBlocked = r.transferBlocked(server.ID, a.index)
		return s
	}), nil
}
