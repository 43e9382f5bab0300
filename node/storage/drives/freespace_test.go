package drives

import (
	"testing"

	"github.com/partstore/partstore/chunkstore"
)

// TestFillLevels checks the fill level of a 10 GiB drive as its free space falls and rises. The table gives the
// free space in units of 0.01 GiB, so the capacity is 1000 units.
func TestFillLevels(t *testing.T) {
	const unit = 1 << 30 / 100
	level := fillLow
	for _, step := range []struct {
		free int64
		want fillLevel
	}{
		{1000, fillLow}, {201, fillLow}, {199, fill80}, {203, fill80}, {99, fill90}, {1, fill90}, {0, fillFull},
		{3, fillFull}, // too little was freed for the level to fall
		{20, fill90}, {103, fill90}, {120, fill80}, {0, fillFull}, {500, fillLow},
	} {
		level = level.next(chunkstore.Space{CapacityBytes: 1000 * unit, FreeBytes: step.free * unit})
		if level != step.want {
			t.Errorf("with %d free: %s, want %s", step.free, level, step.want)
		}
	}
}
