package tick

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"
)

const (
	// conflictTimeout is half of the 60 seconds that most clients and proxies wait for a response.
	conflictTimeout = 30 * time.Second

	firstConflictPause = 2 * time.Millisecond
	// maxConflictPause is short, so that a request that has lost often still gets many attempts against newer ones.
	maxConflictPause = 250 * time.Millisecond
)

// RetryConflicts calls attempt again while it fails with conflict, which must mean that a concurrent change came
// first and that it is safe to try again. Random pauses keep the competitors apart. It returns the conflict once
// 30 seconds have passed since the first one, and never interrupts an attempt.
func RetryConflicts(ctx context.Context, conflict error, attempt func() error) error {
	err := attempt()
	if !errors.Is(err, conflict) {
		return err
	}
	deadline := time.Now().Add(conflictTimeout)
	backoff := Backoff{First: firstConflictPause, Max: maxConflictPause}
	for pause := backoff.First; errors.Is(err, conflict) && time.Now().Before(deadline); pause = backoff.Next(pause) {
		if err := Sleep(ctx, rand.N(pause)); err != nil {
			return err
		}
		err = attempt()
	}
	return err
}
