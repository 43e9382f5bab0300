// Package statefile saves the progress of background tasks in small JSON files, so that the tasks can resume after
// a restart. A file is always replaced as a whole, by renaming a temporary file.
package statefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"

	"github.com/partstore/partstore/internal/vfs"
)

// Read returns the state that was saved in file, or the zero value if there is no such file.
func Read[S any](file string) (S, error) {
	var s, none S
	b, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return none, nil
	}
	if err != nil {
		return none, err
	}
	if err := json.Unmarshal(b, &s); err != nil {
		return none, fmt.Errorf("%s is damaged: %w", file, err)
	}
	return s, nil
}

// Load is like Read, but logs an error and returns the zero value. Use it only for a task that can safely start from
// the beginning.
func Load[S any](log *slog.Logger, file string) S {
	s, err := Read[S](file)
	if err != nil {
		log.Warn("cannot read the saved progress of a background task; it starts from the beginning", "file", file, "err", err)
	}
	return s
}

// Save writes s to file as JSON, without an fsync. After a power loss, the file may be outdated or invalid, and
// the task then repeats some of its work. Each drive's scrub saves after every page, and those syncs would delay the Raft log.
func Save(file string, s any) error {
	b, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", b, 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// SaveDurably is like Save, but syncs the file and its directory, so that the state survives a power loss.
func SaveDurably(file string, s any) error {
	return vfs.ReplaceFileFunc(vfs.OS{}, file, file+".new", func(w io.Writer) error { return json.NewEncoder(w).Encode(s) })
}
