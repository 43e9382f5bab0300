package chunkstore

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/partstore/partstore/internal/vfs"
)

// This file serves processes that read a store which another process may open for writing, such as that of a backup.

// LockForReading keeps OpenDisk out of dir, but not other readers. It takes no lock where that is impossible, so its only
// error is vfs.ErrLocked.
func LockForReading(dir string) (io.Closer, error) {
	return vfs.LockShared(filepath.Join(dir, lockName))
}

// Arrangement returns a text that changes before the old place of a moved or deleted chunk becomes unreadable.
func Arrangement(dir string) string {
	var text strings.Builder
	segments, _ := os.ReadDir(filepath.Join(dir, segmentsName)) // what cannot be examined counts as absent
	for _, s := range segments {
		text.WriteString(s.Name())
	}
	if f, err := os.Open(filepath.Join(dir, tombstonesName)); err == nil { // a network mount may answer a stat from its cache
		defer f.Close()
		if info, err := f.Stat(); err == nil {
			fmt.Fprint(&text, info.Size(), info.ModTime().UnixNano())
		}
	}
	return text.String()
}
