package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestGCStatusShowsSpaceThatAwaitsCompaction(t *testing.T) {
	for uncompacted, shown := range map[int64]bool{0: false, 4096: false, 290 << 20: true} {
		var out strings.Builder
		printGarbage(&out, admin.GarbageStatus{Stores: []admin.GarbageShare{{Freed: &admin.Amount{Chunks: 1, Bytes: 293 << 20}, UncompactedBytes: uncompacted}}})
		if strings.Contains(out.String(), "up to "+size(uncompacted)+" still on the drive") != shown {
			t.Errorf("with %d bytes:\n%s", uncompacted, &out)
		}
	}
}
