package nodebackup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/vfs"
)

// withdrawnSuffix replaces manifestSuffix while pruning looks for a pin that has arrived at the last moment.
const withdrawnSuffix = ".gone"

// longestRead is how long the pin of an extraction lasts, in case that command was killed.
const longestRead = 7 * 24 * time.Hour

func (p Pin) isOld() bool { return !p.Since.IsZero() && time.Since(p.Since).Abs() >= longestRead }

func isPinned(pins []Pin, number int) bool {
	return slices.ContainsFunc(pins, func(p Pin) bool { return p.Backup == number })
}

// exceptRestoring returns the backups among numbers that no restore has pinned.
func (d *Dir) exceptRestoring(numbers []int) ([]int, error) {
	pins, err := d.Pins()
	if err != nil {
		return nil, err
	}
	pins = slices.DeleteFunc(pins, Pin.ofExtraction)
	return slices.DeleteFunc(slices.Clone(numbers), func(n int) bool { return isPinned(pins, n) }), nil
}

// removeUnlessPinned deletes the manifest of a backup that had no pin a moment ago.
func (d *Dir) removeUnlessPinned(number int) (removed bool, _ error) {
	if err := d.leaveOneManifest(number); err != nil {
		return false, err
	}
	manifest := d.numbered(number, manifestSuffix)
	err := os.Rename(manifest, d.numbered(number, withdrawnSuffix))
	if isFull(err) { // the directory takes no new name, and so no pin either
		err = os.Remove(manifest)
		return err == nil, err
	}
	if err != nil {
		return false, err
	}
	return d.finishRemoval(number)
}

// leaveOneManifest removes the copy of a manifest, or puts it in the place of a damaged or missing manifest.
func (d *Dir) leaveOneManifest(number int) error {
	f := d.manifestFile(number)
	_, err := readManifest(f.path, number)
	if isUnusable(err) {
		err = os.Rename(f.copyPath(), f.path)
	} else {
		err = os.Remove(f.copyPath())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// finishRemoval deletes a withdrawn manifest, or puts it back if its backup is pinned.
func (d *Dir) finishRemoval(number int) (removed bool, _ error) {
	manifest, withdrawn := d.numbered(number, manifestSuffix), d.numbered(number, withdrawnSuffix)
	pins, err := d.Pins()
	if err != nil {
		return false, err
	}
	reused, err := vfs.Exists(manifest) // an older release may have given its number to a new backup
	if err != nil {
		return false, err
	}
	if isPinned(pins, number) && !reused {
		return false, os.Rename(withdrawn, manifest)
	}
	err = os.Remove(withdrawn)
	return err == nil, err
}

// finishRemovals completes the removals that were interrupted. Until then, no data may be deleted.
func (d *Dir) finishRemovals() error {
	numbers, err := d.numbersWith(withdrawnSuffix)
	if err != nil {
		return err
	}
	for _, n := range numbers {
		if _, err := d.finishRemoval(n); err != nil {
			return err
		}
	}
	return nil
}

// explainPins adds the pins to the error of a backup that does not fit.
func explainPins(err error, pins []Pin) error {
	for _, p := range pins {
		err = fmt.Errorf("%w\n%s", err, p.Describe())
	}
	return err
}
