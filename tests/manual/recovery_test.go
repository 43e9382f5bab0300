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

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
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
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 mb s3://reports
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp report.txt s3://reports/2026/report.txt`)
}

// wantReport downloads what storeReport uploaded.
func (m *machine) wantReport() {
	m.t.Helper()
	m.until(`aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp s3://reports/2026/report.txt - | cmp - <(seq 100000)`)
}

// previewRecovery follows the step of a recovery that prints CLUSTER_ID.
func (m *machine) previewRecovery(ref string, step int) {
	m.t.Helper()
	m.set("CLUSTER_ID", m.find(confirmedCluster, m.follow(ref, step)))
}

func TestASingleNodeIsRestoredOnAnotherMachine(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 1, 1)
	old, spare := all[0], all[1]
	old.mount("/mnt/drive2", "1g")
	old.run(`mkdir /mnt/backup /srv/logs && install -m 600 <(echo GOMAXPROCS=2) /etc/partstore.env && chown partstore: /mnt/drive2
		partd config set store_dirs /mnt/drive2
		mkdir -p /etc/systemd/system/partstore.service.d
		printf '[Service]\nReadWritePaths=/mnt/drive2 /srv/logs\nEnvironmentFile=/etc/partstore.env\n' >/etc/systemd/system/partstore.service.d/drives.conf
		systemctl restart partstore && partctl wait --for healthy`)
	old.until("test -e /mnt/drive2/mirror/node.json")
	old.storeReport()
	old.run(`partctl target add hook --type webhook --url http://127.0.0.1:8080/
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3api put-bucket-notification-configuration --bucket reports --notification-configuration \
			'{"QueueConfigurations": [{"QueueArn": "arn:aws:sqs:::hook", "Events": ["s3:ObjectCreated:*"]}]}'`)
	old.follow("guides/back-up-and-restore.md#back-up")
	old.copyBackupsTo(spare)
	spare.run("mount --bind -o ro /mnt/backup/store /mnt/backup/store && mkdir /mnt/drive2")
	if out, err := spare.try("partctl backup restore /mnt/backup/store"); err == nil || !strings.Contains(out, "none is mounted there") {
		t.Errorf("a restore without the second drive: %v: %s", err, out)
	}
	spare.mount("/mnt/drive2", "1g")

	// On the old machine, the restore replaces the running node.
	old.run(`aws --endpoint-url "$AWS_ENDPOINT_URL" s3 rm s3://reports/2026/report.txt`)
	const restore = "guides/back-up-and-restore.md#restore"
	for _, m := range all {
		if out := m.follow(restore, 1); !strings.HasSuffix(out, "Notifications are paused for bucket reports:\n    partctl feed resume\n") {
			t.Errorf("the restore does not end with the paused webhook:\n%s", out)
		}
		m.follow("guides/back-up-and-restore.md#release-the-hold")
		m.run("partctl feed resume")
		m.wantReport()
		m.run(`partctl health && ! partctl health | grep -E 'restore_hold|feed_paused' || exit 1
			[ -z "$(find /var/lib/partstore/data /mnt/drive2 ! -user partstore)" ]
			[ -d /srv/logs ] && [ "$(stat -c '%U %a' /etc/partstore.env)" = "root 600" ] || exit 1
			grep drive2 /etc/systemd/system/partstore.service.d/drives.conf
			systemctl is-enabled partstore`)
	}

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

func TestTheRegistryOfAClusterIsRecovered(t *testing.T) {
	testtier.Slow(t)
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
	testtier.Slow(t)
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

func (m *machine) copyBackupsTo(other *machine) {
	m.t.Helper()
	backups := func(m *machine) string { return fmt.Sprintf("/proc/%d/root/mnt/backup", m.init) }
	if out, err := exec.Command("cp", "-a", backups(m), backups(other)).CombinedOutput(); err != nil {
		m.t.Fatalf("copy the backup: %v: %s", err, out)
	}
}

// The old machine has the ID and the secrets of the node that was restored from its backup.
func TestTheOldMachineReturnsAfterARestore(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 1, 2)
	old, restored, third := all[0], all[1], all[2]
	old.until("grep 10.0.0.1:7072 /var/lib/partstore/data/node.json")
	old.run("partctl backup create /mnt/backup")
	old.copyBackupsTo(restored)
	restored.run("partctl backup restore /mnt/backup --no-start && ! grep 10.0.0.1 /var/lib/partstore/data/node.json")
	restored.run("systemctl start partstore && partctl wait --for healthy && partctl registry release")
	join := restored.find(joinCommand, restored.run("partctl node invite"))
	restored.run(join + " | grep 'already a member'")
	third.run(join + " && partctl wait --for healthy")
	old.refusesWith(join, "already belongs to another cluster")
	restored.run("systemctl restart partstore && partctl wait --for healthy")
	for _, m := range all {
		m.run("! grep -E 'claimed at two addresses|another cluster|from a copy' /run/journal")
	}
	old.run("systemctl stop partstore && find /var/lib/partstore/data -mindepth 1 -delete")
	_, rename, _ := strings.Cut(old.refusesWith(join, "a different name"), "again:\n")
	old.run(strings.ReplaceAll(rename, "NAME", "node4") + join)
	old.until("partctl node list | grep node4")
}
