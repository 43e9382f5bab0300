package census

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// Report is a node's backlog as it tells other nodes, so that they all show the same progress.
type Report struct {
	Drives []DriveReport `json:"drives,omitempty"`
	// NewestMove is the time of the last slot move that the census knew. Drives does not cover later moves.
	NewestMove layout.RegistryTime `json:"newest_move,omitempty"`
	// Rate is Progress.Rate for healing on the whole node.
	Rate float64 `json:"rate,omitempty"`

	Narrow Progress `json:"narrow,omitzero"`
	Scheme Progress `json:"scheme,omitzero"`
}

// DriveReport is what a drive lacked at the last census, brought up to date with what it has received since.
type DriveReport struct {
	Drive layout.DriveID `json:"store"`
	Done  int64          `json:"done,omitempty"`
	// Left can be negative if the drive has received slots that moved after Report.NewestMove.
	Left int64 `json:"left,omitempty"`
	// Blocked says that the last pass failed to heal some chunks, and that none has arrived for blockedAfter.
	Blocked bool `json:"blocked,omitempty"`
}

const blockedAfter = 30 * time.Second

// Report returns nil before the first census. It reads only memory.
func (ct *Counter) Report() *Report {
	c := ct.last.Load()
	if c == nil {
		return nil
	}
	b := c.backlog
	r := &Report{NewestMove: b.newestMove, Rate: b.heal.Rate, Narrow: b.narrow, Scheme: b.scheme}
	for _, s := range ct.cfg.Drives.List() {
		counted := b.drives[s.ID()]
		if counted.active.IsZero() { // the drive was opened after the census
			continue
		}
		healer := s.Workers().Healer
		since := counted.receivedSince(healer.Received())
		pass, _ := healer.Last()
		r.Drives = append(r.Drives, DriveReport{
			Drive:   s.ID(),
			Done:    counted.done + since,
			Left:    counted.left - since,
			Blocked: pass.Left > 0 && since == 0 && time.Since(counted.active) > blockedAfter,
		})
	}
	return r
}

// driveBacklog is the healing of one local drive, in bytes.
type driveBacklog struct {
	left, done int64
	written    int64     // the healer's total at the census
	active     time.Time // the last census at which the drive had received something, or had lacked nothing before
}

// receivedSince takes the healer's present total, which restarts when the drive is reopened.
func (d driveBacklog) receivedSince(written int64) int64 { return max(written-d.written, 0) }

// next returns the backlog at the next census. The bytes done restart from zero if the node has no work left, or if
// most of the drive's work is new.
func (d driveBacklog) next(left, written int64, nodeHasWork bool) driveBacklog {
	received := d.receivedSince(written)
	next := driveBacklog{left: left, written: written, active: d.active}
	if received > 0 || d.left == 0 {
		next.active = time.Now()
	}
	switch {
	case left > 2*d.left:
		next.done = received
	case nodeHasWork:
		next.done = d.done + received
	}
	return next
}

func newestMove(groups []layout.Group) (newest layout.RegistryTime) {
	for _, g := range groups {
		for _, m := range g.Moves {
			newest = max(newest, m.At)
		}
	}
	return newest
}
