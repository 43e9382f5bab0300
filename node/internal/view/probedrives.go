package view

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object"
)

// responseTimeout is how long Unresponsive waits for a drive.
const responseTimeout = 5 * time.Second

// Unresponsive makes a trial write to each of the drives, and returns those that do not respond in time. Nothing
// else shows that an idle drive hangs.
func (tr *Tracker) Unresponsive(ctx context.Context, drives []layout.StoreID) (silent []layout.StoreID) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	trial := tr.probeFunc(object.TrialWrite)
	results := fanout.Map(drives, func(id layout.StoreID) error {
		done := make(chan error, 1)
		go func() { done <- trial(ctx, id) }() // This goroutine blocks for as long as a local drive hangs.
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	for i, err := range results {
		if errors.Is(err, context.DeadlineExceeded) {
			silent = append(silent, drives[i])
		}
	}
	return silent
}
