package vfs

import (
	"os"
	"path/filepath"
	"testing"
)

func TestUncachedTellsWhichPagesNeedARead(t *testing.T) {
	const size = 64 << 20
	file, err := os.Create(filepath.Join(t.TempDir(), "sparse"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteAt([]byte{1}, size); err != nil {
		t.Fatal(err)
	}
	f := &osFile{File: file}
	if written, hole := Uncached(f, size), Uncached(f, 1); written || !hole {
		t.Errorf("uncached: %t for the byte just written, %t for a byte never read", written, hole)
	}
}
