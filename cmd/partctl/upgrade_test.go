package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestTheHoldOfAnOfflineNodeIsUnknown(t *testing.T) {
	var out strings.Builder
	printUpgrade(&out, admin.Upgrade{Members: []admin.UpgradeMember{
		{NodeRef: admin.NodeRef{Name: "n1"}, Program: "v0.6.0", Knows: 10, Pledged: 9},
		{NodeRef: admin.NodeRef{Name: "n2"}},
	}})
	const want = "n1 v0.6.0 10 9 no n2 - ? ? ?"
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}
