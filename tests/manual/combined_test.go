package manual

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

// One set of machines goes through the guides in the order in which an operator meets them.
func TestInstallGrowBackUpUpgradeAndRestore(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	const backups = "guides/back-up-and-restore.md"
	all := machines(t, 3)
	first := all[0]
	each := func(machines []*machine, ref string, steps ...int) {
		t.Helper()
		for _, m := range machines {
			m.follow(ref, steps...)
		}
	}
	schedule := func(m *machine) {
		t.Helper()
		const ref = "reference/registry-backups.md#schedule-registry-backups"
		m.follow(ref, 1, 2)
		m.await(ref, 3)
		m.run("partctl wait --for healthy")
	}

	first.follow("guides/install.md#start-the-service")
	first.storeReport()
	schedule(first)
	first.follow(backups + "#back-up")
	first.follow(backups+"#restore", 1)
	first.follow(backups + "#release-the-hold")

	const grow = "guides/deploy-a-cluster.md#grow-from-one-node-to-three"
	first.set("TOKEN", first.find(tokenFlag, first.follow(grow, 1)))
	each(all[1:], grow, 2)
	first.await(grow, 3)
	all[2].until("ls /var/lib/partstore/data/backups/registry-*.backup") // by default

	if out, err := first.try("partctl backup restore /mnt/backup/store --replace"); err == nil || !strings.Contains(out, "--allow-data-loss") {
		t.Fatalf("a restore takes a node out of its cluster: %v: %s", err, out)
	}
	first.follow(backups + "#back-up")
	schedule(first) // a second time, which must not repeat the setting
	first.run(`seq 5 | aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp - s3://reports/grown`)
	first.follow("reference/registry-backups.md#back-up-the-registry")
	first.set("FILE", strings.TrimSpace(first.run("ls /mnt/backup/registry-*.backup")))

	const upgrade = "guides/upgrade.md#do-a-rolling-upgrade"
	first.follow(upgrade, 2, 3, 4) // step 1 would install the same binaries
	first.run(`echo later | aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp - s3://reports/later`)

	const restore = "reference/registry-backups.md#restore-the-registry"
	each(all, restore, 1)
	for _, m := range all {
		m.run("rm -r /var/lib/partstore/data/registry")
	}
	first.previewRecovery(restore, 2)
	first.set("NEW_ID", first.find(restoredCluster, first.follow(restore, 3)))
	each(all[1:], restore, 4)
	each(all, restore, 5)
	first.follow(restore, 6)
	first.await(backups + "#release-the-hold")
	first.wantReport()
	first.until("aws --endpoint-url http://10.0.0.3:9000 s3 cp s3://reports/grown - | cmp - <(seq 5)")
	if out := first.run(`aws --endpoint-url "$AWS_ENDPOINT_URL" s3 ls s3://reports/`); strings.Contains(out, "later") {
		t.Errorf("the restored cluster has an object from after the backup:\n%s", out)
	}
	first.until("partctl health && ! partctl health | grep restore_hold")
}

// A node of the last release is upgraded, restored while its cluster version is held, and grown.
func TestUpgradeBackUpRestoreAndGrow(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	const backups, upgrade = "guides/back-up-and-restore.md", "guides/upgrade.md#do-a-rolling-upgrade"
	const byHand = "guides/upgrade.md#restart-each-node-yourself"
	all := machines(t, 3)
	first := all[0]
	first.startReleaseBefore(metadata.Known)
	first.follow("guides/install.md#start-the-service")
	first.storeReport()
	first.follow(byHand, 1, 3)

	first.run("mkdir /mnt/backup")
	first.follow(backups + "#back-up")
	first.run(`aws --endpoint-url "$AWS_ENDPOINT_URL" s3 rm s3://reports --recursive`)
	if out := first.follow(backups+"#restore", 1); !strings.Contains(out, "partctl upgrade --release") {
		t.Errorf("the restore does not list the held version:\n%s", out)
	}
	first.follow(backups + "#release-the-hold")
	first.wantReport()
	first.run("systemctl stop partstore")
	first.startReleaseBefore(metadata.Known) // the restore has not closed the way to a downgrade
	first.wantReport()
	first.follow(byHand, 3)
	first.follow(upgrade, 3, 4)
	first.follow(backups + "#back-up")

	const grow = "guides/deploy-a-cluster.md#grow-from-one-node-to-three"
	first.set("TOKEN", first.find(tokenFlag, first.follow(grow, 1)))
	for _, m := range all[1:] {
		m.follow(grow, 2)
	}
	first.await(grow, 3)
	first.until("aws --endpoint-url http://10.0.0.3:9000 s3 cp s3://reports/2026/report.txt - | cmp - <(seq 100000)")
}

func TestUpgradeFromRelease06(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	m := machines(t, 1)[0]
	m.startReleaseBefore(metadata.Version11)
	m.follow("guides/install.md#start-the-service")
	m.storeReport()
	m.follow("guides/upgrade.md#upgrade-from-06-or-earlier")
	m.run("partctl wait --for healthy")
	m.follow("guides/upgrade.md#do-a-rolling-upgrade", 3, 4)
	m.wantReport()
}

// startReleaseBefore starts the service with the partd of the last release that has an older cluster
// version, until its next restart.
func (m *machine) startReleaseBefore(version metadata.Version) {
	m.t.Helper()
	last, err := released.LastBefore(int(version))
	if err != nil {
		m.t.Fatal(err)
	}
	partd, err := last.Build("partd", nil)
	if errors.Is(err, released.ErrNoHistory) {
		m.t.Skip("SKIPPED:", err)
	} else if err != nil {
		m.t.Fatal(err)
	}
	dir := filepath.Join(programs, last.Commit) // the machine may not see the checkout
	if out, err := exec.Command("install", "-D", partd, filepath.Join(dir, "partd")).CombinedOutput(); err != nil {
		m.t.Fatalf("%v: %s", err, out)
	}
	m.run("PROGRAMS=" + dir + " systemctl start partstore && partctl wait --for healthy")
	m.run(fmt.Sprintf(`partctl upgrade status -o json | grep '"version": %d'`, last.Version))
}
