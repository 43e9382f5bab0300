package datadir

import (
	"fmt"
	"os"
	"path/filepath"
)

// Names that "partctl backup restore" uses in a data directory, and the first two on each drive.
const (
	RestoringDir        = "restoring"         // the restored files, until they are complete
	ReplacedPrefix      = "before-restore-"   // and a time: what was there before
	RestoredSettingsDir = "restored-settings" // settings that were not put in their places

	// SwapMarker is a file in RestoringDir. It exists while old and restored files are mixed.
	SwapMarker = "swapping"
)

// Swapping reports whether a restore has begun to replace the contents of a data directory.
func Swapping(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, RestoringDir, SwapMarker))
	return err == nil
}

// CheckRestoring refuses a data directory in which a restore has not finished, unless the node
// that was there before is still untouched.
func CheckRestoring(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, RestoringDir)); dir != "" && err == nil && (Swapping(dir) || LacksIdentity(dir)) {
		return fmt.Errorf(`a restore into %s has not finished; wait for it, or repeat "partctl backup restore" if it was interrupted`, dir)
	}
	return nil
}
