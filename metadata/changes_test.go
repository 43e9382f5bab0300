package metadata

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCommandsCountAsChangesButTicksDoNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newQuietWorld(t, 3)
		p := w.theLeader()
		time.Sleep(time.Second)
		before, applied := p.Changes(), p.fsm.applied.load()
		time.Sleep(3 * p.cfg.TickInterval)
		if p.Changes() != before || p.fsm.applied.load() == applied {
			t.Errorf("%d changes by %d ticks", p.Changes()-before, p.fsm.applied.load()-applied)
		}
		before = p.Changes()
		if newUpload(t, p, "b", "k"); p.Changes() == before {
			t.Error("an upload is no change")
		}
		w.close()
	})
}
