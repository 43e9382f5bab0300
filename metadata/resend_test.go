package metadata

import (
	"testing"
	"testing/synctest"
	"time"
)

// The first write after a quiet time may find that the leader's connections are gone.
func TestAnEntryThatWasLostIsSentAgainSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newQuietWorld(t, 3)
		for range 10 {
			time.Sleep(7 * time.Second)
			lead, began := w.theLeader(), time.Now()
			for _, p := range w.running() {
				p.transport.HangUp()
			}
			newUpload(t, lead, "b", "k")
			if took := time.Since(began); took > 2*lead.cfg.HeartbeatTimeout {
				t.Errorf("a write took %s", took)
			}
		}
		w.close()
	})
}
