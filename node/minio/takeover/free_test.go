package takeover

import (
	"errors"
	"os"
	"testing"
	"time"
)

func TestAnInterruptedRetirementIsNotTakenForMinIO(t *testing.T) {
	dir, past := t.TempDir(), time.Now().Add(-time.Hour)
	// A folder in place of the file stops retire just before the rename, as a crash would.
	format := systemPath(dir, "format.json")
	if err := errors.Join(os.MkdirAll(format, 0o700), os.Chtimes(systemPath(dir), past, past)); err != nil {
		t.Fatal(err)
	}
	s := state{Activity: activity(dir)}
	if err := retire(dir); err == nil || s.isOutdated(dir) {
		t.Fatalf("want an error and an unchanged volume: %v", err)
	}
	if err := errors.Join(os.Remove(format), retire(dir)); err != nil || !isRetired(dir) {
		t.Fatalf("the second attempt: %v", err)
	}
	if left, _ := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("left in the volume: %v", left)
	}
}
