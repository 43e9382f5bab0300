package status

import (
	"errors"
	"fmt"
	"net/netip"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/cluster/clusterconfig"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/storage/drives"
)

// Report is a node's description of its own state. Nodes request it from each other as JSON, and combine the
// Reports into the status of the cluster. In the field names, a store is a drive.
type Report struct {
	AppliedIndex uint64    `json:"applied_index"`
	Version      string    `json:"version"`
	GossipPort   int       `json:"gossip_port"`
	S3Listen     string    `json:"s3_listen,omitempty"`
	Clock        time.Time `json:"clock"`            // the node's wall clock
	Damage       string    `json:"damage,omitempty"` // why the node's copy of the registry is incomplete or unusable
	Fault        string    `json:"fault,omitempty"`  // the error of the disk that stores the registry, if it has failed
	Room         string    `json:"room,omitempty"`   // free space for the registry: "enough", "low" or "none"
	Mirror       string    `json:"mirror,omitempty"` // path of the mirror, a copy of the data directory on another drive
	MirrorFault  string    `json:"mirror_fault,omitempty"`
	// the node is the leader and refuses client writes, because no other node has stored its latest log entries
	Alone        bool             `json:"alone,omitempty"`
	CutOff       bool             `json:"cut_off,omitempty"` // the node receives messages from the leader, but its own calls to the leader fail
	StallSeconds float64          `json:"stall_seconds,omitempty"`
	OtherHistory string           `json:"other_history,omitempty"` // how the node's copy of the registry has diverged from the other copies; "" if it has not
	FreedChunks  int64            `json:"freed_chunks"`
	Fenced       []layout.DriveID `json:"fenced,omitempty"`   // drives that refuse writes because an fsync failed
	Missing      []layout.DriveID `json:"missing,omitempty"`  // drives of the node that are not open
	Outdated     string           `json:"outdated,omitempty"` // why the node needs a newer binary to open its registry
	FreedBytes   int64            `json:"freed_bytes"`
	Drives       []drives.Status  `json:"stores,omitempty"`

	Heal  admin.Heal  `json:"heal"`
	Scrub admin.Scrub `json:"scrub"`

	Lifecycle admin.Lifecycle `json:"lifecycle"`

	Certificate *admin.Certificate `json:"certificate,omitempty"`
	Backup      *admin.Backup      `json:"backup,omitempty"`

	// Knows is the highest cluster version that the node's binary supports. MinimumVersion is the node's minimum version:
	// the node has promised to run only binaries that support at least that cluster version. Holds is true while
	// an operator has set the upgrade hold on the node, which keeps the minimum version, and so the cluster
	// version, from rising.
	Knows          metadata.Version `json:"knows"`
	MinimumVersion metadata.Version `json:"pledged"`
	Holds          bool             `json:"holds,omitempty"`

	Seals string `json:"seals,omitempty"` // ID of the key-encryption key with which the node encrypts new secrets

	RestoreHold   bool      `json:"restore_hold,omitempty"`
	GCPausedUntil time.Time `json:"gc_paused_until,omitzero"`
	MissingKeys   []string  `json:"missing_keys,omitempty"`
	OldKeys       []string  `json:"old_keys,omitempty"`
	KMSProblems   string    `json:"kms_problems,omitempty"`
	VaultWarning  string    `json:"vault_warning,omitempty"`

	DataDir string `json:"data_dir,omitempty"`

	Provisioning string `json:"provisioning,omitempty"`

	Settings *clusterconfig.Profile `json:"settings,omitempty"`

	AdminTokenFault string `json:"admin_token_fault,omitempty"`
	RebuildWait     string `json:"rebuild_wait,omitempty"`

	OverdueTasks []string `json:"overdue_tasks,omitempty"`

	DeletionBlocked string `json:"deletion_blocked,omitempty"`

	UntrustedProxies []netip.Addr `json:"untrusted_proxies,omitempty"`

	RegistryStalled bool `json:"registry_stalled,omitempty"` // see admin.Node
	MirrorIOError   bool `json:"mirror_io_error,omitempty"`  // see admin.Node

	SlowPeers []layout.NodeID `json:"slow_peers,omitempty"`

	Activity activity `json:"activity,omitzero"`

	Queue *admin.Queue `json:"queue,omitempty"`

	Hardware drives.Hardware `json:"hardware,omitzero"`
}

// Own returns this node's Report, with only the fields that are known without an open registry.
func (rp *Reporter) Own() Report {
	id, agent := rp.cfg.Dir.Identity(), rp.cfg.Agent
	s := Report{
		Version: version.String(), Clock: rp.cfg.Now(), GossipPort: rp.cfg.Calls.Gossip.Port(), S3Listen: rp.cfg.Servers.Addrs().S3,
		Knows: metadata.Known, MinimumVersion: agent.MinVersion(), Holds: id.Held, RestoreHold: id.RestoreHold,
		Damage: agent.Damage(), Outdated: agent.Outdated(), OtherHistory: agent.Quarantined(),
		Queue: new(rp.queueStatus()), SlowPeers: rp.cfg.Calls.Peers.Links().SlowPeers(), Seals: rp.cfg.Ring.First(),
		Certificate: rp.cfg.Servers.CertificateStatus(), Hardware: rp.cfg.Drives.Hardware(), DataDir: rp.cfg.DataDir,
	}
	s.GCPausedUntil = rp.cfg.Holds.PausedUntil()
	s.AdminTokenFault = rp.cfg.AdminTokenFile.Fault()
	return s
}

// Own returns this node's complete Report. It must not call Clock.Now, which may wait for the reports of other nodes.
func (cl *Cluster) Own() Report {
	reg, freed := cl.open.Registry.Status(), cl.freed()
	s := cl.Reporter.Own()
	s.AppliedIndex, s.Room, s.StallSeconds, s.Alone, s.CutOff = reg.AppliedIndex, reg.Room, reg.Slow.Seconds(), reg.Alone, reg.CutOff
	if s.Mirror = reg.Mirror; reg.MirrorFault != nil {
		s.MirrorFault, s.MirrorIOError = reg.MirrorFault.Error(), errors.Is(reg.MirrorFault, syscall.EIO)
	}
	s.RegistryStalled = reg.Appending >= metadata.StalledAfter
	if reg.Appending >= view.OfflineAfter {
		s.Fault = "the drive of the data directory is not responding"
	}
	if errors.Is(reg.Failed, metadata.ErrDiskFault) {
		s.Fault = reg.Failed.Error()
	}
	if errors.Is(reg.Failed, metadata.ErrEarlierCopy) {
		s.Damage = reg.Failed.Error()
	}
	if held, err := cl.open.Registry.VersionsHeld(); err == nil && held { // only for display: each gate reads its own registry
		s.RestoreHold = true
	}
	s.DeletionBlocked = cl.open.Gate.Blocked()
	s.OldKeys = cl.open.Keys.LeftOver()
	s.MissingKeys, s.Provisioning, s.Backup = cl.open.Keys.Missing(), cl.open.Configured.Problems(), cl.Backup()
	s.KMSProblems = summarizeKMS(cl.open.KMS.Problems())
	s.Settings = new(cl.open.ClusterConfig.Profile())
	s.Activity = cl.ownActivity()
	s.VaultWarning = cl.open.KMS.TokenWarning()
	s.RebuildWait = cl.open.RebuildWait.Reason()
	s.UntrustedProxies = cl.open.Objects.UntrustedProxies()
	s.FreedChunks, s.FreedBytes = int64(freed.Chunks), freed.Bytes
	s.Heal, s.Scrub, s.Lifecycle = cl.open.Background.HealStatus(), cl.scrubStatus(), admin.Lifecycle(cl.open.Lifecycle.Status())
	s.Drives, s.Fenced = cl.open.Drives.Statuses()
	s.Hardware = cl.open.Drives.Hardware()
	if len(s.Drives) > 0 {
		s.Missing = cl.open.Drives.Missing()
		s.OverdueTasks = cl.open.Background.OverdueTasks()
	}
	return s
}

// summarizeKMS returns one line with the first problems. Names are in double quotes, so that a support bundle hides
// them.
func summarizeKMS(problems []kms.Problem) string {
	const listed = 3
	var lines []string
	for _, p := range problems[:min(len(problems), listed)] {
		lines = append(lines, fmt.Sprintf("key %q: %v", p.Key, p.Err))
	}
	return words.Some(lines, len(problems), "; ")
}

// Spaces returns, for each drive, the name of the file system or storage pool that provides its free space. Drives
// with the same name share their free space.
func (s Report) Spaces() map[layout.DriveID]string {
	spaces := map[layout.DriveID]string{}
	for _, d := range s.Hardware.Drives {
		spaces[d.ID] = d.Space
	}
	return spaces
}

// freed returns how many chunks and bytes garbage collection has freed on this node's open drives since they were
// opened.
func (cl *Cluster) freed() (all admin.Amount) {
	for _, s := range cl.open.Drives.List() {
		one := s.Freed.Amount()
		all.Chunks, all.Bytes = all.Chunks+one.Chunks, all.Bytes+one.Bytes
	}
	return all
}

// scrubStatus combines the scrub progress of this node's drives. It sums the counts, and takes the earliest times
// and the longest period, so the times describe the drive that is furthest behind.
func (cl *Cluster) scrubStatus() (all admin.Scrub) {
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

// Backup returns the state of this node's scheduled registry backups, or nil if the node makes no backups.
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
