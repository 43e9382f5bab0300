// Package background runs the workers of package repair on one node: garbage collection, the scan for orphans
// (chunks that no record references), healing (rebuilding lost chunks), read repair, re-encoding, and the scrub
// (reading all chunks to find corruption). It creates the workers, saves their progress, and sends and serves
// their requests between nodes. The algorithms are in package repair; see node/storage/repair/DESIGN.md.
package background

import (
	"context"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/partstore/partstore/internal/inuse"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/events"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/cluster/view"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/schedule"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/clientload"
	"github.com/partstore/partstore/node/storage/drives"
	"github.com/partstore/partstore/node/storage/holds"
	"github.com/partstore/partstore/node/storage/lost"
	"github.com/partstore/partstore/node/storage/repair"
	"github.com/partstore/partstore/node/storage/statefile"
)

// Config holds the dependencies and settings of a Work. The settings are DataDir and the fields after it. They are
// documented in node.Config.
type Config struct {
	Self     layout.NodeID
	Registry *metadata.Raft
	Dir      *membership.Dir
	Member   *membership.Member
	Drives   *drives.Set
	View     *view.Tracker
	Holds    *holds.Cluster
	Gate     *holds.Gate
	Suspects *Suspects
	Load     *clientload.Monitor
	Calls    *calls.Client
	Events   *events.Recorder
	Engine   *erasure.Engine
	Attempts *object.Attempts
	Memory   *shares.Pool
	Now      func() time.Time
	Logger   *slog.Logger

	DataDir                      string
	GCGrace, GCInterval          tunable.Duration
	OrphanInterval, HealInterval tunable.Duration
	ScrubPeriod                  tunable.Duration
	HealBandwidth                tunable.Value[int64]
	PayloadMemory                int
}

// Work holds the background workers that serve the whole node. It also implements drives.WorkerFactory, and so
// creates a separate set of workers for each drive.
type Work struct {
	Garbage *repair.Collector
	Tasks   *schedule.Tasks
	Pacer   repair.Pacer // limits the combined rate of the healers of all drives
	InUse   inuse.Table  // the data that this node is reading

	cfg                   Config
	walker                *repair.Walker
	lostParts             *lost.Parts
	forecast              forecastCache
	shortages, fullDrives sharedQuestions // see makeRoom and AwaitSpace
	lacking               lackingDrives
}

// New creates the node's background workers and loads their saved progress. Start runs them.
func New(cfg Config) *Work {
	w := &Work{cfg: cfg}
	w.Tasks = schedule.New(w.cfg.Now, statefile.Load[map[string]schedule.State](w.cfg.Logger, filepath.Join(w.cfg.DataDir, tasksFile)))
	w.lostParts = w.openLostParts()
	w.Garbage = repair.NewCollector(repair.CollectorConfig{
		Queue: garbageQueue{w.cfg.Registry}, Drives: chunkHolders{w},
		Leads:     func() bool { return w.cfg.Registry.Leads() && w.cfg.Gate.KnownHold(nil) == nil },
		LiveGrace: w.cfg.GCGrace, LiveInterval: w.cfg.GCInterval, CommitsAtOnce: 8, Readers: w.askReaders, Logger: w.cfg.Logger,
		Tell: func(kind, reason string) { w.cfg.Events.Record(kind, layout.DriveID{}, reason) },
	})
	w.walker = repair.NewWalker(repair.WalkerConfig{
		Records: w.cfg.Registry, Garbage: w.cfg.Registry, View: w.cfg.View.Current, Now: w.cfg.Registry.Now,
		Owner: object.Owner, LiveInterval: w.cfg.HealInterval, Logger: w.cfg.Logger,
		CatchUp: func(ctx context.Context) error {
			_, err := w.cfg.Registry.Topology(ctx)
			return err
		},
	})
	return w
}

// Start calls spawn for each worker loop that is not specific to one drive. spawn must run the loop in a new
// goroutine. The workers of each drive are run by drives.Manager instead.
func (w *Work) Start(spawn func(name string, run func(context.Context) error)) {
	spawn("garbage", w.Garbage.Run)
	spawn("early garbage", w.watchSpace)
	spawn("backup holds", w.cfg.Holds.CatchUp)
	spawn("deletion gate", w.cfg.Gate.Run)
	spawn("schedule", w.saveTasks)
	spawn("lost parts", w.lostParts.Run)
	spawn("drive audit", w.walker.Run)
	spawn("read-repair", func(ctx context.Context) error { return w.reportSuspects(ctx, w.cfg.Suspects.read) })
	spawn("read-repair", func(ctx context.Context) error { return w.reportSuspects(ctx, w.cfg.Suspects.corrupt) })
	spawn("read-repair", func(ctx context.Context) error { return w.cfg.Suspects.own.Run(ctx, w.healSuspect) })
}

// tasksFile is the file, in the data directory, that records when each periodic task last ran and when it is due
// next.
const tasksFile = "tasks.json"

// saveTasks keeps tasksFile up to date until ctx ends.
func (w *Work) saveTasks(ctx context.Context) error {
	file := filepath.Join(w.cfg.DataDir, tasksFile)
	return w.Tasks.Run(ctx, func(states map[string]schedule.State) error { return statefile.Save(file, states) }, w.cfg.Logger)
}

// OverdueTasks returns the names of the background tasks that are far behind their schedule.
func (w *Work) OverdueTasks() []string {
	names := w.Tasks.Overdue()
	for _, d := range w.cfg.Drives.List() {
		if d.Workers().Scrub.Overdue() {
			names = append(names, "scrub of drive "+d.ID().String())
		}
	}
	return names
}

// HealStatus returns the healing statistics of this node, summed over its open drives. Each drive is healed in
// repeated passes over its chunks. The result's fields `Chunks`, `Recorded`, `Rebuilt`, `Left` and `Narrow` are
// counts from the latest pass of each drive; admin.Heal documents them. The fields whose names start with "All"
// are totals since each drive was opened.
func (w *Work) HealStatus() (all admin.Heal) {
	for _, d := range w.cfg.Drives.List() {
		last, sum := d.Workers().Healer.Last()
		all.Chunks, all.Recorded, all.Rebuilt, all.Left = all.Chunks+last.Chunks, all.Recorded+last.Recorded, all.Rebuilt+last.Rebuilt, all.Left+last.Left
		all.AllRecorded, all.AllRebuilt = all.AllRecorded+sum.Recorded, all.AllRebuilt+sum.Rebuilt
		all.Narrow, all.AllWidened = all.Narrow+last.Narrow, all.AllWidened+sum.Widened
		all.AllCopied, all.AllSettled, all.AllLetGo = all.AllCopied+sum.Copied, all.AllSettled+sum.Settled, all.AllLetGo+sum.LetGo
		all.RebuildSeconds += d.Workers().Healer.Spent().Seconds()
	}
	all.LostParts = w.lostParts.Count()
	if err := w.lostParts.Unread(); err != nil {
		all.LostPartsFault = err.Error()
	}
	all.LimitedBy = w.Pacer.Limit().String()
	if began := w.walker.Last().Began; !began.IsZero() {
		all.AuditAgeSeconds = time.Since(began).Seconds()
	}
	return all
}
