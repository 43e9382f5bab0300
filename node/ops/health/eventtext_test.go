package health

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

func TestEventsAreSentences(t *testing.T) {
	drive, other := layout.DriveID{1}, layout.DriveID{2}
	node := admin.Node{ID: layout.NodeID{3}, Name: "n3", Stores: []admin.Store{{ID: drive, Dir: "/a"}, {ID: other, Dir: "/b"}}}
	fill := strings.NewReplacer("DRIVE", drive.String(), "OTHER", other.String(), "NODE", node.ID.String(), "WHO", `(token "a (b)", from ::1)`)
	for _, tc := range []struct {
		drive              *layout.DriveID
		kind, reason, want string
	}{
		{&drive, "store-duty", "dead: replaced by drive OTHER", "Drive n3:/a was marked dead: replaced by drive n3:/b."},
		{&drive, "store-missing", "/a: not mounted", "Drive n3:/a went offline: not mounted."},
		{&drive, "slots-move", "out: 2 slots to OTHER (2)", "Started to move data off n3:/a (out): 2 slots to n3:/b (2)."},
		{&drive, "slots-wait", "out: no eligible drive for 1 slot with 2048 bytes", "Data cannot move off n3:/a (out): no eligible drive for 1 slot with 2.0 KiB."},
		{&drive, "chunks-rebuilt", "missing or damaged: rebuilt 1 chunk; not written: added 2 chunks", "Drive n3:/a rebuilt 1 chunk (missing or damaged); added 2 chunks (not written)."},
		{&drive, "heal-clear", "healing is no longer blocked", "On drive n3:/a, healing is no longer blocked."},
		{nil, "slots-move", "rebalance, new drives: 1: 27 slots to OTHER", "Started to move 27 slots to n3:/b; reason: rebalance, 1 new drive."},
		{nil, "slots-move", "rebalance: 1 slot to OTHER", "Started to move 1 slot to n3:/b; reason: rebalance."},
		{nil, "finding-ends", "store_down", "Health no longer reports store_down."},
		{nil, "repair-changed", "pause", "Healing was paused."},
		{nil, "layout-changed", "set drive state store=DRIVE duty=out no_room=false WHO", "Marked drive n3:/a out WHO."},
		{nil, "layout-changed", "set drive state store=DRIVE duty=dead no_room=true WHO", "Marked drive n3:/a dead: safety checks overridden WHO."},
		{nil, "layout-changed", `add drive node=NODE path="/c no_room=true" WHO`, "Added drive n3:/c no_room=true WHO."},
		{nil, "key-changed", `set key id="K" disabled=false WHO`, `Enabled key: id "K" WHO.`},
		{nil, "user-changed", `create user name="a\" b=c" WHO`, `Created user: name "a\" b=c" WHO.`},
		{nil, "member-changed", "transfer leadership from n1 to n2 WHO", "Transferred leadership from n1 to n2 WHO."},
		{nil, "of-a-later-release", "something happened", "On n3, something happened."},
	} {
		events := []admin.Event{{Kind: tc.kind, Reason: fill.Replace(tc.reason), Node: new(node.Ref()), Store: tc.drive}}
		DescribeEvents(events, []admin.Node{node})
		if want := fill.Replace(tc.want); events[0].Text != want {
			t.Errorf("%s %q:\n got %s\nwant %s", tc.kind, tc.reason, events[0].Text, want)
		}
	}
}
