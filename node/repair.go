package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/internal/schedule"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/repair"
)

// openRepair prepares the background work of the node.
func (n *Node) openRepair() {
	n.tasks = schedule.New(n.cfg.Now, loadState[map[string]schedule.State](n, filepath.Join(n.cfg.DataDir, tasksFile)))
	n.lifecycle.Schedule = n.tasks.Add("lifecycle scan")
	n.lostParts = n.openLostParts()
	n.garbage = repair.NewCollector(repair.CollectorConfig{
		Queue: garbageQueue{n.registry}, Stores: chunkHolders{n}, Leads: func() bool { return n.Leading() && n.split() == nil && !n.holdsChunks() },
		Grace: n.cfg.GCGrace, Interval: n.cfg.GCInterval, CommitsAtOnce: 8, Logger: n.log,
		Tell: func(kind, reason string) { n.tell(kind, layout.StoreID{}, reason) },
	})
	n.walker = repair.NewWalker(repair.WalkerConfig{
		Records: orphanRecords{n.registry, n.split}, Garbage: n.registry, View: n.currentView, Now: n.registry.Now,
		Owner: object.Owner, Interval: n.cfg.HealInterval, Logger: n.log,
		CatchUp: func(ctx context.Context) error {
			_, err := n.registry.Topology(ctx)
			return err
		},
	})
	for _, s := range n.stores.open() {
		n.prepareWorkers(s)
	}
}

func (n *Node) orphanTask(s *localStore) schedule.Task {
	return n.tasks.Add("orphan scan of drive " + s.ID().String())
}

// prepareWorkers prepares the background work on a drive, and makes the drive unchecked.
func (n *Node) prepareWorkers(s *localStore) {
	tell := func(kind, reason string) { n.tell(kind, s.ID(), reason) }
	orphansFile, scrubFile := n.stateFile("orphans", s.ID()), n.stateFile("scrub", s.ID())
	reencodeFile := n.stateFile("reencode", s.ID())
	s.healer = repair.NewHealer(repair.HealerConfig{
		Records: n.registry, Engine: n.engine, Self: s.ID(), Store: s, View: n.currentView, Changed: n.registry.TopologyChanged,
		Stores: &n.holders, Prefer: n.holders.Prefer, Topology: n.registry.Topology, Now: n.registry.RunningTime, Grace: n.cfg.GCGrace, KeepsChunks: n.holdsChunks,
		Attempt: n.attempts.Next, Relabel: object.Relabel, Clients: n.clients, Lost: n.registry.MarkDamaged, Unhealed: n.lostParts.Check,
		Interval: n.cfg.HealInterval, Bandwidth: int64(n.cfg.HealBandwidth), Pacer: &n.making, Tell: tell, Logger: n.log,
		Budget: n.memory.Spare(), MaxMemory: n.cfg.healMemory(), Prefetch: n.prefetch,
	})
	salvage := repair.NewSalvage(repair.SalvageConfig{Healer: s.healer, PartOf: object.PartOf, Reach: n.storeByID})
	s.orphans = repair.NewOrphans(repair.OrphansConfig{
		Cluster: n.formation.identity().Cluster, Records: orphanRecords{n.registry, n.split}, Store: s, Freed: s.freed.add, Interval: n.cfg.OrphanInterval, Logger: n.log,
		Schedule: n.orphanTask(s),
		Needs:    n.keptOrphan(salvage.Needs), Owner: object.Owner, Save: func(state repair.OrphansState) error { return saveState(orphansFile, state) },
	}, loadState[repair.OrphansState](n, orphansFile))
	n.walker.Add(s.healer, s.orphans, func() int { return s.Usage().Chunks })
	s.reencoder = repair.NewReencoder(repair.ReencoderConfig{
		Healer: s.healer, Paused: n.schemePaused, Roomy: func() bool { return n.roomToMove(s) }, Logger: n.log,
		Save: func(state repair.ReencoderState) error { return saveState(reencodeFile, state) },
	}, loadState[repair.ReencoderState](n, reencodeFile))
	s.scrub = repair.NewScrub(repair.ScrubConfig{
		Store: s, Owner: object.Owner, Healer: s.healer, Period: n.cfg.ScrubPeriod, Pick: rand.IntN, Tell: tell, Logger: n.log,
		Now: n.cfg.Now, Sort: s.SortByPosition, Load: n.clientLoad, Finished: func() { n.registry.VerifyMirror(s.mirrorDir()) },
		Capacity: func() int64 {
			t, _ := n.registry.LocalTopology()
			registered, _ := t.Store(s.ID())
			return registered.CapacityBytes
		},
		Save: func(state repair.ScrubState) error { return saveState(scrubFile, state) },
	}, loadState[repair.ScrubState](n, scrubFile))
}

const tasksFile = "tasks.json" // in the data directory

func (n *Node) saveTasks(ctx context.Context) error {
	file := filepath.Join(n.cfg.DataDir, tasksFile)
	return n.tasks.Run(ctx, func(states map[string]schedule.State) error { return saveState(file, states) }, n.log)
}

// overdueTasks names the background tasks that are far behind their schedule.
func (n *Node) overdueTasks() []string {
	names := n.tasks.Overdue()
	for _, s := range n.stores.open() {
		if s.scrub.Overdue() {
			names = append(names, "scrub of drive "+s.ID().String())
		}
	}
	return names
}

// stateFile in the data directory says how far a worker has come on a store.
func (n *Node) stateFile(worker string, id layout.StoreID) string {
	name := worker + ".json" // of the store that is there, too
	if id != n.formation.identity().Store {
		name = fmt.Sprintf("%s-%s.json", worker, id)
	}
	return filepath.Join(n.cfg.DataDir, name)
}

// loadState returns the zero state if there is none, or none that can be read:
// then the worker begins anew.
func loadState[S any](n *Node, file string) S {
	var s, none S
	b, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err != nil {
		if !errors.Is(err, os.ErrNotExist) {
			n.log.Warn("cannot read the saved progress of a background task; it starts from the beginning", "file", file, "err", err)
		}
		return none
	}
	return s
}

// saveState is not synced: a power loss costs some chunks being read again.
func saveState(file string, s any) error {
	b, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", b, 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}
