package admin_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func TestWhatKeepsTheVersion(t *testing.T) {
	member := func(name string, knows metadata.Version) admin.UpgradeMember {
		return admin.UpgradeMember{NodeRef: admin.NodeRef{Name: name}, Knows: knows, Pledged: min(1, knows)}
	}
	held := member("c", 2)
	held.Holds = true
	for _, tc := range []struct {
		members        []admin.UpgradeMember
		common, newest metadata.Version
		waits          string
	}{
		{nil, 0, 1, ""},
		{[]admin.UpgradeMember{member("a", 1), member("b", 1)}, 1, 1, ""},
		{[]admin.UpgradeMember{member("a", 1), member("b", 0)}, 0, 1, ""},
		{[]admin.UpgradeMember{member("a", 2), member("b", 2)}, 2, 2, ""},
		{[]admin.UpgradeMember{member("a", 2), member("b", 3)}, 2, 3, "a runs an older release"},
		{[]admin.UpgradeMember{member("a", 2), member("b", 1), member("d", 1), member("e", 0)}, 0, 2, "b, d run an older release; e is offline"},
		{[]admin.UpgradeMember{member("a", 2), held}, 2, 2, `held by an operator until "partctl upgrade --release"`},
	} {
		u := admin.Upgrade{Version: 1, Members: tc.members}
		if u.Assess(); u.Common() != tc.common || u.Newest != tc.newest || u.Waits != tc.waits {
			t.Errorf("%+v: all know %d, newest %d, waits %q; want %d, %d, %q", tc.members, u.Common(), u.Newest, u.Waits, tc.common, tc.newest, tc.waits)
		}
	}
}

// A feature that some nodes do not support yet is refused, and the error names those nodes.
func TestARefusalNamesTheNodesInItsWay(t *testing.T) {
	f := &fakeService{err: fmt.Errorf("%w: a reason", metadata.ErrNotYet), version: admin.Upgrade{Waits: "node5 runs an older release"}}
	client := dial(t, serve(t, f, ""), "")
	err := client.ChangeRepair(t.Context(), metadata.RepairPause, 0)
	if !errors.Is(err, admin.ErrRefused) || !strings.Contains(err.Error(), "node5") {
		t.Errorf("ChangeRepair = %v, want ErrRefused with the name of node5", err)
	}
	f.err = nil
	for _, hold := range []bool{true, false} {
		same(t, "HoldUpgrade", nil, client.HoldUpgrade(t.Context(), hold), any(nil))
		same(t, "HoldUpgrade asked for", f.asked, nil, any(hold))
	}
}
