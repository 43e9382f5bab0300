package nodebackup

import (
	"errors"
	"os"
	"sync"
	"testing"
)

func TestEitherThePinOrTheRemovalWins(t *testing.T) {
	d := &Dir{path: t.TempDir()}
	for n := 1; n <= 60; n++ {
		os.WriteFile(d.numbered(n, manifestSuffix), nil, 0o600)
		var pinErr, removeErr error
		var removed bool
		steps := []func(){
			func() { _, pinErr = d.pin(n, "test") },
			func() { removed, removeErr = d.removeUnlessPinned(n) },
		}
		var both sync.WaitGroup
		both.Go(steps[n%2])
		if n <= 2 { // each order occurs for certain
			both.Wait()
		}
		both.Go(steps[1-n%2])
		both.Wait()
		_, err := os.Stat(d.numbered(n, manifestSuffix))
		if removeErr != nil || removed != (err != nil) || removed && !errors.Is(pinErr, errJustDeleted) {
			t.Fatalf("backup %d: pin: %v; removed: %t, %v; manifest: %v", n, pinErr, removed, removeErr, err)
		}
	}
}
