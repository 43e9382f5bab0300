package status

import (
	"context"
	"encoding/hex"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
	"github.com/partstore/partstore/node/ops/health"
)

// Status returns the status of the whole cluster as this node sees it, for the admin API. It asks every online
// node for its Report, the node's description of its own state.
func (cl *Cluster) Status(ctx context.Context) (admin.Status, error) {
	var pending pendingWork
	var counted sync.WaitGroup
	counted.Go(func() { pending = cl.pending(ctx) })
	counted.Go(func() { cl.open.Member.CheckRemoved(ctx) })
	topology, _ := cl.open.Registry.LocalTopology()
	var otherSecret []string
	counted.Go(func() { otherSecret = cl.withOtherSecret(ctx, topology) })
	nodes := cl.nodesIn(ctx, topology)
	counted.Wait()
	s := cl.status(ctx, topology, nodes, pending)
	s.Evidence.OtherSecret = otherSecret
	return s, nil
}

// status builds the cluster's status from the descriptions of the nodes and from this node's own state. A topology
// is the registry's list of nodes, drives and placement groups. The caller must have built the descriptions from
// the same topology that it passes, or the result could contradict itself. For example, it could show all
// placement groups as healthy, and also a lost drive that a group still needs.
func (cl *Cluster) status(ctx context.Context, topology metadata.Topology, nodes []admin.Node, pending pendingWork) admin.Status {
	pendingVoters := cl.pendingVoters(nodes) // first, so that a node that is promoted meanwhile is among the voters
	view, reg := plan.AsReported(cl.open.View.Current(), nodes), cl.open.Registry.Status()
	needed := *view
	needed.Groups = plan.NeededGroups(topology)
	s := admin.Status{
		Cluster: cl.cfg.Dir.Cluster(), Scheme: topology.Scheme(), Version: version.String(),
		Node: cl.open.View.Ref(cl.cfg.Self), Term: reg.Term, Groups: admin.CountGroups(&needed), DataDir: cl.cfg.DataDir,
	}
	if own := cl.open.Scheme; own != (layout.Scheme{}) && s.Scheme != (layout.Scheme{}) && own != s.Scheme {
		s.Setting = &own
	}
	s.PendingVoters = pendingVoters
	repair, _ := cl.open.Registry.RepairPolicy() // an unreadable registry has its own finding
	s.RepairPaused, s.SchemePaused = repair.Paused, topology.Class(layout.StandardClass).Paused
	s.Removed = cl.open.Member.Removed()
	s.Margins, s.Queue = cl.open.Census.Tolerance(view), new(admin.Queue)
	s.NarrowParts, s.PartsUncounted = pending.Narrow, !pending.current
	s.AwaitingData = pending.awaitingData(topology)
	s.LastBackup = cl.lastBackup()
	s.BackupSchedule = cl.backupSchedule()
	s.SettingsDiffer = cl.settingDifferences(nodes)
	cl.confirmUnreadable(ctx, &s, view, nodes)
	s.Digest, s.Audit, s.Room = cl.digest(reg.Digest), registryAudit(reg.Audit), reg.Room
	if !reg.Leader.IsZero() {
		leader := cl.open.View.Ref(reg.Leader)
		s.Leader = &leader
	}
	members := metadata.Voting(reg.Servers, func(int) bool { return false })
	admin.AddReports(members, nodes)
	for i, server := range reg.Servers {
		ref := cl.open.View.Ref(server.Node)
		members[i].Name = ref.Name // the node may not have registered yet
		if !members.Votes(server.Node) && (server.Backs || server.Node == cl.cfg.Self && cl.holdsSecondCopy(topology)) {
			s.Copies = append(s.Copies, ref)
		}
	}
	s.SetVoters(members)
	s.Needed, s.UnsafeMaintenance = cl.neededMembers(nodes, reg.Leader), cl.unsafeMaintenance(ctx, &s, view, nodes)
	survives := cl.open.Census.Survives(cl.forTolerance(view))
	// `survives` is the largest kind of failure domain, such as a drive, node or zone, whose loss the stored
	// chunks tolerate. The cluster also needs a Raft majority, so limit that value to the largest kind of domain
	// whose loss leaves a majority of the voters. The limit is never lower than LevelDrive. Skip the limit if
	// there is a single voter and other nodes have copies of the registry, because an operator can recover the
	// registry from such a copy. The text from health.FaultTolerance tells the operator about this case.
	if !members.Quorum().Single() || len(s.Copies) == 0 {
		survives = min(survives, max(members.Survives(view), layout.LevelDrive))
	}
	s.Survives = survives.String()
	for _, node := range admin.Present(nodes) {
		countNode(&s, node)
		s.Stores.Add(node.Stores)
		s.Upkeep.Add(pending.withSkipped(node))
		if node.Queue != nil {
			s.Queue.Add(*node.Queue)
		}
		s.Stores.NoDrives += len(node.Refused)
		for _, drive := range node.Stores {
			switch ref := (admin.StoreRef{ID: drive.ID, Node: node.Ref(), Dir: drive.Dir}); {
			case drive.Retired():
			case drive.State == admin.StoreFenced:
				s.Fenced = append(s.Fenced, ref)
			case drive.State == admin.StoreDown && drive.Duty != "dead":
				s.Lost = append(s.Lost, admin.LostStore{StoreRef: ref, Needed: drive.Slots+drive.Leaving > 0, Out: drive.Duty == "out"})
			}
		}
		if ahead := node.ClockAheadSeconds; ahead != 0 {
			s.WrongClocks = append(s.WrongClocks, admin.WrongClock{NodeRef: node.Ref(), AheadSeconds: ahead})
		}
		if admin.LittleRoom(node.Room) {
			s.Tight = append(s.Tight, node.Ref())
			if node.Role.Votes() {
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
		if members.Quorum().Single() && members.Votes(node.ID) {
			s.Mirror, s.MirrorFault, s.MirrorIOError = node.Mirror, node.MirrorFault, node.MirrorIOError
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
		if node.StallSeconds > 0 && node.Role.Votes() {
			s.Slow = append(s.Slow, node.Ref())
		}
		if node.OtherHistory != "" {
			s.Split = append(s.Split, node.Ref())
		}
	}
	if cl.cfg.Dir.Identity().Damage != "" && !slices.Contains(s.Damaged, s.Node) {
		// This node's copy of the registry is still resyncing, and may not list this node yet. In that case the
		// loop above has missed this node.
		s.Damaged = append(s.Damaged, s.Node)
	}
	// The field Alone means that the only voter refuses writes because no other node can store a second copy of
	// them. The voter notices and reports this state only after its next write. To report it sooner, also set
	// Alone if all nodes that should store the second copy are down and the voter has no mirror.
	s.Alone = s.Alone || health.OthersDown(&s) && s.Mirror == ""
	if reg.CutOff && !slices.Contains(s.CutOff, s.Node) {
		s.CutOff = append(s.CutOff, s.Node)
	}
	health.MeasureOutage(&s, nodes, time.Now(), cl.uptime(), cl.open.OutGrace.Get())
	stuck := cl.addForecast(ctx, &s, topology, nodes, pending)
	s.Traffic = cl.traffic(nodes)
	s.UploadLimits = cl.uploadLimits(nodes, s.Traffic)
	s.Freeing = cl.open.Background.Freeing(nodes)
	s.Stores.CountSpaceOnce(nodes)
	if pending.caughtUp {
		cl.addSpaceUsage(&s, topology.Groups)
	}
	health.CountToleranceOn(&s, plan.WithoutIncomplete(cl.forTolerance(view), nodes), nodes)
	pending.limitSurvives(&s)
	cl.open.Manager.AddToStatus(&s)
	s.Evidence = admin.Evidence{
		Nodes: admin.Present(nodes), Installation: cl.cfg.Installation, Stuck: stuck, Received: cl.recentReceivers(topology),
		GCGrace:       units.FormatDuration(cl.open.GCGrace.Get()),
		FormerAddress: cl.cfg.Agent.FormerAddress(),
	}
	s.ClocksDiffer = cl.open.Clock.Undecided()
	s.Recovery = cl.cfg.Agent.Recovery(s, nodes)
	return s
}

// pendingVoters returns the nodes that must still get a vote, because a resync has left the registry with too few voters.
// Those that cannot vote have other findings.
func (cl *Cluster) pendingVoters(nodes []admin.Node) (refs []admin.NodeRef) {
	if !slices.ContainsFunc(cl.open.Registry.Status().Servers, func(s metadata.Server) bool { return s.Generation > 1 }) {
		return nil
	}
	for _, id := range cl.appliedMembers(nodes).PendingVoters() {
		refs = append(refs, cl.open.View.Ref(id))
	}
	return refs
}

// countNode adds a node to the counts and lists of the nodes that are up, down or retired.
func countNode(s *admin.Status, node admin.Node) {
	if node.Retired() && node.Role.Votes() {
		s.Absentees = append(s.Absentees, node.Ref())
	}
	if node.IsFormer() {
		s.Former = append(s.Former, node.Ref())
		return
	}
	s.Nodes.Total++
	switch {
	case node.Alive:
		s.Nodes.Up++
	case node.Retired():
		s.Nodes.Retired++
	default:
		s.Nodes.Down++
		s.Down, s.Offline = append(s.Down, node.Ref()), append(s.Offline, node.Offline())
		if node.Needed() == 0 {
			s.Nodes.Idle++
		}
	}
}

// forTolerance returns the view of the cluster from which fault tolerance is computed.
func (cl *Cluster) forTolerance(view *layout.View) *layout.View {
	if cl.open.Registry.Knows(metadata.Version9) {
		return view
	}
	return safety.WithoutMovingSlots(view)
}

// holdsSecondCopy reports whether the leader, if it is the only voter, relies on this node to store a second copy
// of acknowledged registry writes. For other nodes, the field metadata.Server.Backs gives this answer. That field
// is never set for the local node, so the answer is computed from the topology.
func (cl *Cluster) holdsSecondCopy(t metadata.Topology) bool {
	return t.Scheme() != layout.SingleCopy && slices.ContainsFunc(plan.Candidates(t), func(c layout.Candidate) bool { return c.Node == cl.cfg.Self })
}

// registryAudit converts the result of the registry's last consistency check for the admin API. It returns nil if
// there has been no check yet.
func registryAudit(a metadata.Audit) *admin.RegistryAudit {
	if a.Index == 0 {
		return nil
	}
	return &admin.RegistryAudit{
		Index: a.Index, Began: a.Began.UTC(), WorkSeconds: a.Work.Seconds(),
		Problems: a.Problems, IndexProblems: a.IndexProblems, StopsGC: a.Unsafe,
	}
}

// digest converts the latest registry digest for the admin API. A digest is a hash of the registry's rows, which
// nodes compare to detect diverged copies. It returns nil if there is no digest yet.
func (cl *Cluster) digest(d metadata.Digest) *admin.Digest {
	if d.Index == 0 {
		return nil
	}
	digest := &admin.Digest{Index: d.Index, Sum: hex.EncodeToString(d.Sum[:]), Equal: d.Equal, Asked: d.Asked, Other: []admin.NodeRef{}}
	for _, other := range d.Other {
		digest.Other = append(digest.Other, cl.open.View.Ref(other))
	}
	return digest
}

func (cl *Cluster) uptime() time.Duration { return cl.cfg.Now().Sub(cl.cfg.Started) }

// recentReceivers returns the drives with a slot whose former drive may still have its old copies. They are deleted
// after the grace period, and gossip then needs a moment to report the space.
func (cl *Cluster) recentReceivers(t metadata.Topology) map[layout.DriveID]bool {
	const reportDelay = 30 * time.Second
	kept := layout.RegistryTime((cl.open.GCGrace.Get() + reportDelay).Milliseconds())
	now := cl.open.Registry.RunningTime()
	drives := map[layout.DriveID]bool{}
	for _, g := range t.Groups {
		for slot, move := range g.Moves {
			if move.Settled != 0 && now < move.Settled+kept {
				drives[g.Slots[slot]] = true
			}
		}
	}
	return drives
}
