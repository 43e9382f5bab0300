package drives

import (
	"errors"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/nodebackup"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/plan"
)

// Status is what a node tells of a store, or of a directory for one.
type Status struct {
	ID        layout.StoreID `json:"id"` // zero: none of the node's is there
	Dir       string         `json:"dir"`
	FreeBytes int64          `json:"free_bytes"`
	Fault     string         `json:"fault,omitempty"` // why it is not open, or takes no writes
	Freed     admin.Amount   `json:"freed"`
	Scrub     admin.Scrub    `json:"scrub"`
	Chunks    int            `json:"chunks,omitempty"`

	MissingSeconds float64 `json:"missing_seconds,omitempty"`

	UncompactedBytes int64 `json:"uncompacted_bytes,omitempty"`

	CapacityBytes int64 `json:"capacity_bytes,omitempty"` // as of now; releases before 0.5 leave it out

	// Releases before 0.5 report neither, so their drives count as checked.
	Unchecked     bool `json:"unchecked,omitempty"`
	MissingChunks int  `json:"missing_chunks,omitempty"`
}

// Statuses describes the open drives and then the closed ones, and lists those that are fenced.
func (dm *Manager) Statuses() (all []Status, fenced []layout.StoreID) {
	drives := dm.table.list() // one snapshot, so that each drive is listed once
	for _, d := range drives.open {
		s := Status{ID: d.ID(), Dir: d.Dir, Freed: d.Freed.Amount(), Scrub: d.ScrubStatus(), Chunks: d.Usage().Chunks}
		space := dm.Space(d)
		s.FreeBytes, s.CapacityBytes = space.FreeBytes, space.CapacityBytes
		s.UncompactedBytes = d.UncompactedBytes()
		if d.heldBack.Load() {
			s.Fault = errDriveHeldBack.Error()
		}
		if err := d.Fenced(); errors.Is(err, chunkstore.ErrFenced) {
			fenced, s.Fault = append(fenced, d.ID()), err.Error()
		}
		if err := d.absence(); err != nil {
			s.Fault, s.MissingSeconds = err.Error(), d.absentFor().Seconds()
		}
		check := d.Workers().Healer.Check()
		s.Unchecked, s.MissingChunks = check.Unchecked, check.Missing
		all = append(all, s)
	}
	for _, d := range drives.closed {
		s := Status{ID: d.ID, Dir: d.Dir, FreeBytes: -1, Fault: d.Err.Error(), MissingSeconds: dm.cfg.Now().Sub(d.since).Seconds()}
		if d.fenced() {
			fenced, s.MissingSeconds = append(fenced, d.ID), 0
		}
		all = append(all, s)
	}
	return all, fenced
}

// Missing are the node's stores that are not open, whatever the reason.
func (dm *Manager) Missing() (missing []layout.StoreID) {
	for _, id := range dm.knownStores() {
		if _, open := dm.Get(id); !open {
			missing = append(missing, id)
		}
	}
	return missing
}

// CountUnopened counts what could not be opened, but for stores that others have
// replaced since.
func (dm *Manager) CountUnopened() (missed int) {
	topology, _ := dm.open.Registry.LocalTopology()
	slots := plan.CountSlots(topology)
	for _, s := range dm.table.closed() {
		known, _ := topology.Store(s.ID)
		if known.ID.IsZero() || !plan.DescribeStore(topology, known, slots[s.ID], admin.StoreDown).Retired() {
			missed++
		}
	}
	return missed
}

// ForBackup includes the drives that are missing, because earlier backups have their chunks.
func (dm *Manager) ForBackup() (drives []admin.BackupDrive, err error) {
	for _, s := range dm.List() {
		drives = append(drives, admin.BackupDrive{ID: s.ID(), Dir: s.Dir})
	}
	t, _ := dm.open.Registry.LocalTopology()
	for _, s := range dm.table.closed() {
		taken := slices.ContainsFunc(drives, func(d admin.BackupDrive) bool { return d.Dir == s.Dir })
		if !s.ID.IsZero() && s.Dir != "" && !taken && t.Duty(s.ID).State != metadata.DutyDead {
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
