// Package statefile keeps the progress of background work in small JSON files, so that the work
// continues after a restart. A file is always replaced as a whole.
package statefile

import (
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/vfs"
)

// Load returns the zero state if there is none, or none that can be read:
// then the worker begins anew.
func Load[S any](log *slog.Logger, file string) S {
	var s, none S
	b, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err != nil {
		if !errors.Is(err, os.ErrNotExist) {
			log.Warn("cannot read the saved progress of a background task; it starts from the beginning", "file", file, "err", err)
		}
		return none
	}
	return s
}

// Save is not synced: a power loss costs some chunks being read again.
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

// SaveDurably differs from Save in that it survives a power loss.
func SaveDurably(file string, s any) error {
	f, err := os.OpenFile(file+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(f).Encode(s), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), file); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(filepath.Dir(file))
}
