package main

const (
	chunkstore = "chunkstore"
	repair     = "node/storage/repair"
	powerCuts  = "TestPowerLossAnywhere|TestVisibleIsDurable|TestWriteOrder"
)

// chunkMutants break the syncing and deleting of chunks. Their tests run exactly as in scripts/test.
var chunkMutants = []mutant{
	{
		name: "a commit does not sync its segment", file: "chunkstore/lane.go",
		old:   "err := s.writer.Sync()",
		new:   "_, err := s, error(nil)",
		tests: powerCuts, in: chunkstore,
	}, {
		name: "a failed sync does not fence the drive", file: "chunkstore/lane.go",
		old:   "			return d.raiseFence(err)\n",
		new:   "			return err\n",
		tests: "TestWriteFaults", in: chunkstore,
	}, {
		name: "a new segment's directory is not synced", file: "chunkstore/segment.go",
		old:   "err = d.syncDir(path.Dir(s.path))",
		new:   "_ = path.Dir",
		tests: powerCuts, in: chunkstore,
	}, {
		name: "chunks found after a crash are not synced", file: "chunkstore/recover.go",
		old:   "if !s.unsealed || d.Fenced() != nil {",
		new:   "if true {",
		tests: powerCuts, in: chunkstore,
	}, {
		name: "a delete does not sync its tombstone", file: "chunkstore/tombstone.go",
		old:   "err := g.file.Sync();",
		new:   "err := error(nil);",
		tests: powerCuts, in: chunkstore,
	}, {
		name: "a hole covers the chunks between deleted ones", file: "chunkstore/punch.go",
		old:   "extents[i].place == (place{run.segment, run.end})",
		new:   "extents[i].segment == run.segment",
		tests: "TestDeleteAll", in: chunkstore,
	}, {
		name: "compaction deletes a chunk that it failed to copy", file: "chunkstore/compact_move.go",
		old:   "if err := m.write(s, records); err != nil {",
		new:   "if err := m.write(s, records); err != nil && false {",
		tests: "TestAFailedCompactionKeepsTheChunks|TestAMoveThatFailsLeavesNoCopy", in: chunkstore,
	}, {
		name: "moved chunks are listed in no footer", file: "chunkstore/compact_move.go",
		old:   "return m.writeDurably(s, footer, end, nil)",
		new:   "_ = footer\n	return nil",
		tests: "TestPowerLossWhileADamagedChunkIsMoved", in: chunkstore,
	}, {
		name: "moved chunks are deleted despite KeepsChunks", file: "node/storage/repair/movedchunks.go",
		old:   "a.cfg.KeepsChunks != nil && a.cfg.KeepsChunks()",
		new:   "false",
		tests: "TestFormerHolderDeletesItsChunks", in: repair,
	}, {
		name: "moved chunks are deleted although the slot is back", file: "node/storage/repair/movedchunks.go",
		old:   " || t.Groups[id.group].Slots[id.slot] != s.holder",
		new:   "",
		tests: "TestFormerHolderDeletesItsChunks", in: repair,
	}, {
		name: "moved chunks are deleted without asking the holder", file: "node/storage/repair/movedchunks.go",
		old:   "err := a.holderHas(ctx, s)",
		new:   "var err error",
		tests: "TestChunksOfWhichTheRegistryKnowsNothingReturn", in: repair,
	}, {
		name: "garbage that is still referenced is deleted", file: "node/storage/repair/garbage.go",
		old:   "if named[i] {",
		new:   "if named[i] && false {",
		tests: "TestReferencedGarbageStays", in: repair,
	}, {
		name: "garbage is deleted within its grace period", file: "node/storage/repair/garbage.go",
		old:   "if g.Since+grace > now {",
		new:   "if g.Since+0*grace > now {",
		tests: "TestGarbageWaitsOutItsGrace", in: repair,
	}, {
		name: "an orphan is deleted before its attempt is fenced", file: "node/storage/repair/orphans.go",
		old:   "if !free[s.ID.Attempt] {",
		new:   "if !free[s.ID.Attempt] && false {",
		tests: "TestOrphansAreFreedPastTheirFence", in: repair,
	}, {
		name: "a walk reports an orphan before its attempt is fenced", file: "node/storage/repair/walk.go",
		old:   "if free[id.Attempt] {",
		new:   "if free[id.Attempt] || true {",
		tests: "TestOrphansAreFreedPastTheirFence", in: repair,
	}, {
		name: "an orphan that a restore needs is deleted", file: "node/storage/repair/orphans.go",
		old:   "		pass.Needed++\n		return nil\n",
		new:   "		pass.Needed++\n",
		tests: "TestWalkFreesOnlyOrphansPastTheirFence", in: repair,
	},
}
