package background

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/schedule"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/repair"
	"github.com/partstore/partstore/node/storage/statefile"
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
	d.OnFull(func(ctx context.Context) {
		if w.hasGarbage() {
			w.makeRoom(ctx, d)
		}
	})
	healer := w.newHealer(d)
	orphans := w.newOrphans(d, healer)
	w.walker.Add(healer, orphans, func() int { return d.Usage().Chunks })
	return &drives.Workers{
		Healer: healer, Orphans: orphans, Reencoder: w.newReencoder(d, healer), Scrub: w.newScrub(d, healer),
		Discard: func(ctx context.Context) error { return w.discardWhenHealed(ctx, d) },
	}
}

func (w *Work) newHealer(d *drives.Drive) *repair.Healer {
	return repair.NewHealer(repair.HealerConfig{
		Self:  d.ID(),
		Store: d,

		// These keep the healer from deleting chunks that may still be needed.
		KeepsChunks: w.cfg.Gate.KeepsChunks,
		RestoreHold: w.cfg.Member.RestoreHold,
		LiveGrace:   w.cfg.GCGrace,
		Now:         w.cfg.Registry.RunningTime,

		// Where chunks belong.
		Records:  w.cfg.Registry,
		Topology: w.cfg.Registry.Topology,
		Changed:  w.cfg.Registry.TopologyChanged,
		View:     w.cfg.View.Current,

		// How chunks are read and rebuilt.
		Drives:   w.cfg.View.Holders,
		Prefer:   w.cfg.View.Holders.Prefer,
		Prefetch: w.prefetch,
		Engine:   w.cfg.Engine,
		Attempt:  w.cfg.Attempts.Next,
		Relabel:  object.Relabel,

		// Limits on speed and memory.
		LiveInterval:  w.cfg.HealInterval,
		LiveBandwidth: w.cfg.HealBandwidth,
		Pacer:         &w.Pacer,
		Clients:       w.cfg.Load.Clients,
		Budget:        w.cfg.Memory.Spare(),
		MaxMemory:     w.cfg.healMemory(),

		// Where results are reported.
		Lost:     w.cfg.Registry.MarkDamaged,
		Unhealed: w.lostParts.Check,
		Tell:     w.eventRecorder(d),
		Logger:   w.cfg.Logger,
	})
}

func (w *Work) newOrphans(d *drives.Drive, healer *repair.Healer) *repair.Orphans {
	file := w.stateFile("orphans", d.ID())
	salvage := repair.NewSalvage(repair.SalvageConfig{Healer: healer, PartOf: object.PartOf, Reach: w.cfg.View.Drive})
	return repair.NewOrphans(repair.OrphansConfig{
		Cluster: w.cfg.Dir.Identity().Cluster,
		Drive:   d,
		Owner:   object.Owner,

		// No orphan is deleted if the gate refuses, or if a part can be recovered from it.
		Records: w.cfg.Registry,
		Needs:   w.keepDuringHold(salvage.Needs),

		LiveInterval: w.cfg.OrphanInterval,
		Schedule:     w.orphanTask(d),
		Freed:        d.Freed.Add,
		Save:         func(state repair.OrphansState) error { return statefile.Save(file, state) },
		Logger:       w.cfg.Logger,
	}, statefile.Load[repair.OrphansState](w.cfg.Logger, file))
}

func (w *Work) newReencoder(d *drives.Drive, healer *repair.Healer) *repair.Reencoder {
	file := w.stateFile("reencode", d.ID())
	return repair.NewReencoder(repair.ReencoderConfig{
		Healer: healer,
		Paused: w.SchemePaused,
		Roomy:  func() bool { return w.hasSpaceToReencode(d) },
		Save:   func(state repair.ReencoderState) error { return statefile.Save(file, state) },
		Logger: w.cfg.Logger,
	}, statefile.Load[repair.ReencoderState](w.cfg.Logger, file))
}

func (w *Work) newScrub(d *drives.Drive, healer *repair.Healer) *repair.Scrub {
	file := w.stateFile("scrub", d.ID())
	return repair.NewScrub(repair.ScrubConfig{
		Store:      d,
		Owner:      object.Owner,
		Healer:     healer,
		LivePeriod: w.cfg.ScrubPeriod,
		Now:        w.cfg.Now,
		Pick:       rand.IntN,
		Sort:       d.SortByPosition,
		Load:       w.cfg.Load.Load,
		Capacity:   func() int64 { return w.registeredCapacity(d) },
		Finished:   func() { w.cfg.Registry.VerifyMirror(d.MirrorDir()) },
		Save:       func(state repair.ScrubState) error { return statefile.Save(file, state) },
		Tell:       w.eventRecorder(d),
		Logger:     w.cfg.Logger,
	}, statefile.Load[repair.ScrubState](w.cfg.Logger, file))
}

// eventRecorder returns a function that records an event about a drive.
func (w *Work) eventRecorder(d *drives.Drive) func(kind, reason string) {
	return func(kind, reason string) { w.cfg.Events.Record(kind, d.ID(), reason) }
}

// registeredCapacity returns the size of a drive in the registry, in bytes, or 0 if it is not registered yet.
func (w *Work) registeredCapacity(d *drives.Drive) int64 {
	t, _ := w.cfg.Registry.LocalTopology()
	registered, _ := t.Store(d.ID())
	return registered.CapacityBytes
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
func (w *Work) stateFile(worker string, id layout.DriveID) string {
	name := worker + ".json" // used for the drive inside the data directory; the file names for other drives include the drive's ID
	if id != w.cfg.Dir.Identity().Drive {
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
	Drive layout.DriveID `json:"store"`
}

// HandleScrub serves calls.Scrub. It starts the scrub without waiting for it, and fails if the drive is not open.
func (w *Work) HandleScrub(_ context.Context, _ layout.NodeID, req ScrubRequest) (struct{}, error) {
	d, ours := w.cfg.Drives.Get(req.Drive)
	if !ours {
		return struct{}{}, errors.New("it is not open")
	}
	d.Workers().Scrub.Hurry()
	return struct{}{}, nil
}
