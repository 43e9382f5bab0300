package backuprepair

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/plan"
)

// locateTimeout limits the wait for a drive's response, which comes from memory.
const locateTimeout = 5 * time.Second

// chunkSearch asks the drives which chunks they have, for one request. The registry cannot tell: it still records the
// chunks of a drive that was just erased. A chunkSearch is safe for concurrent use.
type chunkSearch struct {
	*Service
	silent sync.Map // the IDs of the drives that failed to respond, and are not asked again
}

// chunkCount describes the chunks of a part.
type chunkCount struct {
	found      int
	doubtful   bool // one of them may be damaged
	unanswered int  // chunks on drives that seem to be online but did not respond, as while their node starts
}

// needsData reports whether a part cannot be read. It reads the part only if the count leaves that open.
func (s *chunkSearch) needsData(ctx context.Context, p metadata.OwnedPart, chunks chunkCount) bool {
	switch enough := int(p.Layout.Scheme.Data); {
	case chunks.found+chunks.unanswered < enough:
		return true
	case chunks.found >= enough && !chunks.doubtful:
		return false
	}
	return !s.Readable(ctx, p)
}

// count returns a count for each part, by attempt. A part that awaits a restore has no group, and so no chunks.
func (s *chunkSearch) count(ctx context.Context, parts []metadata.OwnedPart) map[layout.AttemptID]chunkCount {
	view := s.View.Current()
	wanted := chunksByDrive(view, parts)
	drives := slices.Collect(maps.Keys(wanted))
	responses := fanout.Map(drives, func(drive layout.DriveID) []plan.Presence { return s.ask(ctx, drive, wanted[drive]) })

	counts := map[layout.AttemptID]chunkCount{}
	doubtful := map[layout.ChunkID]bool{} // has every chunk that was found
	for i, drive := range drives {
		if responses[i] == nil && view.Drives[drive].Alive {
			for _, id := range wanted[drive] {
				counts[id.Attempt] = chunkCount{unanswered: counts[id.Attempt].unanswered + 1}
			}
		}
		for j, presence := range responses[i] {
			if id := wanted[drive][j]; presence != plan.Absent {
				doubtful[id] = doubtful[id] || presence != plan.Present
			}
		}
	}
	for id, doubt := range doubtful {
		c := counts[id.Attempt]
		c.found++
		c.doubtful = c.doubtful || doubt
		counts[id.Attempt] = c
	}
	return counts
}

// chunksByDrive returns the chunks that reads would look for on each drive of an online node.
func chunksByDrive(v *layout.View, parts []metadata.OwnedPart) map[layout.DriveID][]layout.ChunkID {
	wanted := map[layout.DriveID][]layout.ChunkID{}
	for _, p := range parts {
		group, known := v.GroupOf(p.Layout)
		if !known {
			continue
		}
		for i, slot := range p.Layout.Slots {
			for _, drive := range append([]layout.DriveID{group.Slots[slot]}, group.Formers(slot)...) {
				if v.Nodes[v.Drives[drive].Node].Alive {
					wanted[drive] = append(wanted[drive], p.Layout.Chunk(i))
				}
			}
		}
	}
	return wanted
}

// ask returns the presence of each chunk, or nothing if the drive does not respond.
func (s *chunkSearch) ask(ctx context.Context, drive layout.DriveID, chunks []layout.ChunkID) (all []plan.Presence) {
	if _, silent := s.silent.Load(drive); silent {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, locateTimeout)
	defer cancel()
	for batch := range slices.Chunk(chunks, plan.MaxLocated) {
		response, err := s.Locate(ctx, drive, batch)
		if err != nil || len(response) != len(batch) {
			s.silent.Store(drive, true)
			return nil
		}
		all = append(all, response...)
	}
	return all
}
