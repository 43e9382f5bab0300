// Package rebuildwait keeps a pod that replaces a lost volume unready until that volume's data is rebuilt, so that
// Kubernetes evicts no other pod meanwhile.
//
// The wait follows from the registry's topology, so it is known at the first probe and survives a restart. Only the
// reasons to end it early need other nodes, and those are collected in the background. See DESIGN.md.
package rebuildwait

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/storage/statefile"
)

const (
	// skipFile lists, in the data directory, the lost drives for which an operator has ended the wait.
	skipFile = "skip-wait.json"

	reviewInterval = 3 * time.Second
	// confirmTime is how long an obstacle must last. It covers the delay of gossip and of the leader's polls.
	confirmTime = 15 * time.Second
	// reconfirmTime replaces confirmTime if the cluster has changed during an obstacle. It outlasts the pause
	// between two unsuccessful healing passes, during which the rebuild still looks stalled.
	reconfirmTime = 90 * time.Second
)

// Config holds the dependencies of a Wait. All fields are required, and only Outlook may contact other nodes.
type Config struct {
	Self    layout.NodeID
	Name    string
	DataDir string
	Now     func() time.Time
	Logger  *slog.Logger

	Probed      func() bool // whether the readiness probe that waits has been used
	Topology    func() (metadata.Topology, uint64)
	View        func() *layout.View
	Swapped     func(layout.DriveID) bool // see drives.Manager.Swapped
	RestoreHold func() bool
	Outlook     func(context.Context) (o Outlook, known bool)
}

// Wait decides whether a node waits for a rebuild. It is safe for concurrent use.
type Wait struct {
	cfg    Config
	saving sync.Mutex // serializes HandleSkip

	mu        sync.Mutex
	skipped   []layout.DriveID
	restoring bool
	obstacle  *obstacle
	confirmAt time.Time
	confirmed bool
}

// New returns a Wait. Without Run, it also waits for a rebuild that cannot finish.
func New(cfg Config) *Wait {
	skipped := statefile.Load[[]layout.DriveID](cfg.Logger, filepath.Join(cfg.DataDir, skipFile))
	return &Wait{cfg: cfg, skipped: skipped}
}

// Reason says what the node waits for, or is "" if it does not wait. It contacts no other node.
func (w *Wait) Reason() string {
	if !w.cfg.Probed() {
		return ""
	}
	t, slots := w.pending()
	if len(slots) == 0 || w.excused(slots, w.cfg.View()) {
		return ""
	}
	for _, s := range slots {
		if !s.assigned() && t.DriveState(s.lost).State == metadata.DriveIn {
			return fmt.Sprintf("the rebuild starts when the lost drive %s is marked out or replaced", s.lost)
		}
	}
	// A slot is listed once for each volume that has lost it.
	slots = slices.CompactFunc(slots, func(a, b slot) bool { return a.group == b.group && a.index == b.index })
	return fmt.Sprintf("slots left to rebuild: %d", len(slots))
}

// pending returns the slots to wait for, whether or not they can be rebuilt.
func (w *Wait) pending() (metadata.Topology, []slot) {
	t, _ := w.cfg.Topology()
	skipped := w.skippedDrives()
	lost := slices.DeleteFunc(w.cfg.lostDrives(t), func(id layout.DriveID) bool { return slices.Contains(skipped, id) })
	slots := slotsOf(t, lost)
	if len(slots) == 0 || w.cfg.RestoreHold() {
		return t, nil
	}
	return t, slots
}

func (w *Wait) skippedDrives() []layout.DriveID {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.skipped)
}

func (w *Wait) excused(slots []slot, view *layout.View) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.restoring || w.confirmed && w.obstacle.covers(slots, view)
}

// Run looks for reasons to end the wait early, until ctx is done.
func (w *Wait) Run(ctx context.Context) error {
	return tick.Every(ctx, reviewInterval, func() error {
		if w.cfg.Probed() {
			w.review(ctx)
		}
		return nil
	})
}

func (w *Wait) review(ctx context.Context) {
	t, slots := w.pending()
	view := w.cfg.View()
	var o Outlook
	if len(slots) > 0 {
		var known bool
		if o, known = w.cfg.Outlook(ctx); !known {
			return
		}
	}
	proceeds := slices.ContainsFunc(slots, func(s slot) bool { return w.canRebuild(o, t, s) })

	w.mu.Lock()
	defer w.mu.Unlock()
	w.restoring = o.restoring()
	switch now := w.cfg.Now(); {
	case len(slots) == 0 || proceeds && !o.mustServe(w.cfg.Name):
		w.obstacle, w.confirmed = nil, false
	case o.awaitsPeer(t) && !o.mustServe(w.cfg.Name) && !w.confirmed:
		w.obstacle, w.confirmAt = newObstacle(slots, view), now.Add(confirmTime)
	case w.obstacle == nil:
		w.obstacle, w.confirmAt = newObstacle(slots, view), now.Add(confirmTime)
	case !w.obstacle.covers(slots, view):
		w.obstacle, w.confirmAt = newObstacle(slots, view), now.Add(reconfirmTime)
		w.confirmed = false
	case !w.confirmed && !now.Before(w.confirmAt):
		w.confirmed = true
		w.cfg.Logger.Warn("reporting ready before the lost volume is rebuilt, because the rebuild cannot proceed " +
			"or no other pod is ready; see partctl health")
	}
}

// HandleSkip serves calls.SkipWait. It permanently ends the wait for the volumes that are lost now, and reports
// whether there were any.
func (w *Wait) HandleSkip(context.Context, layout.NodeID, struct{}) (bool, error) {
	w.saving.Lock()
	defer w.saving.Unlock()
	_, slots := w.pending()
	if len(slots) == 0 {
		return false, nil
	}
	skipped := w.skippedDrives()
	for _, s := range slots {
		if !slices.Contains(skipped, s.lost) {
			skipped = append(skipped, s.lost)
		}
	}
	if err := statefile.SaveDurably(filepath.Join(w.cfg.DataDir, skipFile), skipped); err != nil {
		return false, fmt.Errorf("save the override: %w", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.skipped = skipped
	return true, nil
}
