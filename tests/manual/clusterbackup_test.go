package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestAClusterIsRestoredOnFreshlyInstalledMachines(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 2, 1)
	first := all[0]
	first.storeReport()
	first.run(`mkdir /mnt/backup && partctl target add hook --type webhook --url http://10.0.0.1:8080/
		aws --endpoint-url "$AWS_ENDPOINT_URL" s3api put-bucket-notification-configuration --bucket reports --notification-configuration \
			'{"QueueConfigurations": [{"QueueArn": "arn:aws:sqs:::hook", "Events": ["s3:ObjectCreated:*"]}]}'`)
	first.follow("guides/back-up-and-restore.md#back-up")
	first.follow("guides/back-up-and-restore.md#get-files-back")
	first.run("cmp report.txt recovered/2026/report.txt && cmp report.txt recovered-report.txt")
	for _, m := range all[:2] {
		m.run("systemctl disable --now partstore && find /var/lib/partstore -mindepth 1 ! -name data -delete")
	}

	// The first machine has other directories than the old node, and has already started an empty cluster in them.
	first.mount("/mnt/drive2", "1g")
	first.run(`install -d -o partstore /srv/store /mnt/drive2
		partd config set data_dir=/srv/store store_dirs=/mnt/drive2 chunks_in_data_dir=false
		systemctl start partstore && partctl wait`)
	const restore = "guides/back-up-and-restore.md#restore"
	first.follow(restore, 1)
	first.set("TOKEN", first.joinToken())
	for _, m := range all[1:] {
		m.follow(restore, 2)
	}
	first.refusesWith("partctl backup restore /mnt/backup/store --replace", "partctl backup repair")
	first.follow(restore, 3)
	all[2].wantReport()
	all[2].until("partctl health | grep restore_hold && partctl feed status | grep paused")
	first.follow("guides/back-up-and-restore.md#release-the-hold")
	first.run(`partctl feed resume && test -e /srv/store/restored-settings/node2/etc/partstore/partstore.yaml`)
	first.until("partctl health && ! partctl health | grep -E 'restore_hold|feed_paused'")
	first.run(`grep '"name": "node1"' /srv/store/node.json`)
	if out := first.follow("guides/back-up-and-restore.md#back-up"); !strings.Contains(out, "Backup 2 is complete") {
		t.Errorf("the backups do not continue:\n%s", out)
	}
}

func TestLostObjectsAreRepairedFromABackup(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 2, 0)
	first := all[0]
	first.storeReport()
	first.run("mkdir /mnt/backup")
	first.follow("guides/back-up-and-restore.md#back-up")
	for _, m := range all {
		m.run("systemctl stop partstore && find /var/lib/partstore/data/store/segments -type f -delete")
	}
	for _, m := range all {
		m.run("systemctl start partstore")
	}
	first.until(`seq 5 | aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp - s3://reports/later`)
	first.until("partctl health | grep objects_lost")
	first.follow("guides/back-up-and-restore.md#repair-lost-objects")
	first.wantReport()
	first.run(`aws --endpoint-url "$AWS_ENDPOINT_URL" s3 cp s3://reports/later - | cmp - <(seq 5)`)
	first.until("! partctl health | grep objects_lost")
}
