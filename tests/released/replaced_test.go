package released

import (
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/faults/drive"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

func TestAnUpgradeDoesNotWaitForAReplacedNode(t *testing.T) {
	testtier.Slow(t)
	all := releases(t)
	old := programsOf(t, all[len(all)-1])
	t.Parallel()
	u, rnd := startUpgrade(t, old, 3), testrand.New(t)
	u.upload(rnd, "before")
	u.operate(1, "wait", "--for", "clean")
	u.replaceThirdNode(t)

	expectMembers := func(want int) {
		t.Helper()
		if list, err := u.Admin(1).Members(t.Context()); err != nil || len(list.Members) != want {
			t.Fatalf("Members = %+v, %v; want %d members", list, err, want)
		}
	}
	u.operate(1, "upgrade", "--hold")
	for node := 1; node <= u.Count(); node++ {
		u.Must(u.Stop(node))
		u.Use(node, today.partd)
		u.Must(u.Start(node))
		u.AwaitReady()
		u.healthy(node)
	}
	u.operate(1, "upgrade", "--release")
	u.rises(metadata.Known)
	u.operate(1, "wait", "--for", "upgraded")
	expectMembers(3)
	u.checkAll(rnd)
}

func TestAPartialReleaseSaysThatItEndedTheHold(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	u := startUpgrade(t, today, 3)
	u.operate(1, "upgrade", "--hold")
	u.Must(u.Stop(3))
	out, status := u.ctl(today.partctl, 1, "upgrade", "--release")
	if status != exitUnavailable || !strings.Contains(string(out), "the other nodes have ended their hold") {
		t.Errorf("status %d: %s", status, out)
	}
}

// replaceThirdNode makes node3 join again with an empty data directory.
func (u *upgrade) replaceThirdNode(t *testing.T) {
	t.Helper()
	nodes, err := u.Admin(1).Nodes(t.Context())
	u.Must(err)
	lost := nodes.Nodes[slices.IndexFunc(nodes.Nodes, func(n admin.Node) bool { return n.Name == "node3" })]
	u.Must(u.Stop(3))
	u.Must(drive.Wipe(u.DataDir(3)))
	u.AwaitStatus(1, "node3 is down", func(s admin.Status) bool { return len(s.Down) == 1 })
	u.operate(1, "drive", "replace", lost.Stores[0].ID.String(), "--yes")
	u.Must(u.Start(3))
	u.AwaitReady()
	u.operate(1, "wait", "--for", "clean")
}

func TestAReplacedNodeKeepsTheHold(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	u := startUpgrade(t, today, 3)
	u.operate(1, "upgrade", "--hold")
	u.operate(1, "wait", "--for", "clean")
	u.replaceThirdNode(t)
	state, err := u.Admin(3).Upgrade(t.Context())
	u.Must(err)
	if len(state.Members) != 3 || slices.ContainsFunc(state.Members, func(m admin.UpgradeMember) bool { return !m.Holds }) {
		t.Errorf("want three members with the hold: %+v", state.Members)
	}
}
