package drives

import (
	"errors"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/cluster/plan"
)

// Status is a node's report on one of its drives, or on a configured directory that holds no drive. Nodes exchange
// it as JSON to serve the admin API.
type Status struct {
	ID        layout.DriveID  `json:"id"` // zero if Dir holds no drive of this node
	Dir       string          `json:"dir"`
	FreeBytes int64           `json:"free_bytes"`
	Fault     string          `json:"fault,omitempty"` // why the drive is closed or accepts no writes
	FaultKind admin.FaultKind `json:"fault_kind,omitempty"`
	Freed     admin.Amount    `json:"freed"`
	Scrub     admin.Scrub     `json:"scrub"`
	Chunks    int             `json:"chunks,omitempty"`

	MissingSeconds float64 `json:"missing_seconds,omitempty"`
	DirEmpty       bool    `json:"dir_empty,omitempty"`    // see admin.Store
	SecretsLeft    bool    `json:"secrets_left,omitempty"` // see admin.Store

	// These are the same as in admin.Store. Releases before 0.6 omit them.
	Hung               bool    `json:"hung,omitempty"`
	SlowLatencySeconds float64 `json:"slow_latency_seconds,omitempty"`

	Replaces layout.DriveID `json:"replaces,omitzero"` // the drive that this one was added to replace
	Unfence  admin.Unfence  `json:"unfence,omitzero"`

	UncompactedBytes int64 `json:"uncompacted_bytes,omitempty"`

	// the drive's current size, which may differ from the size in the registry; releases before 0.5 omit it
	CapacityBytes int64 `json:"capacity_bytes,omitempty"`

	// After a drive is opened, the node compares the drive's chunks with the part records in the registry.
	// Unchecked is true until that comparison has finished. MissingChunks is the number of chunks that the drive
	// should have but lacks. Releases before 0.5 report neither field, so their drives count as checked.
	Unchecked     bool `json:"unchecked,omitempty"`
	MissingChunks int  `json:"missing_chunks,omitempty"`

	DamagedChunks int              `json:"damaged_chunks,omitempty"` // as in admin.Store
	Lost          admin.LostChunks `json:"lost_chunks,omitzero"`

	Unread admin.UnreadFiles `json:"unread,omitzero"`

	Sandbox *admin.Sandbox `json:"sandbox,omitempty"` // as in admin.Store
}

// Statuses returns the status of each open drive, followed by the closed drives. It also returns the IDs of the
// drives that are fenced, which means that they refuse writes because an fsync failed.
func (dm *Manager) Statuses() (all []Status, fenced []layout.DriveID) {
	unfencing := dm.unfencing.progress()
	// take the open and closed drives from one snapshot, so that a drive that is being opened or closed is listed
	// exactly once
	drives := dm.table.list()
	for _, d := range drives.open {
		s := Status{ID: d.ID(), Dir: d.Dir, Freed: d.Freed.Amount(), Scrub: d.ScrubStatus(), Chunks: d.Usage().Chunks}
		space := dm.Space(d)
		s.FreeBytes, s.CapacityBytes = space.FreeBytes, space.CapacityBytes
		s.UncompactedBytes = d.UncompactedBytes()
		s.Unread = d.unreadStatus()
		s.Replaces = dm.cfg.Dir.Identity().Known(d.ID()).Replaces
		if d.heldBack.Load() {
			s.Fault = errDriveHeldBack.Error()
		}
		if err := d.Fenced(); errors.Is(err, chunkstore.ErrFenced) {
			fenced, s.Fault, s.FaultKind = append(fenced, d.ID()), err.Error(), kindOf(err)
		}
		if err := d.absence(); err != nil {
			s.Fault, s.FaultKind, s.MissingSeconds = err.Error(), kindOf(err), d.absentFor().Seconds()
			s.Hung = errors.Is(err, vfs.ErrPending)
		}
		if p := d.pace(); p.reportedSlow() {
			s.SlowLatencySeconds = p.latency.Seconds()
		}
		s.Unfence = unlessOutdated(unfencing[d.ID()], d.Fenced() != nil)
		s.Sandbox = dm.sandbox(d.Dir, d.Fenced())
		check := d.Workers().Healer.Check()
		s.Unchecked, s.MissingChunks = check.Unchecked, check.Missing
		last, _ := d.Workers().Healer.Last()
		s.Lost = admin.LostChunks{Total: last.Lost, Damaged: last.LostDamaged}
		damaged, _ := d.Workers().Healer.Damaged()
		if s.DamagedChunks = len(damaged); s.DamagedChunks > 0 && dm.repairPaused() { // no pass heals or reports them
			s.MissingChunks = max(s.MissingChunks, s.DamagedChunks)
		}
		all = append(all, s)
	}
	for _, d := range drives.closed {
		s := Status{ID: d.ID, Dir: d.Dir, FreeBytes: -1, Fault: d.Err.Error(), MissingSeconds: dm.cfg.Now().Sub(d.since).Seconds()}
		s.FaultKind, s.Sandbox = kindOf(d.Err), dm.sandbox(d.Dir, d.Err)
		_, s.SecretsLeft = dm.unerased.Load(d.Dir)
		s.DirEmpty = dm.table.isEmpty(d.Dir)
		s.Unfence = unlessOutdated(unfencing[d.ID], true)
		if d.fenced() {
			fenced, s.MissingSeconds = append(fenced, d.ID), 0
		}
		all = append(all, s)
	}
	return all, fenced
}

func kindOf(fault error) admin.FaultKind {
	switch fenced := errors.Is(fault, chunkstore.ErrFenced); {
	case fenced && errors.Is(fault, syscall.EROFS):
		return admin.FaultReadOnly
	case fenced:
		return admin.FaultFenced
	case errors.Is(fault, syscall.EIO):
		return admin.FaultIO
	case errors.Is(fault, chunkstore.ErrMissing):
		return admin.FaultMissing
	}
	return ""
}

func (dm *Manager) repairPaused() bool {
	policy, err := dm.open.Registry.RepairPolicy()
	return err == nil && policy.Paused
}

// Missing returns the IDs of this node's drives that are not open, for any reason.
func (dm *Manager) Missing() (missing []layout.DriveID) {
	for _, id := range dm.knownDrives() {
		if _, open := dm.Get(id); !open {
			missing = append(missing, id)
		}
	}
	return missing
}

// CountUnopened returns the number of drives and configured directories that are not open. It does not count
// retired drives, which are marked out or dead and whose data is on other drives.
func (dm *Manager) CountUnopened() (missed int) {
	topology, _ := dm.open.Registry.LocalTopology()
	slots := plan.CountSlots(topology)
	for _, s := range dm.table.closed() {
		known, _ := topology.Store(s.ID)
		if known.ID.IsZero() && dm.cfg.Dir.Identity().IsDead(s.ID) {
			continue // it was added and removed after the backup that the registry was restored from
		}
		if known.ID.IsZero() || !plan.DescribeDrive(topology, known, slots[s.ID], admin.StoreDown).Retired() {
			missed++
		}
	}
	return missed
}

// ForBackup returns the drives that a backup of the node must list: the open drives, and the closed drives that
// are not marked dead. A backup covers only the chunks of the drives that it lists. Listing a closed drive lets
// the new backup still include the chunks that earlier backups copied from that drive.
func (dm *Manager) ForBackup() (drives []admin.BackupDrive, err error) {
	for _, s := range dm.List() {
		drives = append(drives, admin.BackupDrive{ID: s.ID(), Dir: s.Dir})
	}
	t, _ := dm.open.Registry.LocalTopology()
	for _, s := range dm.table.closed() {
		taken := slices.ContainsFunc(drives, func(d admin.BackupDrive) bool { return d.Dir == s.Dir })
		if !s.ID.IsZero() && s.Dir != "" && !taken && t.DriveState(s.ID).State != metadata.DriveDead {
			drives = append(drives, admin.BackupDrive{ID: s.ID, Dir: s.Dir})
		}
	}
	for i := range drives {
		if drives[i].Dir, err = filepath.Abs(drives[i].Dir); err != nil {
			return nil, err
		}
		drives[i].Mount = nodebackup.SeparateMount(drives[i].Dir, dm.cfg.DataDir)
	}
	return drives, nil
}
