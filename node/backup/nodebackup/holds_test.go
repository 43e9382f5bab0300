package nodebackup

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAHoldLastsWhileItIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Holds
		renewed, _ := h.Begin()
		abandoned, _ := h.Begin()
		for range 3 {
			time.Sleep(HoldTime / 2)
			if err := h.Renew(renewed); err != nil || !h.Active() {
				t.Fatalf("a renewed hold has ended: %v", err)
			}
		}
		if h.Renew(abandoned) == nil {
			t.Error("an expired hold was renewed")
		}
		if h.End(renewed); h.Active() {
			t.Error("chunks are kept without a hold")
		}
	})
}

func TestAbandonedHoldsDoNotBlockBackupsForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Holds
		for i := range maxHolds + 1 {
			if _, err := h.Begin(); (err != nil) != (i == maxHolds) {
				t.Fatalf("hold %d: %v", i, err)
			}
		}
		time.Sleep(HoldTime)
		if _, err := h.Begin(); err != nil {
			t.Error(err)
		}
	})
}
