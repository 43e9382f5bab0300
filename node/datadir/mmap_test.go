package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestADirectoryWithoutSharedMmapIsRefusedWithAdvice(t *testing.T) {
	dir := t.TempDir()
	if err := CheckMmap(dir); err != nil {
		t.Fatal(err)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the check left %v", left)
	}
	if err := os.Symlink(os.DevNull, filepath.Join(dir, lockFile)); err != nil { // mmap fails on /dev/null with the same error as on mergerfs
		t.Fatal(err)
	}
	_, err := Lock(dir)
	if err == nil || errors.Is(err, syscall.ENODEV) || !strings.Contains(err.Error(), "shared mmap") || !strings.Contains(err.Error(), "chunks_in_data_dir") {
		t.Errorf("Lock = %v", err)
	}
}
