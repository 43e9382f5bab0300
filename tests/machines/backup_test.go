package machines

import (
	"os/exec"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestScheduledBackups(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := install(t, *newPackage).startFirst().machines[0]
	m.mountNewDisk("/mnt/backup")
	m.run("partctl wait")
	m.follow("guides/back-up-and-restore.md#back-up-every-night")

	const dir = `'/mnt/backup/-a b%h ${X}"é\'`
	m.run("partctl backup schedule --every 6h --at 23:05 " + dir)
	m.forgetDisk("/mnt/backup") // only the unit still knows of the drive
	m.run("rm " + dataDir + "/backup-mounts")
	m.reboot()
	m.run(`systemctl is-active partstore-backup.timer
		systemctl show -p TimersCalendar partstore-backup.timer | grep -F 05/6:05
		if systemctl start partstore-backup; then exit 1; fi
		test -z "$(ls /mnt/backup)"
		partctl health | grep backup_failed
		partctl wait --for healthy`)
	m.until("partctl events | grep 'scheduled backup'")
	m.mountNewDisk("/mnt/backup")
	m.run("systemctl start partstore-backup; partctl backup verify " + dir + "; ! partctl health | grep backup_failed")

	m.follow("guides/back-up-and-restore.md#turn-the-schedule-off")
	m.run("partctl backup schedule | grep 'no backups'; ! systemctl is-enabled partstore-backup.timer")
}

func TestBackupsComeBackFromRestic(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	restic, err := exec.LookPath("restic")
	must(t, err)
	c := install(t, *newPackage).startFirst()
	m := c.machines[0]
	must(t, exec.Command("cp", restic, m.path("/usr/bin/")).Run())
	m.mountNewDisk("/mnt/backup")
	delete(m.disks, "/mnt/backup") // it is not a drive of the node
	m.words["REPOSITORY"], m.words["PASSWORD"] = "/srv/restic", "secret"
	c.awaitHealth()
	storeMiB := func(total string) {
		c.procedure("write", func() { m.until("test $(du -sm " + dataDir + "/store | cut -f1) -ge " + total) })
	}

	storeMiB("24")
	m.follow("guides/back-up-and-restore.md#send-backups-off-site")
	storeMiB("28")
	t.Log(m.run(`size() { du -sk "$1" | cut -f1; }
		stored=$(size /mnt/backup/store) sent=$(size /srv/restic)
		systemctl start partstore-backup
		added=$(($(size /mnt/backup/store) - stored)) uploaded=$(($(size /srv/restic) - sent))
		echo "first run: $stored KiB stored, $sent KiB sent; second run: $added KiB stored, $uploaded KiB sent"
		test $uploaded -gt 0
		test $uploaded -lt $((added + sent / 2))`))

	m.run("systemctl disable --now partstore; rm -r /mnt/backup/store; find " + dataDir + " -mindepth 1 -delete")
	m.follow("guides/back-up-and-restore.md#get-the-directory-back")
	m.run("partctl backup restore /mnt/backup/store --replace")
	c.client.verify(c.members)
}
