package manual

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/manual"
)

var (
	confirmedCluster = regexp.MustCompile(`--confirm ([0-9a-f]+)`)
	restoredCluster  = regexp.MustCompile(`registry adopt .* ([0-9a-f]+)\n`)
)

// storeReport uploads an object to a new bucket, which becomes BUCKET.
func (m *machine) storeReport() {
	m.t.Helper()
	m.set("BUCKET", "reports")
	m.run(`seq 100000 >report.txt
		aws --endpoint-url http://127.0.0.1:9000 s3 mb s3://reports
		aws --endpoint-url http://127.0.0.1:9000 s3 cp report.txt s3://reports/2026/report.txt`)
}

// wantReport downloads what storeReport uploaded.
func (m *machine) wantReport() {
	m.t.Helper()
	m.until(`aws --endpoint-url http://127.0.0.1:9000 s3 cp s3://reports/2026/report.txt - | cmp - <(seq 100000)`)
}

// previewRecovery follows the step of a recovery that prints CLUSTER_ID.
func (m *machine) previewRecovery(ref string, step int) {
	m.t.Helper()
	m.set("CLUSTER_ID", m.find(confirmedCluster, m.follow(ref, step)))
}

func TestASingleNodeIsRestoredOnAnotherMachine(t *testing.T) {
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 1, 1)
	old, spare := all[0], all[1]
	for _, m := range all {
		m.mount("/mnt/drive2", "1g")
	}
	old.run(`mkdir /mnt/backup && chown partstore: /mnt/drive2
		echo 'store_dirs: [/mnt/drive2]' >>/etc/partstore/partstore.yaml
		systemctl restart partstore && partctl wait --for healthy`)
	old.until("test -e /mnt/drive2/mirror/node.json")
	old.storeReport()
	old.follow("guides/back-up-and-restore.md#back-up-a-single-node")
	old.run("systemctl stop partstore")
	backups := func(m *machine) string { return fmt.Sprintf("/proc/%d/root/mnt/backup", m.init) }
	if out, err := exec.Command("cp", "-a", backups(old), backups(spare)).CombinedOutput(); err != nil {
		t.Fatalf("copy the backup: %v: %s", err, out)
	}

	const restore = "guides/back-up-and-restore.md#restore-a-single-node"
	spare.follow(restore, 1, 2, 3)
	spare.previewRecovery(restore, 4)
	spare.follow(restore, 5, 6, 7)
	spare.wantReport()

	const objects = "guides/back-up-and-restore.md#back-up-objects"
	spare.follow(objects, 1)
	if out := spare.follow(objects, 2); out != "" {
		t.Errorf("the dry run prints %q", out)
	}
	spare.run("aws --endpoint-url http://127.0.0.1:9000 s3 rb s3://reports --force")
	spare.follow("guides/back-up-and-restore.md#restore-objects")

	spare.run("systemctl stop partstore && echo damaged >/var/lib/partstore/data/node.json")
	spare.follow("guides/troubleshooting.md#repair-a-data-directory")

	const damaged = "guides/recover-quorum.md#recover-a-damaged-registry"
	spare.follow(damaged, 1)
	spare.run("truncate -s 100 /var/lib/partstore/data/registry/raft.db")
	spare.previewRecovery(damaged, 2)
	spare.follow(damaged, 3, 4)
	spare.follow("guides/back-up-and-restore.md#release-the-hold")
	spare.wantReport()
}

func TestTheRegistryOfAClusterIsRestoredAndRecovered(t *testing.T) {
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 3, 0)
	first, last := all[0], all[2]
	each := func(machines []*machine, ref string, step int) {
		t.Helper()
		for _, m := range machines {
			m.follow(ref, step)
		}
	}
	first.storeReport()
	first.await("guides/troubleshooting.md#find-the-cause")
	first.follow("guides/troubleshooting.md#drives-are-full")

	const schedule = "guides/back-up-and-restore.md#schedule-registry-backups"
	first.follow(schedule, 1, 2)
	first.await(schedule, 3)
	first.run("partctl wait --for healthy")
	first.follow("guides/back-up-and-restore.md#back-up-the-registry")

	const restore = "guides/back-up-and-restore.md#restore-the-registry"
	each(all, restore, 1)
	for _, m := range all {
		m.run("rm -r /var/lib/partstore/data/registry")
	}
	first.previewRecovery(restore, 2)
	first.set("NEW_ID", first.find(restoredCluster, first.follow(restore, 3)))
	each(all[1:], restore, 4)
	each(all, restore, 5)
	first.follow(restore, 6)
	first.await(restore, 7)
	last.wantReport()

	const discard = "guides/recover-quorum.md#discard-a-nodes-copy"
	first.until(`[ "$(partctl member list -o json | grep -cE '"role": *"(voter|leader)"')" = 3 ]`)
	last.run("systemctl stop partstore")
	first.until("partctl bucket list") // the other two have a leader
	last.previewRecovery(discard, 1)
	last.follow(discard, 2, 3)

	const quorum = "guides/recover-quorum.md#recover-without-a-quorum"
	each(all, quorum, 1)
	all[1].run("rm -r /var/lib/partstore/data/registry") // and the last node does not return
	first.previewRecovery(quorum, 2)
	first.set("NEW_ID", first.find(restoredCluster, first.follow(quorum, 3)))
	all[1].follow(quorum, 4)
	each(all[:2], quorum, 5)
	first.await(quorum, 6)
	all[1].wantReport()
}

var (
	messageTable = regexp.MustCompile(`\| Message \|.*\n.*\n((?:\|.*\n)+)`)
	messageCell  = regexp.MustCompile("(?m)^\\| `([^`]+)`")
)

// A reader searches the page for the text of an error, so a reworded error must be reworded there too.
func TestTroubleshootingQuotesRealMessages(t *testing.T) {
	t.Parallel()
	var code strings.Builder
	for _, dir := range []string{"chunkstore", "metadata", "node"} {
		err := filepath.WalkDir(filepath.Join("../..", dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			code.Write(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, anchor := range []string{"a-node-exits-at-startup", "a-node-waits-for-a-cluster", "a-drive-is-not-opened"} {
		table := messageTable.FindString(manual.Read(t, "reference/errors.md#"+anchor).Prose)
		if table == "" {
			t.Errorf("%s has no table of messages", anchor)
		}
		for _, cell := range messageCell.FindAllStringSubmatch(table, -1) {
			inString := `"[^\n]*` + strings.ReplaceAll(regexp.QuoteMeta(cell[1]), `\.\.\.`, ".*")
			if !regexp.MustCompile(inString).MatchString(code.String()) {
				t.Errorf("%s: no program prints %q", anchor, cell[1])
			}
		}
	}
}
