package node

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// nodeStatus is what a node tells its peers of itself when asked.
type nodeStatus struct {
	AppliedIndex uint64           `json:"applied_index"`
	Version      string           `json:"version"`
	FreeBytes    int64            `json:"free_bytes"` // of its first store; older programs have no Stores
	GossipPort   int              `json:"gossip_port"`
	S3Listen     string           `json:"s3_listen,omitempty"`
	Clock        time.Time        `json:"clock"`            // the node's wall clock; older programs do not tell
	Damage       string           `json:"damage,omitempty"` // why it has no whole registry yet
	Fault        string           `json:"fault,omitempty"`  // of the registry's disk
	Room         string           `json:"room,omitempty"`   // for the registry, on its disk
	Mirror       string           `json:"mirror,omitempty"` // of the data directory
	MirrorFault  string           `json:"mirror_fault,omitempty"`
	Alone        bool             `json:"alone,omitempty"`   // no other node has all that is in its registry
	CutOff       bool             `json:"cut_off,omitempty"` // it cannot call the leader
	StallSeconds float64          `json:"stall_seconds,omitempty"`
	OtherHistory string           `json:"other_history,omitempty"` // why the node stands aside
	FreedChunks  int64            `json:"freed_chunks"`
	Fenced       []layout.StoreID `json:"fenced,omitempty"`   // of its stores
	Missing      []layout.StoreID `json:"missing,omitempty"`  // that are not open
	Outdated     string           `json:"outdated,omitempty"` // why the registry needs a newer program
	FreedBytes   int64            `json:"freed_bytes"`
	Stores       []storeStatus    `json:"stores,omitempty"`

	Heal  admin.Heal  `json:"heal"`
	Scrub admin.Scrub `json:"scrub"`

	Lifecycle admin.Lifecycle `json:"lifecycle"`

	Certificate *admin.Certificate `json:"certificate,omitempty"`
	Backup      *admin.Backup      `json:"backup,omitempty"`

	// Of the cluster's version; programs of the first do not tell.
	Knows   metadata.Version `json:"knows"`
	Pledged metadata.Version `json:"pledged"`
	Holds   bool             `json:"holds,omitempty"`

	Seals string `json:"seals,omitempty"` // which key it seals with

	RestoreHold   bool      `json:"restore_hold,omitempty"`
	GCPausedUntil time.Time `json:"gc_paused_until,omitzero"`
	MissingKeys   []string  `json:"missing_keys,omitempty"`

	Provisioning string `json:"provisioning,omitempty"`

	OverdueTasks []string `json:"overdue_tasks,omitempty"`

	UntrustedProxies []netip.Addr `json:"untrusted_proxies,omitempty"`

	SlowPeers []layout.NodeID `json:"slow_peers,omitempty"`

	Queue *admin.Queue `json:"queue,omitempty"`
}

// storeStatus is what a node tells of a store, or of a directory for one.
type storeStatus struct {
	ID        layout.StoreID `json:"id"` // zero: none of the node's is there
	Dir       string         `json:"dir"`
	FreeBytes int64          `json:"free_bytes"`
	Fault     string         `json:"fault,omitempty"` // why it is not open, or takes no writes
	Freed     admin.Amount   `json:"freed"`
	Scrub     admin.Scrub    `json:"scrub"`
	Chunks    int            `json:"chunks,omitempty"`

	MissingSeconds float64 `json:"missing_seconds,omitempty"`

	UncompactedBytes int64 `json:"uncompacted_bytes,omitempty"`

	// Releases before 0.5 report neither, so their drives count as checked.
	Unchecked     bool `json:"unchecked,omitempty"`
	MissingChunks int  `json:"missing_chunks,omitempty"`
}

// statusTimeout bounds the question to one node behind a status page.
const statusTimeout = time.Second

// askStatus fills in what only the node itself knows; a node that does not
// answer leaves the gaps.
func (n *Node) askStatus(ctx context.Context, node *admin.Node) {
	s := n.tryStatus(ctx, node.ID)
	for i := range node.Stores { // gossip can still call the drives of a hung or restarting node up
		node.Stores[i].Unchecked = node.Stores[i].State != admin.StoreDown && (s == nil || len(s.Stores) == 0 && s.FreeBytes == 0)
	}
	if s == nil {
		return
	}
	node.AppliedIndex, node.Version, node.Damage, node.Fault, node.Room = &s.AppliedIndex, s.Version, s.Damage, s.Fault, s.Room
	if ahead := n.clock.ahead(s.Clock); !s.Clock.IsZero() && ahead.Abs() > clockOff {
		node.ClockAheadSeconds = ahead.Seconds()
	}
	for _, id := range s.SlowPeers {
		node.SlowPeers = append(node.SlowPeers, n.ref(id))
	}
	slices.SortFunc(node.SlowPeers, func(a, b admin.NodeRef) int { return cmp.Compare(a.Name, b.Name) })
	node.Outdated, node.Queue = s.Outdated, s.Queue
	node.OverdueTasks = s.OverdueTasks
	node.UntrustedProxies = s.UntrustedProxies
	node.RestoreHold, node.GCPausedUntil, node.MissingKeys = s.RestoreHold, s.GCPausedUntil, s.MissingKeys
	node.Mirror, node.MirrorFault = s.Mirror, s.MirrorFault
	node.OtherHistory = s.OtherHistory
	node.Provisioning = s.Provisioning
	node.Certificate, node.Backup = s.Certificate, s.Backup
	node.Heal, node.Scrub, node.Lifecycle = &s.Heal, &s.Scrub, &s.Lifecycle
	node.StallSeconds, node.Alone, node.CutOff = s.StallSeconds, s.Alone, s.CutOff
	node.Freed = &admin.Amount{Chunks: int(s.FreedChunks), Bytes: s.FreedBytes}
	node.Addresses.Gossip = withPort(node.Addresses.Peer, s.GossipPort)
	node.Addresses.S3 = reachableAt(s.S3Listen, node.Addresses.Peer)
	if len(s.Stores) == 0 && s.FreeBytes == 0 {
		s.FreeBytes = -1 // it starts, or waits for a newer program, and has not looked
	}
	for i := range node.Stores {
		node.Stores[i].FreeBytes, node.Stores[i].Freed, node.Stores[i].Scrub = s.FreeBytes, node.Freed, node.Scrub
	}
	for _, told := range s.Stores {
		i := slices.IndexFunc(node.Stores, func(s admin.Store) bool { return s.ID == told.ID })
		if i < 0 {
			if told.Fault != "" { // else this node has not heard of it yet
				node.Refused = append(node.Refused, admin.RefusedDir{Dir: told.Dir, Fault: told.Fault})
			}
			continue
		}
		x := &node.Stores[i]
		x.Dir, x.FreeBytes, x.Fault, x.Freed, x.Scrub = told.Dir, told.FreeBytes, told.Fault, &told.Freed, &told.Scrub
		x.Chunks, x.MissingSeconds = told.Chunks, told.MissingSeconds
		x.UncompactedBytes = told.UncompactedBytes
		// Gossip may not know yet that the drive is missing.
		x.Unchecked, x.MissingChunks = x.State != admin.StoreDown && (told.Unchecked || told.MissingSeconds > 0), told.MissingChunks
	}
}

// reachableAt returns the address of a listener. If it listens on all interfaces, the host is that of peerAddr.
func reachableAt(listener, peerAddr string) string {
	if at, err := netip.ParseAddrPort(listener); err == nil && at.Addr().IsUnspecified() {
		return withPort(peerAddr, int(at.Port()))
	}
	return listener
}

// statusOf asks a node for what only it knows.
func (n *Node) statusOf(ctx context.Context, id layout.NodeID) (nodeStatus, error) {
	if id == n.id {
		return n.ownStatus(), nil
	}
	return ask[nodeStatus](ctx, n, id, serviceStatus, struct{}{})
}

// tryStatus returns the status of a node, or nil if it does not respond within statusTimeout.
func (n *Node) tryStatus(ctx context.Context, id layout.NodeID) *nodeStatus {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	s, err := n.statusOf(ctx, id)
	if err != nil {
		n.log.Debug("cannot get the status of a node", "peer", id, "err", err)
		return nil
	}
	return &s
}

func (n *Node) uptime() time.Duration { return n.cfg.Now().Sub(n.started) }

func (n *Node) ownStatus() nodeStatus {
	reg, freed := n.registryStatus(), n.freed()
	s := nodeStatus{AppliedIndex: reg.AppliedIndex, Version: version.String(), GossipPort: n.gossip.Port(), Clock: n.cfg.Now(), Damage: n.formation.identity().Damage}
	s.Knows, s.Pledged, s.Holds = metadata.Known, pledges{n}.Own(), n.formation.identity().Held
	s.S3Listen, s.Queue = n.Addrs().S3, new(n.queueStatus())
	s.SlowPeers = n.peers.Links().SlowPeers()
	s.Seals, s.MissingKeys = n.ring.First(), n.missingKeys()
	id := n.formation.identity()
	if s.RestoreHold = id.RestoreHold || n.versionsHeld(); s.Clock.Before(id.GCPausedUntil) {
		s.GCPausedUntil = id.GCPausedUntil
	}
	if why := n.unusable.Load(); why != nil {
		s.Damage = *why
	}
	if why := n.outdated.Load(); why != nil {
		s.Outdated = *why
	}
	s.FreedChunks, s.FreedBytes = int64(freed.Chunks), freed.Bytes
	s.Room, s.StallSeconds, s.Alone, s.CutOff = reg.Room, reg.Slow.Seconds(), reg.Alone, reg.CutOff
	if s.Mirror = reg.Mirror; reg.MirrorFault != nil {
		s.MirrorFault = reg.MirrorFault.Error()
	}
	s.OtherHistory = n.otherHistory()
	s.Provisioning = n.provisionProblems()
	if n.servesClients.Load() {
		s.UntrustedProxies = n.objects.UntrustedProxies()
	}
	s.Certificate, s.Backup = n.certificateStatus(), n.backupStatus()
	s.Heal, s.Scrub, s.Lifecycle = n.healed(), n.scrubbed(), admin.Lifecycle(n.lifecycle.Status())
	for _, x := range n.ownStores() {
		told := storeStatus{ID: x.ID(), Dir: x.dir, FreeBytes: n.room(x), Freed: x.freed.amount(), Scrub: x.scrubbed(), Chunks: x.Usage().Chunks}
		told.UncompactedBytes = x.UncompactedBytes()
		if x.heldBack.Load() {
			told.Fault = errDriveHeldBack.Error()
		}
		if err := x.Fenced(); err != nil {
			s.Fenced, told.Fault = append(s.Fenced, x.ID()), err.Error()
		}
		if err := x.absence(); err != nil {
			told.Fault, told.MissingSeconds = err.Error(), x.absentFor().Seconds()
		}
		check := x.healer.Check() // after absence, which notices that the drive is back
		told.Unchecked, told.MissingChunks = check.Unchecked, check.Missing
		s.Stores = append(s.Stores, told)
	}
	if len(s.Stores) > 0 { // the node is open
		s.FreeBytes, s.Missing = s.Stores[0].FreeBytes, n.missingStores()
		s.OverdueTasks = n.overdueTasks()
		for _, x := range n.lost {
			s.Stores = append(s.Stores, storeStatus{ID: x.ID, Dir: x.Dir, FreeBytes: -1, Fault: x.Err.Error(), MissingSeconds: n.uptime().Seconds()})
		}
	}
	if errors.Is(reg.Failed, metadata.ErrDiskFault) {
		s.Fault = reg.Failed.Error()
	}
	if errors.Is(reg.Failed, metadata.ErrEarlierCopy) {
		s.Damage = reg.Failed.Error()
	}
	return s
}

func (n *Node) handleStatus(context.Context, layout.NodeID, struct{}) (nodeStatus, error) {
	return n.ownStatus(), nil
}

// healed is what the healers of this node did.
func (n *Node) healed() (all admin.Heal) {
	for _, s := range n.ownStores() {
		last, sum := s.healer.Last()
		all.Chunks, all.Recorded, all.Rebuilt, all.Left = all.Chunks+last.Chunks, all.Recorded+last.Recorded, all.Rebuilt+last.Rebuilt, all.Left+last.Left
		all.AllRecorded, all.AllRebuilt = all.AllRecorded+sum.Recorded, all.AllRebuilt+sum.Rebuilt
		all.Narrow, all.AllWidened = all.Narrow+last.Narrow, all.AllWidened+sum.Widened
		all.AllCopied, all.AllSettled, all.AllLetGo = all.AllCopied+sum.Copied, all.AllSettled+sum.Settled, all.AllLetGo+sum.LetGo
		all.RebuildSeconds += s.healer.Spent().Seconds()
	}
	if n.isOpen() {
		all.LostParts = n.lostParts.Count()
		if began := n.walker.Last().Began; !began.IsZero() {
			all.AuditAgeSeconds = time.Since(began).Seconds()
		}
	}
	return all
}

func (s *localStore) scrubbed() admin.Scrub {
	state := s.scrub.State()
	return admin.Scrub{
		Began: state.Began, Read: state.Read, Total: state.Total, Hurried: state.Hurried,
		Verified: state.Verified, Damaged: state.Damaged,
	}
}

// scrubbed is how far this node's scrubs have come: as far as the last of them.
func (n *Node) scrubbed() (all admin.Scrub) {
	for i, s := range n.ownStores() {
		one := s.scrubbed()
		if i == 0 || one.Began.Before(all.Began) {
			all.Began = one.Began
		}
		if i == 0 || one.Verified.Before(all.Verified) {
			all.Verified = one.Verified
		}
		all.Read, all.Total, all.Damaged = all.Read+one.Read, all.Total+one.Total, all.Damaged+one.Damaged
		all.Hurried = all.Hurried || one.Hurried
	}
	return all
}
