package status

import (
	"errors"
	"net/netip"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/drives"
	"github.com/partstore/partstore/node/internal/holds"
)

// Report is what a node tells its peers of itself when asked.
type Report struct {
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
	Stores       []drives.Status  `json:"stores,omitempty"`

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

	Hardware drives.Hardware `json:"hardware,omitzero"`
}

// Own returns the report of a node that has not opened its registry.
func (rp *Reporter) Own() Report {
	id, agent := rp.cfg.Dir.Identity(), rp.cfg.Agent
	s := Report{
		Version: version.String(), Clock: rp.cfg.Now(), GossipPort: rp.cfg.Calls.Gossip.Port(), S3Listen: rp.cfg.Servers.Addrs().S3,
		Knows: metadata.Known, Pledged: agent.MinVersion(), Holds: id.Held, RestoreHold: id.RestoreHold,
		Damage: agent.Damage(), Outdated: agent.Outdated(), OtherHistory: agent.Quarantined(),
		Queue: new(rp.queueStatus()), SlowPeers: rp.cfg.Calls.Peers.Links().SlowPeers(), Seals: rp.cfg.Ring.First(),
		Certificate: rp.cfg.Servers.CertificateStatus(), Hardware: rp.cfg.Drives.Hardware(),
	}
	if s.Clock.Before(id.GCPausedUntil) {
		s.GCPausedUntil = id.GCPausedUntil
	}
	return s
}

// Own returns this node's full report.
func (cl *Cluster) Own() Report {
	reg, freed := cl.open.Registry.Status(), cl.freed()
	s := cl.Reporter.Own()
	s.AppliedIndex, s.Room, s.StallSeconds, s.Alone, s.CutOff = reg.AppliedIndex, reg.Room, reg.Slow.Seconds(), reg.Alone, reg.CutOff
	if s.Mirror = reg.Mirror; reg.MirrorFault != nil {
		s.MirrorFault = reg.MirrorFault.Error()
	}
	if errors.Is(reg.Failed, metadata.ErrDiskFault) {
		s.Fault = reg.Failed.Error()
	}
	if errors.Is(reg.Failed, metadata.ErrEarlierCopy) {
		s.Damage = reg.Failed.Error()
	}
	s.RestoreHold = s.RestoreHold || holds.VersionsHeld(cl.open.Registry)
	s.MissingKeys, s.Provisioning, s.Backup = cl.open.Keys.Missing(), cl.open.Configured.Problems(), cl.Backup()
	s.UntrustedProxies = cl.open.Objects.UntrustedProxies()
	s.FreedChunks, s.FreedBytes = int64(freed.Chunks), freed.Bytes
	s.Heal, s.Scrub, s.Lifecycle = cl.open.Background.HealStatus(), cl.scrubbed(), admin.Lifecycle(cl.open.Lifecycle.Status())
	s.Stores, s.Fenced = cl.open.Drives.Statuses()
	s.Hardware = cl.open.Drives.Hardware()
	if len(s.Stores) > 0 {
		s.FreeBytes, s.Missing = s.Stores[0].FreeBytes, cl.open.Drives.Missing()
		s.OverdueTasks = cl.open.Background.OverdueTasks()
	}
	return s
}

// Spaces returns, for each drive, the name of the pool of free space that it uses.
func (s Report) Spaces() map[layout.StoreID]string {
	Spaces := map[layout.StoreID]string{}
	for _, d := range s.Hardware.Drives {
		Spaces[d.ID] = d.Space
	}
	return Spaces
}

// freed is what was freed on this node's stores since it started.
func (cl *Cluster) freed() (all admin.Amount) {
	for _, s := range cl.open.Drives.List() {
		one := s.Freed.Amount()
		all.Chunks, all.Bytes = all.Chunks+one.Chunks, all.Bytes+one.Bytes
	}
	return all
}

// scrubbed is how far this node's scrubs have come: as far as the last of them.
func (cl *Cluster) scrubbed() (all admin.Scrub) {
	for i, s := range cl.open.Drives.List() {
		one := s.ScrubStatus()
		if i == 0 || one.Began.Before(all.Began) {
			all.Began = one.Began
		}
		if i == 0 || one.Verified.Before(all.Verified) {
			all.Verified = one.Verified
		}
		all.Read, all.Total, all.Damaged = all.Read+one.Read, all.Total+one.Total, all.Damaged+one.Damaged
		all.Hurried, all.PeriodSeconds = all.Hurried || one.Hurried, max(all.PeriodSeconds, one.PeriodSeconds)
	}
	return all
}

// Backup is nil for a node that makes no backups, or has not opened its registry.
func (cl *Cluster) Backup() *admin.Backup {
	if cl.open.Backups == nil {
		return nil
	}
	s := cl.open.Backups.State()
	b := &admin.Backup{Dir: s.Dir, File: s.File, Made: s.Made, Old: s.Old}
	if s.Fault != nil {
		b.Fault = s.Fault.Error()
	}
	return b
}
