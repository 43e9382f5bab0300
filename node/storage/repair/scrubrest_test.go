package repair

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestScrubRestsOnlyForClients(t *testing.T) {
	for load, want := range map[float64]time.Duration{0: 0, 0.25: time.Second, 1: 4 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			s := NewScrub(ScrubConfig{Load: func(context.Context) float64 { return load }}, ScrubState{})
			began := time.Now()
			for range 100 {
				if err := s.rest(t.Context(), 10*time.Millisecond); err != nil {
					t.Fatal(err)
				}
			}
			if got := time.Since(began); got != want {
				t.Errorf("at load %v, a second of reading caused %s of rest, want %s", load, got, want)
			}
		})
	}
}
