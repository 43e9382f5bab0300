package metadata

import (
	"testing"
	"time"

	"github.com/partstore/partstore/internal/testbubble"
)

// A node that was offline receives all the entries that it missed, even if they do not fit into one message.
func TestTrimmedEntriesFollow(t *testing.T) {
	testbubble.Run(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.form(3)
		lead := w.leaders()[0]
		var away *process
		for _, p := range w.running() {
			if p != lead {
				away = p
			}
		}
		heal := w.net.block(way{lead.node.id, away.node.id}, way{away.node.id, lead.node.id})
		for i := range 3 << 20 / MaxSettingSize {
			document := make([]byte, MaxSettingSize)
			document[1] = byte(i) // byte 0 selects the format of the setting, so vary byte 1
			if err := lead.ChangeSetting(t.Context(), "b", SettingPolicy, document); err != nil {
				t.Fatal(err)
			}
		}
		heal()
		w.within(10*time.Second, "entries", func() bool { return away.fsm.applied.load() >= lead.fsm.applied.load() })
		w.becomeClean()
		w.close()
	})
}
