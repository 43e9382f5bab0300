package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/safety"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// Presence says whether a drive has a chunk. Nodes exchange the values, so they must not change.
type Presence uint8

// The values of Presence.
const (
	Absent  Presence = iota
	Unknown          // the chunk may be damaged, or the drive did not say
	Present
	Damaged // at least one block has failed a check
)

// MaxLocated is the most chunks that a Locator is asked for at a time.
const MaxLocated = 2048

// Locator returns the presence of each chunk on a drive.
type Locator func(context.Context, layout.DriveID, []layout.ChunkID) ([]Presence, error)

// PartLister lists the registry's part records.
type PartLister interface {
	object.GarbageLister
	AllParts(after *metadata.OwnedPart, limit int) ([]metadata.OwnedPart, error)
}

// partSearch looks for parts that a loss would make unreadable. Where the registry does not say which drive has a
// chunk, it asks the drives.
type partSearch struct {
	safety.Cluster
	Parts       PartLister
	Locate      Locator
	loss        safety.Loss
	now, left   *layout.View             // the proven drives before and after the loss
	lostUploads map[layout.UploadID]bool // have a part that a node has failed to read
	mayBeWorse  bool                     // according to the tallies

	complete    bool // every part was examined
	unreadable  int64
	recoverable int64
	undecided   int64

	// These describe only the parts that depend on the lost drives.
	lost        int64
	offline     map[string]bool // other drives that the lost parts need
	unhealed    bool            // a lost part lacks a chunk on a drive that is online
	unconfirmed map[string]bool // drives that may or may not keep a part readable
	receiving   map[string]bool // lost drives that may get chunks which a part needs
}

// run stops as soon as the answer is known, or ctx ends.
func (s *partSearch) run(ctx context.Context) error {
	s.offline, s.unconfirmed, s.receiving = map[string]bool{}, map[string]bool{}, map[string]bool{}
	discards := object.NewDiscardFilter(s.Parts)
	for after := (*metadata.OwnedPart)(nil); !s.finished() && ctx.Err() == nil; {
		page, err := s.Parts.AllParts(after, MaxLocated)
		if err != nil {
			return err
		}
		if s.complete = len(page) < MaxLocated; !s.complete {
			after = new(page[len(page)-1])
		}
		doubtful, err := discards.Live(slices.DeleteFunc(page, s.provenReadable))
		if err != nil {
			return err
		}
		located := s.locate(ctx, doubtful)
		for _, p := range doubtful {
			s.examine(p, located)
		}
	}
	return nil
}

func (s *partSearch) finished() bool {
	return s.complete || s.lost > 0 || !s.mayBeWorse && s.recoverable > 0
}

// provenReadable is also true for a part in a group that is newer than the question.
func (s *partSearch) provenReadable(p metadata.OwnedPart) bool {
	g, known := s.left.GroupOf(p.Layout)
	return !known || s.left.PartSpare(g, p.Layout) >= 0
}

// holders returns the drives on which a read looks for chunk i. The last one is the drive that the chunk belongs on.
func (s *partSearch) holders(l layout.Layout, i int) []layout.DriveID {
	g, slot := s.Groups[layout.Resolve(s.Groups, l)], l.Slots[i]
	if g.Slots[slot].IsZero() {
		return nil
	}
	return append(g.Formers(slot), g.Slots[slot])
}

// recorded reports whether the registry proves that chunk i exists, and whether it is on a drive that remains.
func (s *partSearch) recorded(l layout.Layout, i int) (proven, remains bool) {
	g, _ := s.left.GroupOf(l)
	if s.left.ReachesChunk(g, l, i) {
		return true, true
	}
	return s.now.ReachesChunk(g, l, i) && !g.Unsettled(l.Slots[i]), false
}

// locations are the responses of the drives. A drive that was not asked, or did not respond, has no entry.
type locations map[layout.DriveID]map[layout.ChunkID]Presence

func (s *partSearch) locate(ctx context.Context, parts []metadata.OwnedPart) locations {
	wanted := map[layout.DriveID][]layout.ChunkID{}
	for _, p := range parts {
		for i := range p.Layout.Slots {
			if proven, _ := s.recorded(p.Layout, i); proven {
				continue
			}
			for _, id := range s.holders(p.Layout, i) {
				if d := s.Drive(id); !d.Offline && !d.Unreliable(s.loss) {
					wanted[id] = append(wanted[id], p.Layout.Chunk(i))
				}
			}
		}
	}
	ids, located := slices.Collect(maps.Keys(wanted)), locations{}
	responses := fanout.Map(ids, func(id layout.DriveID) map[layout.ChunkID]Presence { return s.ask(ctx, id, wanted[id]) })
	for i, id := range ids {
		located[id] = responses[i]
	}
	return located
}

// ask leaves out the chunks for which the drive gave no response.
func (s *partSearch) ask(ctx context.Context, id layout.DriveID, chunks []layout.ChunkID) map[layout.ChunkID]Presence {
	found := make(map[layout.ChunkID]Presence, len(chunks))
	for batch := range slices.Chunk(chunks, MaxLocated) {
		response, err := s.Locate(ctx, id, batch)
		if err != nil || len(response) != len(batch) {
			break
		}
		for i, chunk := range batch {
			found[chunk] = response[i]
		}
	}
	return found
}

func (s *partSearch) presence(id layout.DriveID, chunk layout.ChunkID, located locations) Presence {
	if p, responded := located[id][chunk]; responded {
		return p
	}
	if s.Drive(id).Offline && !s.loss.Has(id) {
		return Absent
	}
	return Unknown
}

// chunkCount sorts the chunks of one part.
type chunkCount struct {
	left       int  // on a drive that remains
	unknown    int  // perhaps on a drive that remains
	gone       int  // not known to remain, and perhaps on a lost drive
	goneIntact int  // those of the gone chunks that are known to be intact
	away       int  // perhaps on another drive that is offline
	damaged    bool // one of the unknown chunks lacks a block

	offline, unconfirmed []string // names of drives
	receiving            []string // for each chunk in left that is moving to a lost drive, the name of that drive
	unhealed             bool
}

func (s *partSearch) count(l layout.Layout, located locations) (c chunkCount) {
	for i := range l.Slots {
		switch proven, remains := s.recorded(l, i); {
		case remains:
			c.left++
		case proven:
			c.gone++
			c.goneIntact++
		default:
			s.countLocated(&c, l.Chunk(i), s.holders(l, i), located)
		}
	}
	return c
}

func (s *partSearch) countLocated(c *chunkCount, chunk layout.ChunkID, holders []layout.DriveID, located locations) {
	var offline, unconfirmed []string
	gone, intact, away, damaged := false, false, false, 0
	for _, id := range holders {
		switch d, p := s.Drive(id), s.presence(id, chunk, located); {
		case s.loss.Has(id):
			gone, intact = gone || p != Absent, intact || p == Present
		case p == Present:
			c.left++
			if target := s.Drive(holders[len(holders)-1]); s.loss.Has(target.ID) && !target.Offline && !target.Fenced {
				c.receiving = append(c.receiving, target.Name())
			}
			return
		case p != Absent:
			unconfirmed = append(unconfirmed, d.Name())
			if p == Damaged {
				damaged++
			}
		case d.Offline:
			away = true
			if !d.Dead {
				offline = append(offline, d.Name())
			}
		}
	}
	if len(unconfirmed) > 0 {
		c.unknown++
		c.damaged = c.damaged || damaged == len(unconfirmed)
	}
	if away {
		c.away++
	}
	if gone {
		c.gone++
	}
	if intact {
		c.goneIntact++
	}
	c.unhealed = c.unhealed || !gone && len(holders) > 0 && len(offline)+len(unconfirmed) == 0
	c.offline, c.unconfirmed = append(c.offline, offline...), append(c.unconfirmed, unconfirmed...)
}

func (s *partSearch) examine(p metadata.OwnedPart, located locations) {
	c, needed := s.count(p.Layout, located), int(p.Layout.Scheme.Data)
	// `most` is how many shards of the worst stripe can remain. Damage to several chunks may be in different stripes.
	most := c.left + c.unknown
	if c.damaged {
		most--
	}
	// A stop takes nothing from a part that cannot be read now. A permanent loss does, if the part could come back.
	recoverable := most+c.gone+c.away >= needed
	depends := c.gone > 0 && (most+c.gone >= needed || s.loss.Permanent && recoverable)
	switch {
	case c.left-len(c.receiving) >= needed: // a move can end between the verdict and the loss
	case s.lostUploads[p.Upload] && len(s.loss.Drives) > 0 && c.left+c.goneIntact < needed:
		s.unreadable++
	case most >= needed:
		s.undecided++
		addAll(s.receiving, c.receiving)
		if depends {
			addAll(s.unconfirmed, c.unconfirmed)
		}
	default:
		s.unreadable++
		if recoverable {
			s.recoverable++
		}
		if depends {
			s.lost++
			s.unhealed = s.unhealed || c.unhealed || c.damaged
			addAll(s.offline, c.offline)
		}
	}
}

func addAll(set map[string]bool, names []string) {
	for _, name := range names {
		set[name] = true
	}
}

func (s *partSearch) outlook() safety.Outlook {
	o := safety.Outlook{Unreadable: s.unreadable, Recoverable: s.recoverable, AllReadable: s.complete && s.unreadable+s.undecided == 0}
	switch {
	case s.lost > 0:
		o.Problem = s.describeLost()
	case len(s.unconfirmed) > 0:
		o.Unchecked = true
		o.Problem = safety.NotChecked + "some parts would depend on chunks that cannot be confirmed on " +
			safety.ListDrives(s.unconfirmed) + `; see "partctl health"`
	case len(s.receiving) > 0:
		o.Unchecked = true
		o.Problem = safety.NotChecked + "some parts would depend on chunks that are moving to " + safety.ListDrives(s.receiving) +
			`; try again when "partctl repair status" shows that the move has ended`
	case !s.complete && s.mayBeWorse:
		o.Unchecked = true
		o.Problem = safety.NotChecked + "chunks are being moved, healed or checked, and there are too many parts to examine each; " +
			`try again after "partctl wait --for clean"`
	}
	return o
}

func (s *partSearch) describeLost() string {
	text := fmt.Sprintf("%d parts would be unreadable", s.lost)
	if s.lost == 1 {
		text = "1 part would be unreadable"
	}
	if !s.complete {
		text = "at least " + text
	}
	if s.unhealed {
		text += "; some chunks are not healed yet"
	}
	if len(s.offline) > 0 {
		text += "; also offline: " + safety.ListDrives(s.offline)
	}
	return text
}
