package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

func TestLoadExcusesASlowRegistryButNoFailedRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var check registryCheck
		for i, step := range []struct {
			result            error
			overloaded, ready bool
		}{
			{nil, false, false},
			{nil, true, true},
			{metadata.ErrUnavailable, true, true}, // the read fails after the probe
			{nil, true, false},
			{nil, true, true},
		} {
			read := func(ctx context.Context) error {
				if err := tick.Sleep(ctx, 10*time.Second); err != nil {
					return err
				}
				return step.result
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			err := check.run(ctx, read, func() bool { return step.overloaded })
			cancel()
			if (err == nil) != step.ready {
				t.Errorf("step %d: got %v, want ready = %t", i, err, step.ready)
			}
			check.background.Wait()
		}
	})
}
