package miniocompat

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// IsOwnEntry reports whether the node or this package may create an entry of this name in a data directory.
func IsOwnEntry(name string) bool {
	return datadir.IsOwnEntry(name) || slices.Contains([]string{pendingDir, defaultKeyMarker, kmsKeyNote, webhooksNote, expiryNote}, name)
}

// readNote returns what an earlier start noted in the data directory, or "".
func readNote(dir, name string) string {
	text, _ := textfile.Read(filepath.Join(dir, name)) // the node reports a directory that it cannot read
	return text
}

// note keeps a text for later starts. An empty text removes the file.
func (s *Server) note(name, text string) error {
	switch old, err := textfile.Read(filepath.Join(s.dir(), name)); {
	case vfs.Inconclusive(err):
		return err
	case text == old:
		return nil
	case text != "":
		return datadir.SaveNote(s.dir(), name, text+"\n")
	}
	if err := os.Remove(filepath.Join(s.dir(), name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
