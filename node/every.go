package node

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// every calls do at intervals, until ctx ends or do fails.
func every(ctx context.Context, interval time.Duration, do func() error) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.EndOf(interval):
		}
		if err := do(); err != nil {
			return err
		}
	}
}
