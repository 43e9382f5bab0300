package drives

import (
	"context"
	"errors"
	"sync"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
)

// UnfenceRequest asks a node to return one of its drives to service, if the drive is fenced. It is idempotent.
type UnfenceRequest struct {
	Drive   layout.DriveID `json:"store"`
	Version uint64         `json:"version"` // of the drive's state, as the operator saw it
	Reason  string         `json:"reason"`
	DryRun  bool           `json:"dry_run,omitempty"`
}

// overruled reports whether an operator has taken the drive out of service since the request.
func (req UnfenceRequest) overruled(t metadata.Topology) bool {
	now := t.DriveState(req.Drive)
	return now.Version > req.Version && !now.Auto && now.State != metadata.DriveIn
}

// UnfenceReply is the response to an UnfenceRequest.
type UnfenceReply struct {
	Fenced bool `json:"fenced"` // false if there is no fence to lift, or the drive is missing
}

// HandleUnfence serves calls.Unfence. It starts the work in the background, and Statuses reports the progress.
func (dm *Manager) HandleUnfence(_ context.Context, _ layout.NodeID, req UnfenceRequest) (UnfenceReply, error) {
	if !dm.open.Attempts.Begun() {
		return UnfenceReply{}, calls.ErrStarting
	}
	all := &dm.unfencing
	all.mu.Lock()
	defer all.mu.Unlock()
	if a := all.byDrive[req.Drive]; a != nil && a.progress.Running() {
		if !req.DryRun {
			a.request = req
		}
		return UnfenceReply{Fenced: true}, nil
	}
	dir, fence := dm.fenceOf(req.Drive)
	reply := UnfenceReply{Fenced: errors.Is(fence, chunkstore.ErrFenced)}
	if !reply.Fenced || req.DryRun {
		return reply, nil
	}
	cancel, started := dm.table.spawn(unfencer{Manager: dm, id: req.Drive, dir: dir, fence: fence}.run)
	if !started {
		return UnfenceReply{}, calls.ErrStarting
	}
	if all.byDrive == nil {
		all.byDrive = map[layout.DriveID]*unfenceAttempt{}
	}
	all.byDrive[req.Drive] = &unfenceAttempt{request: req, cancel: cancel, progress: admin.Unfence{Step: admin.UnfenceVerifying}}
	return reply, nil
}

// fenceOf returns the directory of a drive, and why it accepts no writes. The reason is nil for a missing drive.
func (dm *Manager) fenceOf(id layout.DriveID) (dir string, fence error) {
	if d, open := dm.Get(id); open && d.absentFor() == 0 {
		return d.Dir, d.Fenced()
	}
	if c, _ := dm.table.findClosed(id); c.fenced() || errors.Is(c.Err, errMarkedDead) {
		return c.Dir, c.fence
	}
	return "", nil
}

// unfenceAttempts holds the latest attempt to lift the fence of each drive.
type unfenceAttempts struct {
	mu      sync.Mutex // also guards the attempts
	byDrive map[layout.DriveID]*unfenceAttempt
}

type unfenceAttempt struct {
	request  UnfenceRequest
	cancel   context.CancelFunc
	progress admin.Unfence
}

// get returns a copy of a drive's attempt, which is zero if there is none.
func (all *unfenceAttempts) get(id layout.DriveID) unfenceAttempt {
	all.mu.Lock()
	defer all.mu.Unlock()
	if a := all.byDrive[id]; a != nil {
		return *a
	}
	return unfenceAttempt{}
}

func (all *unfenceAttempts) running(id layout.DriveID) bool { return all.get(id).progress.Running() }

func (all *unfenceAttempts) progress() map[layout.DriveID]admin.Unfence {
	all.mu.Lock()
	defer all.mu.Unlock()
	progress := map[layout.DriveID]admin.Unfence{}
	for id, a := range all.byDrive {
		progress[id] = a.progress
	}
	return progress
}

// unlessOutdated omits a result that the drive's present state contradicts. p must have been read before `fenced`.
func unlessOutdated(p admin.Unfence, fenced bool) admin.Unfence {
	if p.Step == admin.UnfenceDone && fenced || p.Step == admin.UnfenceFailed && !fenced {
		return admin.Unfence{}
	}
	return p
}

func (all *unfenceAttempts) update(id layout.DriveID, change func(*admin.Unfence)) {
	all.mu.Lock()
	defer all.mu.Unlock()
	change(&all.byDrive[id].progress)
}

func (all *unfenceAttempts) cancelOverruled(t metadata.Topology) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, a := range all.byDrive {
		if a.request.overruled(t) {
			a.cancel()
		}
	}
}
