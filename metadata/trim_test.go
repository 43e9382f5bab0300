package metadata

import (
	"testing"
	"testing/synctest"
	"time"
)

// A node that was offline receives all the entries that it missed, even if they do not fit into one message.
func TestTrimmedEntriesFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.form(3)
		lead := w.leaders()[0]
		var offline *process
		for _, p := range w.running() {
			if p != lead {
				offline = p
			}
		}
		heal := w.net.block(direction{lead.node.id, offline.node.id}, direction{offline.node.id, lead.node.id})
		for i := range 3 << 20 / MaxSettingSize {
			document := make([]byte, MaxSettingSize)
			document[1] = byte(i) // byte 0 selects the format of the setting, so vary byte 1
			if err := lead.ChangeSetting(t.Context(), "b", SettingPolicy, document); err != nil {
				t.Fatal(err)
			}
		}
		heal()
		w.within(10*time.Second, "entries", func() bool { return offline.fsm.applied.load() >= lead.fsm.applied.load() })
		w.awaitRecovery()
		w.close()
	})
}
