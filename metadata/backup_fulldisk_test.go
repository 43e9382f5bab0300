package metadata

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/partstore/partstore/internal/layout"
)

func TestARestoreReportsAFullDiskAndCanBeRepeated(t *testing.T) {
	if !inChild(t) { // Pebble leaks goroutines after a fatal error
		return
	}
	backup, err := os.ReadFile("internal/catalog/testdata/backup.golden")
	if err != nil {
		t.Fatal(err)
	}
	var failed atomic.Bool // only once, so that a restore that waits for space succeeds instead of hanging
	cfg := Config{Dir: filepath.Join(t.TempDir(), "registry"), Node: testNodeID(1), Cluster: layout.ClusterID{6}}
	cfg.fs = errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".sst") && !failed.Swap(true) {
			return syscall.ENOSPC
		}
		return nil
	}))
	_, err = RestoreBackup(bytes.NewReader(backup), cfg, Credentials{}, func(int) {})
	if !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), cfg.Dir) {
		t.Fatalf("on a full disk: got %v, want the cause and the directory", err)
	}
	if _, err := RestoreBackup(bytes.NewReader(backup), cfg, Credentials{}, func(int) {}); err != nil {
		t.Errorf("with free space: %v", err)
	}
}
