package node

import (
	"cmp"
	"context"
	"encoding/hex"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/plan"
)

// Status implements admin.Service.
func (o operator) Status(ctx context.Context) (admin.Status, error) {
	topology, _ := o.registry.LocalTopology()
	return o.status(topology, o.nodesIn(ctx, topology)), nil
}

// status adds what nodes said of themselves to what this one knows. The nodes must come from the
// same topology, or its groups could be healthy while they show a drive that is still needed.
func (o operator) status(topology metadata.Topology, nodes []admin.Node) admin.Status {
	view, reg := plan.AsReported(o.currentView(), nodes), o.registry.Status()
	needed := *view
	needed.Groups = plan.NeededGroups(topology)
	s := admin.Status{
		Cluster: o.formation.cluster(), Scheme: topology.Scheme(), Version: version.String(),
		Node: o.ref(o.id), Term: reg.Term, Voters: []admin.NodeRef{}, Groups: admin.CountGroups(&needed), DataDir: o.cfg.DataDir,
	}
	if own := o.cfg.Scheme; own != (layout.Scheme{}) && s.Scheme != (layout.Scheme{}) && own != s.Scheme {
		s.Setting = &own
	}
	s.Margins, s.Queue = o.margins(view), new(admin.Queue)
	s.Digest, s.Audit, s.Room = o.digest(reg.Digest), registryAudit(reg.Audit), reg.Room
	if !reg.Leader.IsZero() {
		leader := o.ref(reg.Leader)
		s.Leader = &leader
	}
	var voters []layout.NodeID
	for _, server := range reg.Servers {
		if server.Voter {
			s.Voters, voters = append(s.Voters, o.ref(server.Node)), append(voters, server.Node)
		} else if server.Backs || server.Node == o.id && o.backsRegistry(topology) {
			s.Copies = append(s.Copies, o.ref(server.Node))
		}
	}
	survives := o.survives(o.forTolerance(view))
	if len(s.Voters) > 1 || len(s.Copies) == 0 { // else FaultTolerance says how to recover from the copy
		survives = min(survives, max(view.MajoritySurvives(voters), layout.LevelDrive))
	}
	s.Survives = survives.String()
	for _, node := range admin.Present(nodes) {
		s.Nodes.Total++
		switch {
		case node.Alive:
			s.Nodes.Up++
		case node.Retired():
			s.Nodes.Retired++
			if node.Role == admin.RoleVoter {
				s.Absentees = append(s.Absentees, node.Ref())
			}
		default:
			s.Nodes.Down++
			s.Down, s.Offline = append(s.Down, node.Ref()), append(s.Offline, node.Offline())
			if node.Needed() == 0 {
				s.Nodes.Idle++
			}
		}
		s.Stores.Add(node.Stores)
		s.Upkeep.Add(node)
		if node.Queue != nil {
			s.Queue.Add(*node.Queue)
		}
		s.Stores.NoDrives += len(node.Refused)
		for _, store := range node.Stores {
			switch ref := (admin.StoreRef{ID: store.ID, Node: node.Ref(), Dir: store.Dir}); {
			case store.Retired():
			case store.State == admin.StoreFenced:
				s.Fenced = append(s.Fenced, ref)
			case store.State == admin.StoreDown && store.Duty != "dead":
				s.Lost = append(s.Lost, admin.LostStore{StoreRef: ref, Needed: store.Slots+store.Leaving > 0})
			}
		}
		if ahead := node.ClockAheadSeconds; ahead != 0 {
			s.WrongClocks = append(s.WrongClocks, admin.WrongClock{NodeRef: node.Ref(), AheadSeconds: ahead})
		}
		if admin.LittleRoom(node.Room) {
			s.Tight = append(s.Tight, node.Ref())
			if node.Role == admin.RoleVoter || node.Role == admin.RoleLeader {
				s.TightVoters++
			}
		}
		s.Alone = s.Alone || node.Alone
		if node.CutOff {
			s.CutOff = append(s.CutOff, node.Ref())
		}
		if node.Damage != "" {
			s.Damaged = append(s.Damaged, node.Ref())
		}
		if len(s.Voters) == 1 && s.Voters[0].ID == node.ID {
			s.Mirror, s.MirrorFault = node.Mirror, node.MirrorFault
		}
		if node.Fault != "" {
			s.Faulty = append(s.Faulty, node.Ref())
		}
		if node.Heal != nil && node.Heal.Left > 0 {
			s.Unhealed = append(s.Unhealed, node.Ref())
		}
		if node.Outdated != "" {
			s.Outdated = append(s.Outdated, node.Ref())
		}
		if node.StallSeconds > 0 && (node.Role == admin.RoleLeader || node.Role == admin.RoleVoter) {
			s.Slow = append(s.Slow, node.Ref())
		}
		if node.OtherHistory != "" {
			s.Split = append(s.Split, node.Ref())
		}
	}
	if o.formation.identity().Damage != "" && !slices.Contains(s.Damaged, s.Node) {
		s.Damaged = append(s.Damaged, s.Node) // it does not know the nodes yet, not even itself
	}
	s.Alone = s.Alone || s.OthersDown() && s.Mirror == "" // which the leader finds out with the next write
	if reg.CutOff && !slices.Contains(s.CutOff, s.Node) {
		s.CutOff = append(s.CutOff, s.Node)
	}
	s.MeasureOutage(nodes, time.Now(), o.uptime(), o.cfg.OutGrace)
	s.Usable = o.usable(topology, nodes)
	s.Stores.CountSpaceOnce(nodes)
	s.CountToleranceOn(withoutIncomplete(o.forTolerance(view), nodes), nodes)
	o.AddToStatus(&s)
	s.ClocksDiffer = o.clock.undecided()
	s.Recovery = o.recovery(s, nodes)
	return s
}

// forTolerance returns a view in which a moving slot counts as lost, unless the registry remembers
// its first holder. Before version 9, it forgets one that is dead, whose chunks the others may lack.
func (n *Node) forTolerance(view *layout.View) *layout.View {
	if n.registry.Knows(metadata.Version9) {
		return view
	}
	strict := *view
	strict.Groups = slices.Clone(view.Groups)
	for i, g := range view.Groups {
		strict.Groups[i].Slots = slices.Clone(g.Slots)
		for slot := range uint8(len(g.Moves)) {
			if g.Unsettled(slot) {
				strict.Groups[i].Slots[slot] = layout.StoreID{}
			}
		}
	}
	return &strict
}

// withoutIncomplete returns a view in which the drives that lack chunks have failed, as they have for
// the worst part.
func withoutIncomplete(view *layout.View, nodes []admin.Node) *layout.View {
	left := *view
	left.Stores = maps.Clone(view.Stores)
	for _, node := range nodes {
		for _, s := range node.Stores {
			if s.LacksChunks() || s.MissingChunks > 0 && s.Leaving > 0 {
				delete(left.Stores, s.ID)
			}
		}
	}
	return &left
}

// backsRegistry reports whether the only voter waits for this node's copy of the registry. The
// registry says that of other nodes only.
func (n *Node) backsRegistry(t metadata.Topology) bool {
	return t.Scheme() != layout.SingleCopy && slices.ContainsFunc(candidates(t), func(c layout.Candidate) bool { return c.Node == n.id })
}

// Nodes implements admin.Service. Each node is asked for what only it knows.
func (o operator) Nodes(ctx context.Context) ([]admin.Node, error) { return o.nodes(ctx), nil }

func (o operator) nodes(ctx context.Context) []admin.Node {
	topology, _ := o.registry.LocalTopology()
	return o.nodesIn(ctx, topology)
}

func (o operator) nodesIn(ctx context.Context, topology metadata.Topology) []admin.Node {
	reg := o.registry.Status()
	slots, now := plan.CountSlots(topology), o.clusterTime()
	var lastSeen map[layout.NodeID]datadir.Peer
	var asked sync.WaitGroup
	asked.Go(func() { lastSeen = o.lastSeen(ctx) })
	nodes := fanout.Map(topology.Members, func(m metadata.Member) admin.Node {
		member, alive := o.gossip.Member(m.ID)
		node := admin.Node{ID: m.ID, Name: m.Name, Zone: m.Zone, Alive: alive, Role: role(reg, m.ID), Stores: []admin.Store{}}
		if m.InMaintenance(now) {
			node.MaintenanceUntil = m.MaintenanceUntil
		}
		for _, s := range topology.Stores {
			if s.Node == m.ID {
				store := describeStore(topology, s, slots[s.ID], storeState(alive, member, s.ID))
				store.Full = alive && member.StoreState(s.ID) == cluster.StoreFull
				node.Stores = append(node.Stores, store)
			}
		}
		if alive {
			node.Addresses = admin.Addresses{Client: member.ClientAddr(), Peer: member.PeerAddr(), Admin: member.AdminAddr()}
			o.askStatus(ctx, &node)
		}
		o.addHardware(&node)
		return node
	})
	asked.Wait()
	for i := range nodes {
		locate(&nodes[i], lastSeen[nodes[i].ID])
	}
	slices.SortFunc(nodes, func(a, b admin.Node) int { return cmp.Compare(a.Name, b.Name) })
	return nodes
}

// registryAudit is nil before the first.
func registryAudit(a metadata.Audit) *admin.RegistryAudit {
	if a.Index == 0 {
		return nil
	}
	return &admin.RegistryAudit{
		Index: a.Index, Began: a.Began.UTC(), WorkSeconds: a.Work.Seconds(),
		Problems: a.Problems, IndexProblems: a.IndexProblems, StopsGC: a.Unsafe,
	}
}

// digest is nil before the first.
func (n *Node) digest(d metadata.Digest) *admin.Digest {
	if d.Index == 0 {
		return nil
	}
	digest := &admin.Digest{Index: d.Index, Sum: hex.EncodeToString(d.Sum[:]), Equal: d.Equal, Asked: d.Asked, Other: []admin.NodeRef{}}
	for _, other := range d.Other {
		digest.Other = append(digest.Other, n.ref(other))
	}
	return digest
}

func storeState(alive bool, m cluster.Member, id layout.StoreID) admin.StoreState {
	switch state := m.StoreState(id); {
	case !alive || state == 0:
		return admin.StoreDown
	case state == cluster.StoreFenced:
		return admin.StoreFenced
	default:
		return admin.StoreUp
	}
}

func role(s metadata.Status, id layout.NodeID) admin.Role {
	i := slices.IndexFunc(s.Servers, func(server metadata.Server) bool { return server.Node == id })
	switch {
	case i < 0:
		return admin.RoleUnknown
	case s.Leader == id:
		return admin.RoleLeader
	case s.Servers[i].Voter:
		return admin.RoleVoter
	default:
		return admin.RoleNonvoter
	}
}

// describeStore says what the registry knows of a store.
func describeStore(t metadata.Topology, s metadata.Store, slots plan.SlotCount, state admin.StoreState) admin.Store {
	duty := t.Duty(s.ID)
	return admin.Store{
		ID: s.ID, State: state, CapacityBytes: s.CapacityBytes, FreeBytes: -1,
		Duty: duty.State.String(), Reason: duty.Reason, Version: duty.Version,
		Slots: slots.Held, Arriving: slots.Arriving, Leaving: slots.Leaving,
	}
}
