package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestAPlanHasNoDestinationsIfAllSlotsWait(t *testing.T) {
	const moves, waits = ", at least 1m0s.\nDestinations: 3 nodes with ", " B.\nDestinations: none.\n"
	for _, tc := range []struct {
		name, leaving  string
		slots, waiting int
		want           string
	}{
		{"all slots wait", "drive", 8, 8, waits},
		{"one slot can move", "drive", 8, 7, moves},
		{"the drive has no slots", "drive", 0, 0, moves},
		{"the waiting slots may be those of another drive", "node", 8, 8, moves},
	} {
		plan := admin.StorePlan{Slots: tc.slots, Waiting: tc.waiting, Targets: 3, Room: 1 << 30, Seconds: 60}
		if got := describePlanFor(tc.leaving, plan); !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %q, want it to contain %q", tc.name, got, tc.want)
		}
	}
}

func TestAPlanWarnsOfLostNodeTolerance(t *testing.T) {
	for narrowed, want := range []bool{false, true} {
		got := describePlan(admin.StorePlan{Slots: 8, Targets: 3, Narrowed: narrowed})
		if strings.Contains(got, "will no longer tolerate a node failure") != want {
			t.Errorf("with %d narrowed groups: %s", narrowed, got)
		}
	}
}
