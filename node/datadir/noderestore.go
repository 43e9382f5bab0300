package datadir

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/vfs"
)

// Names of the entries that "partctl backup restore" creates in a data directory when it restores a node from a
// backup. The command first writes the restored files to RestoringDir, and then swaps them with the node's
// existing files. It also uses RestoringDir and ReplacedPrefix on each drive.
const (
	RestoringDir        = "restoring"         // holds the restored files until they are complete
	ReplacedPrefix      = "before-restore-"   // the prefix, followed by a timestamp, of the directory that holds the files that the restore replaced
	RestoredSettingsDir = "restored-settings" // holds settings files from the backup that were not installed

	// SwapMarker is a file in RestoringDir. It exists during the swap, while old and restored files are mixed.
	SwapMarker = "swapping"
)

// Swapping reports whether a restore has begun to replace the contents of a data directory. It also returns true if
// an I/O error keeps it from finding out.
func Swapping(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, RestoringDir, SwapMarker))
	return err == nil || vfs.Inconclusive(err)
}

// CheckRestoring returns an error if a node must not start in dir because a restore into dir is unfinished. There
// is one exception: if dir already held a node before the restore, that node may start as long as the swap has not
// begun.
func CheckRestoring(dir string) error {
	_, err := os.Stat(filepath.Join(dir, RestoringDir))
	if vfs.Inconclusive(err) {
		return err
	}
	if dir != "" && err == nil && (Swapping(dir) || LacksIdentity(dir)) {
		return fmt.Errorf(`a restore into %s has not finished; wait for it, or repeat "partctl backup restore" if it was interrupted`, dir)
	}
	return nil
}
