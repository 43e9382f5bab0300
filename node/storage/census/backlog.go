package census

import (
	"cmp"
	"math"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/plan"
)

// backlog is the background work that remains, in bytes, according to one census (a count of all parts; see
// Counter).
type backlog struct {
	heal Progress // chunks that are missing from this node's drives and must be rebuilt or copied there
	// queued is the total size of the chunks, on any node, whose slot is still assigned to a drive that is
	// draining, out or dead. These chunks become healing work once the slot is assigned to another drive.
	queued int64
	// scheme is the progress of re-encoding in the whole cluster. A part must be re-encoded if it is in a
	// placement group that accepts no new parts.
	scheme Progress
	// narrow is the same for the parts that were written with a smaller scheme than usual.
	narrow Progress

	drives     map[layout.DriveID]driveBacklog // the share of each local drive in heal
	newestMove layout.RegistryTime
}

// lacks adds bytes that are missing from a local drive.
func (b *backlog) lacks(drive layout.DriveID, bytes int64) {
	b.heal.Left += bytes
	b.drives[drive] = driveBacklog{left: b.drives[drive].left + bytes}
}

// idle reports whether there is no work whose progress has to be measured.
func (b *backlog) idle() bool { return b.heal == Progress{} && b.scheme == Progress{} && b.queued == 0 }

// Progress describes one kind of background work, such as healing. Left and Done are in bytes. Done and Seconds
// restart from zero when a census finds that no work remains; see backlogCounter.end for an exception.
type Progress struct {
	Left    int64   `json:"left"`
	Done    int64   `json:"done"`
	Seconds float64 `json:"seconds"` // time that it took to process the Done bytes, excluding intervals without progress
	// Rate is a moving average of the bytes done per second. It is 0 until the work has run long enough to be
	// measured.
	Rate float64 `json:"rate,omitempty"`

	working bool // true if Done increased since the previous census
}

// Pace returns the average number of bytes done per second since the work began, or 0 if that is unknown.
func (p Progress) Pace() float64 {
	if p.Seconds <= 0 {
		return 0
	}
	return float64(p.Done) / p.Seconds
}

// backlogCounter measures progress by comparing the backlog of each census with that of the previous census. Each
// census uses it in three steps: it calls begin, which prepares the backlogScan in the field `scan`; it computes
// its backlog with that backlogScan; and it passes the backlog to the method `end`.
type backlogCounter struct {
	cfg Config

	last    backlog
	at      time.Time // when `last` was computed, or when Counter.Run last confirmed that it is still valid
	written int64     // total bytes that healing had written on this node when `last` was computed

	scan        backlogScan                    // for the census in progress
	scanWritten map[layout.DriveID]healerBytes // what each healer had written when that census began
}

// healerBytes are the totals of one healer. They differ by the chunks in progress, which a census finds missing.
type healerBytes struct{ committed, received int64 }

func (c *backlogCounter) begin() {
	c.scan = backlogScan{view: c.cfg.View.Current(), own: map[layout.DriveID]chunkIndex{}, leaving: map[layout.DriveID]bool{}}
	c.scanWritten = map[layout.DriveID]healerBytes{}
	for _, s := range c.cfg.Drives.List() {
		c.scan.own[s.ID()] = s
		healer := s.Workers().Healer
		c.scanWritten[s.ID()] = healerBytes{committed: healer.Written(), received: healer.Received()}
	}
	topology, _ := c.cfg.Registry.LocalTopology()
	for _, drive := range topology.DriveStates {
		c.scan.leaving[drive.Drive] = drive.State != metadata.DriveIn
	}
}

// chunkIndex is the in-memory index of a local drive.
type chunkIndex interface {
	Size(layout.ChunkID) (size int64, present bool)
	Usage() chunkstore.Usage
}

// backlogScan computes a backlog from the layouts of parts, without any I/O. A part's layout says in which group
// and slots its chunks are, and which of them are durable. The map `own` holds this node's drives. The map
// `leaving` is true for every drive in the cluster that is draining, out or dead.
type backlogScan struct {
	view    *layout.View
	own     map[layout.DriveID]chunkIndex
	leaving map[layout.DriveID]bool
}

// estimate computes the backlog from tallies, each of which counts the parts that share a layout.
//
// It does not look up individual chunks, so it estimates the bytes that a local drive lacks as the larger of two
// values:
//
//   - The size of the chunks that belong on the drive, but that the registry does not record as durable.
//   - The number of chunks that the drive should have minus the number that it has, multiplied by the average
//     chunk size. The drive also has the chunks of the slots that are leaving it.
func (s *backlogScan) estimate(tallies []layout.Tally) (b backlog) {
	type expected struct{ chunks, bytes, notDurable, leaving int64 }
	b.drives = map[layout.DriveID]driveBacklog{}
	drives := map[layout.DriveID]*expected{}
	for id := range s.own {
		drives[id] = &expected{}
	}
	plan.EachTally(tallies, s.view.Groups, func(g layout.Group, t layout.Tally) {
		typical := t.Layout
		typical.Size = t.Bytes / max(t.Parts, 1)
		if g.Old {
			b.scheme.Left += t.Bytes
		} else if typical.NarrowIn(g.Purpose) {
			b.narrow.Left += t.Bytes
		}
		for i, slot := range t.Layout.Slots {
			if origin := g.Origin(slot); origin != g.Slots[slot] && drives[origin] != nil {
				drives[origin].leaving += t.Parts
			}
			if holder := g.Slots[slot]; s.leaving[holder] {
				b.queued += t.ChunkBytes
			} else if e := drives[holder]; e != nil {
				e.chunks, e.bytes = e.chunks+t.Parts, e.bytes+t.ChunkBytes
				if !t.Layout.IsDurable(i) {
					e.notDurable += t.ChunkBytes
				}
			}
		}
	})
	for id, e := range drives {
		if e.chunks > 0 {
			absent := float64(e.chunks+e.leaving-int64(s.own[id].Usage().Chunks)) / float64(e.chunks)
			b.lacks(id, max(e.notDurable, int64(min(absent, 1)*float64(e.bytes))))
		}
	}
	return b
}

// missing returns the drives of this node that lack their chunk of the part with layout l. It ignores drives in
// s.leaving.
func (s *backlogScan) missing(l layout.Layout) (drives []layout.DriveID) {
	group, known := s.view.GroupOf(l)
	if !known {
		return nil
	}
	for i, slot := range l.Slots {
		if drive := s.own[group.Slots[slot]]; drive != nil && !s.leaving[group.Slots[slot]] {
			if _, present := drive.Size(l.Chunk(i)); !present {
				drives = append(drives, group.Slots[slot])
			}
		}
	}
	return drives
}

// end completes b, the backlog of the current census, by filling in how much work has been done and how fast. It
// stores the result for comparison with the next census, and returns it.
//
// A node's healing progress normally restarts from zero when no work is left, but not while slots are moving
// anywhere in the cluster. Otherwise the bytes done, summed over all nodes, would drop each time a node finished
// its share of the moves.
func (c *backlogCounter) end(b backlog) backlog {
	var written int64
	for id, total := range c.scanWritten {
		written += total.received
		left := max(b.drives[id].left-(total.received-total.committed), 0)
		b.drives[id] = c.last.drives[id].next(left, total.received, b.heal.Left > 0)
	}
	b.newestMove = newestMove(c.scan.view.Groups)
	seconds := time.Since(c.at).Seconds()
	if !c.at.IsZero() && (b.heal.Left+b.queued > 0 || admin.CountGroups(c.scan.view).Moving > 0) {
		b.heal.advance(c.last.heal, max(written-c.written, 0), seconds)
	}
	if !c.at.IsZero() && b.scheme.Left > 0 {
		b.scheme.advance(c.last.scheme, max(0, c.last.scheme.Left-b.scheme.Left), seconds)
	}
	if !c.at.IsZero() && b.narrow.Left > 0 {
		b.narrow.advance(c.last.narrow, max(0, c.last.narrow.Left-b.narrow.Left), seconds)
	}
	c.last, c.at, c.written = b, time.Now(), written
	return b
}

// rateWindow is the time constant of the moving average in Progress.Rate.
const rateWindow = 20 * time.Second

// advance sets p to the earlier progress, `before`, plus one more interval. In that interval, `done` bytes were
// processed in the given number of seconds. p.Left must already be set. An interval in which nothing was done,
// such as a pause, affects neither Pace nor Rate.
func (p *Progress) advance(before Progress, done int64, seconds float64) {
	p.Done, p.Seconds = before.Done+done, before.Seconds
	if done > 0 {
		p.Seconds += seconds
	}
	p.working = done > 0
	if p.Rate = before.Rate; p.working && before.working && before.Left > 0 && p.Left > 0 { // update Rate only if the work ran for the whole interval
		rate := float64(done) / seconds
		p.Rate = rate + (cmp.Or(before.Rate, rate)-rate)*math.Exp(-seconds/rateWindow.Seconds())
	}
}
