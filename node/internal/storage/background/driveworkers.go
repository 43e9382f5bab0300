package background

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/internal/storage/drives"
	"github.com/partstore/partstore/node/internal/storage/schedule"
	"github.com/partstore/partstore/node/internal/storage/statefile"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/repair"
)

// NewWorkers implements drives.WorkerFactory. It creates the background workers of a drive, and loads their saved
// progress:
//
//   - The healer rebuilds missing or corrupt chunks.
//   - The orphan scan deletes chunks that no part record references.
//   - The re-encoder rewrites parts with the current erasure coding scheme.
//   - The scrub reads all chunks to find corruption.
//
// NewWorkers also adds the drive to w.walker, which periodically compares the chunks on all of the node's drives
// with the part records in the registry. Until the drive has had its first comparison, its healer reports the
// drive as unchecked.
func (w *Work) NewWorkers(d *drives.Drive) *drives.Workers {
	var workers drives.Workers
	recordEvent := func(kind, reason string) { w.cfg.Events.Record(kind, d.ID(), reason) }
	orphansFile, scrubFile := w.stateFile("orphans", d.ID()), w.stateFile("scrub", d.ID())
	reencodeFile := w.stateFile("reencode", d.ID())
	workers.Healer = repair.NewHealer(repair.HealerConfig{
		Records: w.cfg.Registry, Engine: w.cfg.Engine, Self: d.ID(), Store: d, View: w.cfg.View.Current, Changed: w.cfg.Registry.TopologyChanged,
		Stores: w.cfg.View.Holders, Prefer: w.cfg.View.Holders.Prefer, Topology: w.cfg.Registry.Topology, Now: w.cfg.Registry.RunningTime,
		Grace: w.cfg.GCGrace, KeepsChunks: w.cfg.Holds.KeepsChunks,
		Attempt: w.cfg.Attempts.Next, Relabel: object.Relabel, Clients: w.cfg.Load.Clients, Lost: w.cfg.Registry.MarkDamaged, Unhealed: w.lostParts.Check,
		Interval: w.cfg.HealInterval, Bandwidth: int64(w.cfg.HealBandwidth), Pacer: &w.Pacer, Tell: recordEvent, Logger: w.cfg.Logger,
		Budget: w.cfg.Memory.Spare(), MaxMemory: w.cfg.healMemory(), Prefetch: w.prefetch,
		RestoreHold: w.cfg.Member.RestoreHold,
	})
	salvage := repair.NewSalvage(repair.SalvageConfig{Healer: workers.Healer, PartOf: object.PartOf, Reach: w.cfg.View.Store})
	workers.Orphans = repair.NewOrphans(repair.OrphansConfig{
		Cluster: w.cfg.Dir.Identity().Cluster, Records: orphanRecords{w.cfg.Registry, w.cfg.Member.Diverged}, Store: d, Freed: d.Freed.Add, Interval: w.cfg.OrphanInterval, Logger: w.cfg.Logger,
		Schedule: w.orphanTask(d),
		Needs:    w.keepDuringHold(salvage.Needs), Owner: object.Owner, Save: func(state repair.OrphansState) error { return statefile.Save(orphansFile, state) },
	}, statefile.Load[repair.OrphansState](w.cfg.Logger, orphansFile))
	w.walker.Add(workers.Healer, workers.Orphans, func() int { return d.Usage().Chunks })
	workers.Reencoder = repair.NewReencoder(repair.ReencoderConfig{
		Healer: workers.Healer, Paused: w.SchemePaused, Roomy: func() bool { return w.hasSpaceToReencode(d) }, Logger: w.cfg.Logger,
		Save: func(state repair.ReencoderState) error { return statefile.Save(reencodeFile, state) },
	}, statefile.Load[repair.ReencoderState](w.cfg.Logger, reencodeFile))
	workers.Scrub = repair.NewScrub(repair.ScrubConfig{
		Store: d, Owner: object.Owner, Healer: workers.Healer, Period: w.cfg.ScrubPeriod, Pick: rand.IntN, Tell: recordEvent, Logger: w.cfg.Logger,
		Now: w.cfg.Now, Sort: d.SortByPosition, Load: w.cfg.Load.Load, Finished: func() { w.cfg.Registry.VerifyMirror(d.MirrorDir()) },
		Capacity: func() int64 {
			t, _ := w.cfg.Registry.LocalTopology()
			registered, _ := t.Store(d.ID())
			return registered.CapacityBytes
		},
		Save: func(state repair.ScrubState) error { return statefile.Save(scrubFile, state) },
	}, statefile.Load[repair.ScrubState](w.cfg.Logger, scrubFile))
	return &workers
}

// Forget implements drives.WorkerFactory. It is called for a drive that has been closed. It removes the drive from
// w.walker, and ensures that the drive's orphan scan, which no longer runs, is not reported as overdue.
func (w *Work) Forget(d *drives.Drive) {
	w.walker.Remove(d.Workers().Healer)
	w.orphanTask(d).Skip()
}

// orphanTask returns the entry for the drive's orphan scan in the node's schedule of tasks.
func (w *Work) orphanTask(d *drives.Drive) schedule.Task {
	return w.Tasks.Add("orphan scan of drive " + d.ID().String())
}

// stateFile returns the path of the file in which the named worker saves its progress on the drive with the given
// ID. The file is in the data directory.
func (w *Work) stateFile(worker string, id layout.StoreID) string {
	name := worker + ".json" // used for the drive inside the data directory; the file names for other drives include the drive's ID
	if id != w.cfg.Dir.Identity().Store {
		name = fmt.Sprintf("%s-%s.json", worker, id)
	}
	return filepath.Join(w.cfg.DataDir, name)
}

// maxHealMemory caps the memory for healing. It is enough to keep one node's drives and a fast network link busy.
const maxHealMemory = 128 << 20

// healMemory returns how many bytes of memory healing may use for all drives of the node together. That is a
// quarter of c.PayloadMemory (the node's memory budget for object data, in MiB), but at most maxHealMemory.
func (c Config) healMemory() int64 { return min(int64(c.PayloadMemory)<<20/4, maxHealMemory) }

// SchemePaused reports whether an operator has paused the re-encoding of parts in the given storage class.
func (w *Work) SchemePaused(class string) bool {
	t, _ := w.cfg.Registry.LocalTopology()
	return t.Class(class).Paused
}

// hasSpaceToReencode reports whether a drive's free space exceeds the amount that background work must leave free
// for client uploads (layout.ClientShare).
func (w *Work) hasSpaceToReencode(d *drives.Drive) bool {
	space, err := d.Space()
	return err == nil && space.FreeBytes > layout.ClientShare(space.CapacityBytes)
}

// Reencoded returns the progress of re-encoding, summed over all open drives. It sets only the fields Parts and
// Moved of the result.
func (w *Work) Reencoded() (sum repair.ReencoderState) {
	for _, d := range w.cfg.Drives.List() {
		one := d.Workers().Reencoder.State()
		sum.Parts, sum.Moved = sum.Parts+one.Parts, sum.Moved+one.Moved
	}
	return sum
}

// ScrubRequest asks the node that owns a drive to scrub the whole drive now.
type ScrubRequest struct {
	Store layout.StoreID `json:"store"`
}

// HandleScrub serves calls.Scrub. It starts the scrub without waiting for it, and fails if the drive is not open.
func (w *Work) HandleScrub(_ context.Context, _ layout.NodeID, req ScrubRequest) (struct{}, error) {
	d, ours := w.cfg.Drives.Get(req.Store)
	if !ours {
		return struct{}{}, errors.New("it is not open")
	}
	d.Workers().Scrub.Hurry()
	return struct{}{}, nil
}
