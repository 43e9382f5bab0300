package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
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

func TestALateHoldSaysSo(t *testing.T) {
	for version, late := range map[metadata.Version]bool{metadata.Known - 1: false, metadata.Known: true} {
		for _, form := range []string{formTable, formJSON} {
			f := newFakeCluster()
			f.version = admin.Upgrade{Version: version, Newest: metadata.Known}
			if status, out, _ := partctl(t, f, "upgrade", "--hold", "-o", form); status != 0 || strings.Contains(out, "too late") != late {
				t.Errorf("version %d: exit status %d: %s", version, status, out)
			}
		}
	}
}
