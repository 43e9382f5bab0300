package journal

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A mirror whose drive hangs delays one write by the timeout. It is then detached, and does not delay later
// writes.
func TestAHangingMirrorIsDetached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lost []error
		const mirrorTimeout = 5 * time.Second
		m := &mirror{timeout: func(time.Duration) time.Duration { return mirrorTimeout }, lost: func(err error) { lost = append(lost, err) }}
		answers, stored := make(chan struct{}), 0
		write := func() time.Duration {
			start := time.Now()
			err := m.writeBoth(func(*Journal) error { <-answers; return nil }, func() error { stored++; return nil })
			if err != nil {
				t.Error(err)
			}
			return time.Since(start)
		}
		if took := write(); took != mirrorTimeout {
			t.Errorf("the first write took %s, want %s", took, mirrorTimeout)
		}
		if took := write(); took != 0 || stored != 2 || len(lost) != 1 || !errors.Is(lost[0], ErrMirrorLate) {
			t.Errorf("the second took %s; %d stored; lost: %v", took, stored, lost)
		}
		close(answers)
		m.writes.Wait()
	})
}
