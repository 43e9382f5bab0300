package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestWaitSaysWhyTheServiceHasStopped(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := withNewDataDisks(machines(t, 1))[0]
	m.refusesWith("partctl wait --timeout 0", "systemctl start partstore")
	m.run("systemctl start partstore")
	m.until("partctl wait --timeout 0 2>&1 | grep 'the service has stopped: .*belongs to user 0'")
	m.wantUntouched(dataMount)
}

func TestRootTakesOnlyNewDisks(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 2, 0)
	m := all[0]
	for _, dir := range []string{"used", "empty", "others"} {
		m.mount("/mnt/disks/"+dir, "1g")
	}
	m.run("cd /mnt/disks; mkdir bare; touch used/photo; ln -s empty link; chown 4711 others; cd")
	for _, dir := range []string{"used", "bare", "link", "empty/below", "others", ""} {
		for _, command := range []string{"partctl drive add ", "partd config set store_dirs "} {
			if out, err := m.try(command + "/mnt/disks/" + dir); err == nil || strings.Contains(out, "Gave") {
				t.Errorf("%s%s: %v: %s", command, dir, err, out)
			}
		}
	}
	m.refusesWith("partctl drive add node2:/mnt/disks/empty", "/mnt/disks/empty")
	m.run("partctl drive add /mnt/disks/empty --dry-run | grep 'Would give'")
	m.run(`[ -z "$(find /mnt -user partstore)" ]`)

	// The new disk of a node that has run is left to replace-drive, which keeps track of the old one.
	m = all[1]
	m.swapDataDisk()
	m.run("partd config set log_level debug")
	m.wantUntouched(dataMount)
}

func TestReplaceAllDrivesOfANode(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 2, 1)
	first, m := all[0], all[2]
	m.mount("/mnt/a", "4g")
	m.mount("/mnt/b", "4g")
	m.run("install -d -o partstore /mnt/b/data; partd config set store_dirs=/mnt/a,/mnt/b/data chunks_in_data_dir=false")
	m.run("partd join" + strings.TrimPrefix(first.joinFlags(), " --join"))
	m.awaitSlots(m.driveIn("/mnt/a"), `[1-9][0-9]* 0 0`)
	first.until("partctl wait --for clean")

	m.run("systemctl kill -s KILL partstore; umount /mnt/a /mnt/b")
	m.mount(dataMount, "4g")
	m.mount("/mnt/a", "4g")
	m.refusesWith(replaceData+first.joinFlags(), "mount them first")
	m.wantUntouched("/mnt")
	m.mount("/mnt/b", "4g")
	m.replaceDrive(dataMount + first.joinFlags())
	m.driveIn("/mnt/a")
	m.driveIn("/mnt/b/data")

	// Only the data directory is left.
	m.run("systemctl stop partstore; umount /mnt/a /mnt/b")
	m.mount("/mnt/a", "4g")
	m.mount("/mnt/b", "4g")
	m.run("partd replace-drive /mnt/a && partd replace-drive /mnt/b")
	m.driveIn("/mnt/a")
	m.driveIn("/mnt/b/data")
	m.follow(replaceGuide, 4)
}

// No setting names the drives that "partctl drive add" has added.
func TestReplaceAllAddedDrivesOfANode(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := cluster(t, 3, 0)
	first, m := all[0], all[2]
	dirs := []string{"/mnt/a", "/mnt/b"}
	for _, dir := range dirs {
		m.mount(dir, "4g")
		m.run("partctl drive add " + dir)
		m.awaitSlots(m.driveIn(dir), `[1-9][0-9]* 0 0`)
	}
	first.until("partctl wait --for clean")

	m.run("systemctl kill -s KILL partstore; umount /mnt/a /mnt/b")
	for _, dir := range append(dirs, dataMount) {
		m.mount(dir, "4g")
	}
	m.replaceDrive(dataMount + first.joinFlags())
	for _, dir := range dirs {
		m.driveIn(dir)
		m.run("partd replace-drive " + dir + " | grep 'already uses'")
	}
	m.follow(replaceGuide, 4)
}

func TestRecoverOntoANewDisk(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.addDriveWithMirror()
	m.swapDataDisk()
	m.run("systemctl stop partstore")
	id := m.find(confirmedCluster, m.run("partd recover"))
	m.wantUntouched(dataMount)
	m.run("partd recover --confirm " + id + " && systemctl start partstore")
	m.until("partd healthcheck")
}
