package background

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/internal/drives"
	"github.com/partstore/partstore/node/internal/schedule"
	"github.com/partstore/partstore/node/internal/statefile"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/repair"
)

// NewWorkers prepares the background work on a drive, and makes the drive unchecked.
func (w *Work) NewWorkers(s *drives.Drive) *drives.Workers {
	var workers drives.Workers
	tell := func(kind, reason string) { w.cfg.Events.Record(kind, s.ID(), reason) }
	orphansFile, scrubFile := w.stateFile("orphans", s.ID()), w.stateFile("scrub", s.ID())
	reencodeFile := w.stateFile("reencode", s.ID())
	workers.Healer = repair.NewHealer(repair.HealerConfig{
		Records: w.cfg.Registry, Engine: w.cfg.Engine, Self: s.ID(), Store: s, View: w.cfg.View.Current, Changed: w.cfg.Registry.TopologyChanged,
		Stores: w.cfg.View.Holders, Prefer: w.cfg.View.Holders.Prefer, Topology: w.cfg.Registry.Topology, Now: w.cfg.Registry.RunningTime, Grace: w.cfg.GCGrace, KeepsChunks: w.cfg.Holds.Active,
		Attempt: w.cfg.Attempts.Next, Relabel: object.Relabel, Clients: w.cfg.Load.Clients, Lost: w.cfg.Registry.MarkDamaged, Unhealed: w.lostParts.Check,
		Interval: w.cfg.HealInterval, Bandwidth: int64(w.cfg.HealBandwidth), Pacer: &w.Pacer, Tell: tell, Logger: w.cfg.Logger,
		Budget: w.cfg.Memory.Spare(), MaxMemory: w.cfg.healMemory(), Prefetch: w.prefetch,
	})
	salvage := repair.NewSalvage(repair.SalvageConfig{Healer: workers.Healer, PartOf: object.PartOf, Reach: w.cfg.View.Store})
	workers.Orphans = repair.NewOrphans(repair.OrphansConfig{
		Cluster: w.cfg.Dir.Identity().Cluster, Records: orphanRecords{w.cfg.Registry, w.cfg.Member.Diverged}, Store: s, Freed: s.Freed.Add, Interval: w.cfg.OrphanInterval, Logger: w.cfg.Logger,
		Schedule: w.orphanTask(s),
		Needs:    w.keptOrphan(salvage.Needs), Owner: object.Owner, Save: func(state repair.OrphansState) error { return statefile.Save(orphansFile, state) },
	}, statefile.Load[repair.OrphansState](w.cfg.Logger, orphansFile))
	w.walker.Add(workers.Healer, workers.Orphans, func() int { return s.Usage().Chunks })
	workers.Reencoder = repair.NewReencoder(repair.ReencoderConfig{
		Healer: workers.Healer, Paused: w.SchemePaused, Roomy: func() bool { return w.hasSpaceToReencode(s) }, Logger: w.cfg.Logger,
		Save: func(state repair.ReencoderState) error { return statefile.Save(reencodeFile, state) },
	}, statefile.Load[repair.ReencoderState](w.cfg.Logger, reencodeFile))
	workers.Scrub = repair.NewScrub(repair.ScrubConfig{
		Store: s, Owner: object.Owner, Healer: workers.Healer, Period: w.cfg.ScrubPeriod, Pick: rand.IntN, Tell: tell, Logger: w.cfg.Logger,
		Now: w.cfg.Now, Sort: s.SortByPosition, Load: w.cfg.Load.Load, Finished: func() { w.cfg.Registry.VerifyMirror(s.MirrorDir()) },
		Capacity: func() int64 {
			t, _ := w.cfg.Registry.LocalTopology()
			registered, _ := t.Store(s.ID())
			return registered.CapacityBytes
		},
		Save: func(state repair.ScrubState) error { return statefile.Save(scrubFile, state) },
	}, statefile.Load[repair.ScrubState](w.cfg.Logger, scrubFile))
	return &workers
}

// Forget implements drives.WorkerFactory.
func (w *Work) Forget(s *drives.Drive) {
	w.walker.Remove(s.Workers().Healer)
	w.orphanTask(s).Skip()
}

func (w *Work) orphanTask(s *drives.Drive) schedule.Task {
	return w.Tasks.Add("orphan scan of drive " + s.ID().String())
}

// stateFile in the data directory says how far a worker has come on a store.
func (w *Work) stateFile(worker string, id layout.StoreID) string {
	name := worker + ".json" // of the store that is there, too
	if id != w.cfg.Dir.Identity().Store {
		name = fmt.Sprintf("%s-%s.json", worker, id)
	}
	return filepath.Join(w.cfg.DataDir, name)
}

// maxHealMemory is enough to keep the drives and a fast link of one node busy.
const maxHealMemory = 128 << 20

// healMemory is how much of payload_memory healing may borrow, however many drives the node has.
func (c Config) healMemory() int64 { return min(int64(c.PayloadMemory)<<20/4, maxHealMemory) }

// SchemePaused reports whether the parts of a class stay in old groups for now.
func (w *Work) SchemePaused(class string) bool {
	t, _ := w.cfg.Registry.LocalTopology()
	return t.Class(class).Paused
}

// hasSpaceToReencode reports whether a store has more room than what is left to clients.
func (w *Work) hasSpaceToReencode(s *drives.Drive) bool {
	space, err := s.Space()
	return err == nil && space.FreeBytes > layout.ClientShare(space.CapacityBytes)
}

// Reencoded is what this node's stores have stored anew.
func (w *Work) Reencoded() (sum repair.ReencoderState) {
	for _, s := range w.cfg.Drives.List() {
		one := s.Workers().Reencoder.State()
		sum.Parts, sum.Moved = sum.Parts+one.Parts, sum.Moved+one.Moved
	}
	return sum
}

// ScrubRequest asks the node of a store to read it in full now.
type ScrubRequest struct {
	Store layout.StoreID `json:"store"`
}

func (w *Work) HandleScrub(_ context.Context, _ layout.NodeID, req ScrubRequest) (struct{}, error) {
	s, ours := w.cfg.Drives.Get(req.Store)
	if !ours {
		return struct{}{}, errors.New("it is not open")
	}
	s.Workers().Scrub.Hurry()
	return struct{}{}, nil
}
