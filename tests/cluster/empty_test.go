package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// TestAnEmptyNodeTakesLittleSpace checks how much of its drive a node uses before it stores anything. Its reserves
// grow with the stored data.
func TestAnEmptyNodeTakesLittleSpace(t *testing.T) {
	testtier.Gate(t)
	const nodes = 3
	c := startNodes(t, nodes, smallScheme)
	const most = 32 << 20
	for i := range nodes {
		var total int64
		err := filepath.WalkDir(c.Dir(i+1), func(path string, _ fs.DirEntry, err error) error {
			info, statErr := os.Lstat(path)
			if errors.Is(err, fs.ErrNotExist) || errors.Is(statErr, fs.ErrNotExist) {
				return nil // gone meanwhile
			}
			if err := errors.Join(err, statErr); err != nil {
				return err
			}
			total += info.Sys().(*syscall.Stat_t).Blocks * 512
			return nil
		})
		if err != nil || total > most {
			t.Errorf("node %d takes %d KiB, want %d at most; %v", i+1, total>>10, most>>10, err)
		}
	}
}
