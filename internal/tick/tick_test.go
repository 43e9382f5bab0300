package tick

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestIntervalsEndTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := <-EndOf(2 * time.Second)
		long := EndOf(2 * time.Second)
		time.Sleep(1300 * time.Millisecond)
		if a, b := <-EndOf(time.Second), <-long; !a.Equal(b) || a.Sub(began) != 2*time.Second {
			t.Errorf("they end after %s and %s, want 2s", a.Sub(began), b.Sub(began))
		}
	})
}

func TestWakeNeverBlocks(t *testing.T) {
	c := make(chan struct{}, 1)
	Wake(c)
	Wake(c)
	if len(c) != 1 {
		t.Error("no wake-up is pending")
	}
}
