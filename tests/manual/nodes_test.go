package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// A cluster of three is upgraded, grows to four nodes, changes its scheme and shrinks again.
// tests/robustness runs the procedures for lost nodes, and tests/released upgrades real releases.
func TestOperateACluster(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 3, 1, "gc_grace: 1s", "gc_interval: 1s", "heal_interval: 2s")
	first, added := all[0], all[3]
	first.uploadSamples()

	const upgrade = "guides/upgrade.md#restart-each-node-yourself"
	first.await(upgrade, 1)
	if out := first.follow("guides/upgrade.md#finish-an-upgrade-that-is-stuck"); !regexp.MustCompile(`(?m) yes *$`).MatchString(out) {
		t.Errorf("the version is not held:\n%s", out)
	}
	for _, m := range all[:2] {
		m.set("NODE", m.nodeName())
		m.await(upgrade, 2)
		m.follow(upgrade, 3)
	}
	first.follow("guides/upgrade.md#do-a-rolling-upgrade", 3, 4)

	const add = "guides/nodes.md#add-a-node"
	first.set("ADDRESS", "10.0.0.1")
	first.set("TOKEN", first.find(tokenFlag, first.follow(add, 1)))
	added.follow(add, 2, 3)
	first.awaitSlots(added.driveIn("/var/lib/partstore/data"), `[1-9][0-9]* 0 0`)
	if out := first.run("partctl node list"); !regexp.MustCompile(added.nodeName() + ` .* 10\.0\.0\.4:9000 `).MatchString(out) {
		t.Errorf("the S3 address of the new node is not listed:\n%s", out)
	}

	first.follow("guides/change-scheme.md#set-a-scheme")
	if out := first.run("partctl object inspect samples large"); !strings.Contains(out, "2+2") {
		t.Errorf("the object was not re-encoded:\n%s", out)
	}
	first.follow("guides/change-scheme.md#pause-re-encoding")
	first.follow("guides/change-scheme.md#speed-up-or-slow-down-re-encoding")

	const restart = "guides/nodes.md#stop-or-restart-a-node"
	first.set("NODE", added.nodeName())
	added.await(restart, 1)
	added.follow(restart, 2, 3, 4)

	const maintenance = "guides/nodes.md#take-a-node-offline-for-maintenance"
	first.await(maintenance, 1)
	if out := first.run("partctl node list"); !strings.Contains(out, "Maintenance: "+added.nodeName()) {
		t.Errorf("the maintenance is not listed:\n%s", out)
	}
	added.follow(restart, 2, 3)
	first.follow(maintenance, 3)

	const remove = "guides/nodes.md#remove-a-node"
	first.run("partctl scheme set 2+1 --force")
	first.until("! partctl scheme | grep '^2+2'")
	first.set("NODE", added.nodeName())
	first.await(remove, 1)
	first.follow(remove, 2, 3)
	added.follow(remove, 4)
	first.follow(remove, 5)
	first.checkSamples()
}
