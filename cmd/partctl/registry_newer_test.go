package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestTheRegistryOfANewerClusterIsBackedUp(t *testing.T) {
	cluster, dir := newFakeCluster(), t.TempDir()
	cluster.version.Version = metadata.Known + 1
	for _, file := range []string{filepath.Join(dir, "good"), "-"} {
		if status, stdout, stderr := partctl(t, cluster, "registry", "backup", file); status != 0 || !strings.Contains(stdout+stderr, "only its checksums") {
			t.Errorf("backup to %s = %d: %s", file, status, stderr)
		}
	}
	if status, _, stderr := partctl(t, cluster, "registry", "verify", filepath.Join(dir, "good")); status != 0 {
		t.Errorf("verify = %d: %s", status, stderr)
	}
	cluster.broken = true
	if status, _, stderr := partctl(t, cluster, "registry", "backup", filepath.Join(dir, "bad")); status != 1 {
		t.Errorf("a damaged backup = %d: %s", status, stderr)
	}
}
