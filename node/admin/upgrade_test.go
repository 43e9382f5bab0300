package admin_test

import (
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
