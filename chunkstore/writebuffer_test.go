package chunkstore_test

import (
	"runtime"
	"testing"

	"github.com/partstore/partstore/internal/vfs"
)

func TestSmallWritersHoldLittleMemory(t *testing.T) {
	heap := func() int64 {
		runtime.GC()
		runtime.GC() // the second collection empties the pools
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	d := openMem(t, vfs.NewMem())
	before := heap()
	writers := writeInTurns(t, d, 128, 1024)
	if held := heap() - before; held > 8*mib {
		t.Errorf("128 writers of 1 KiB hold %d bytes", held)
	}
	commitAndCompare(t, d, writers, 1024)
}
