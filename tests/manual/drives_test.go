package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// uploadSamples stores a small and a large object, and keeps copies in /srv/samples.
func (m *machine) uploadSamples() {
	m.t.Helper()
	m.run(`mkdir /srv/samples; head -c 300 /dev/urandom >/srv/samples/small; head -c 1M /dev/urandom >/srv/samples/large
partctl bucket create samples
aws --endpoint-url http://127.0.0.1:9000 s3 cp --recursive /srv/samples s3://samples`)
}

// checkSamples downloads what uploadSamples stored on this machine, and compares it.
func (m *machine) checkSamples() {
	m.t.Helper()
	m.run(`dir=$(mktemp -d -p /srv); aws --endpoint-url http://127.0.0.1:9000 s3 cp --recursive s3://samples $dir; diff -r $dir /srv/samples`)
}

func (m *machine) nodeName() string {
	m.t.Helper()
	return m.find(regexp.MustCompile(`"name": *"([^"]+)"`), m.run("cat /var/lib/partstore/data/node.json"))
}

// driveIn returns the ID of the drive that the machine's node has open in a directory.
func (m *machine) driveIn(dir string) string {
	m.t.Helper()
	row := m.nodeName() + ` +up .* ` + dir
	m.until("partctl node list | grep -E '" + row + "'")
	return m.find(regexp.MustCompile(`(?m)^(\w+) +`+row), m.run("partctl node list"))
}

// awaitSlots waits until "drive list" shows these patterns under SLOTS, ARRIVING and LEAVING.
func (m *machine) awaitSlots(drive, columns string) {
	m.t.Helper()
	m.until("partctl drive list | grep -E '^" + drive + ` +\S+ +up +\S+ +` + strings.ReplaceAll(columns, " ", " +") + `\b'`)
}

// A single node survives the loss of each of its two drives in turn.
func TestReplaceTheDrivesOfASingleNode(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	m := cluster(t, 1, 0)[0]
	m.uploadSamples()
	m.mount("/mnt/drive2", "4g")
	m.follow("guides/drives.md#add-a-drive")
	m.set("DRIVE", m.driveIn("/mnt/drive2"))
	m.awaitSlots(m.words["DRIVE"], `[1-9][0-9]* 0 0`)

	// A drive that was missing at the start is used once it is mounted.
	m.run("systemctl stop partstore; mkdir /mnt/away; mount --bind /mnt/drive2 /mnt/away; umount /mnt/drive2; systemctl start partstore")
	m.until("partctl node list | grep 'is missing'")
	m.run("mount --bind /mnt/away /mnt/drive2")
	m.driveIn("/mnt/drive2")

	m.until(`partctl status -o json | grep '"registry_mirror": *"/mnt/drive2'`)
	m.run("partctl wait --for clean; mv /mnt/drive2/store /mnt/drive2/broken; rm -r /mnt/drive2/segments; umount /mnt/away")
	m.until("partctl drive list | grep ' down '")
	m.until("umount /mnt/drive2")
	if out, err := m.try("partctl drive replace " + m.words["DRIVE"] + " --with /mnt/drive2"); err == nil || !strings.Contains(out, "mount the drive first") {
		t.Errorf("an empty mount point: %v: %s", err, out)
	}
	m.mount("/mnt/drive2", "4g")
	m.run("partctl drive replace " + m.words["DRIVE"] + " --with /mnt/drive2 --dry-run | grep 'Would give'")
	m.wantUntouched("/mnt/drive2")
	m.replaceDrive("/mnt/drive2")
	m.awaitSlots(m.driveIn("/mnt/drive2"), `[1-9][0-9]* 0 0`)
	m.until(`partctl status -o json | grep '"registry_mirror": *"/mnt/drive2'`)

	// A drive that works is replaced by one at another path, which then gets the mirror.
	m.mount("/mnt/drive3", "4g")
	m.replaceDrive("/mnt/drive3 --old node1:/mnt/drive2")
	m.until("umount /mnt/drive2")
	m.until(`partctl status -o json | grep '"registry_mirror": *"/mnt/drive3'`)

	// A drive that is missing at another path may only be unmounted.
	m.run("systemctl stop partstore; umount /mnt/drive3")
	m.mount("/mnt/drive4", "4g")
	m.refusesWith("partd replace-drive /mnt/drive4", "needs a confirmation")
	m.wantUntouched("/mnt/drive4")
	m.replaceDrive("/mnt/drive4 --yes")
	m.until(`partctl status -o json | grep '"registry_mirror": *"/mnt/drive4'`)

	m.swapDataDisk()
	m.refusesWith(replaceData, "needs a confirmation")
	m.run(replaceData + " --dry-run --yes | grep 'last written'")
	m.wantUntouched(dataMount)
	if out := m.replaceDrive(dataMount + " --yes"); !strings.Contains(out, "partctl registry release") {
		t.Errorf("the hold is not mentioned:\n%s", out)
	}
	m.run("partctl health | grep restore_hold")
	m.checkSamples()
}

func TestChangeTheDrivesOfACluster(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 3, 0, "gc_grace: 1s", "gc_interval: 1s")
	first, m := all[0], all[2]
	m.uploadSamples()
	m.mount("/mnt/drive2", "4g")
	m.follow("guides/drives.md#add-a-drive")
	m.set("DRIVE", m.driveIn("/mnt/drive2"))
	m.awaitSlots(m.words["DRIVE"], `[1-9][0-9]* 0 0`)

	const remove = "guides/drives.md#remove-a-drive"
	m.set("DRIVE", m.nodeName()+":/mnt/drive2")
	m.follow(remove)

	m.mount("/mnt/drive2", "4g")
	m.follow("guides/drives.md#add-a-drive")
	kept := m.driveIn("/mnt/drive2")
	m.awaitSlots(kept, `[1-9][0-9]* 0 0`)
	m.swapDataDisk()
	m.replaceDrive(dataMount + first.joinFlags())
	if now := m.driveIn("/mnt/drive2"); now != kept {
		t.Errorf("drive %s came back as %s", kept, now)
	}
	m.mount("/mnt/drive3", "4g")
	m.run("partctl drive replace " + kept + " --with /mnt/drive3")
	m.driveIn("/mnt/drive3")
	m.checkSamples()
}

func TestReplaceTheOnlyDriveOfANode(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := cluster(t, 3, 0)
	first, m := all[0], all[2]
	m.uploadSamples()
	first.until("partctl wait --for clean")
	m.swapDataDisk()
	m.refusesWith(replaceData+" --yes", "needs a join token")
	m.refusesWith(replaceData+" --join 10.0.0.1 --token wrong", "invalid join token")
	m.wantUntouched(dataMount)
	m.replaceDrive(dataMount + first.joinFlags())
	m.checkSamples()

	// Commands that need every node must not wait for the node's former identity.
	first.until("partctl registry release")
	first.until("partctl upgrade --release")
	first.run("partctl wait --for upgraded")
	first.mount("/mnt/backup", "4g")
	if out := first.run("partctl backup create /mnt/backup/store 2>&1"); strings.Contains(out, "it is down") {
		t.Errorf("the backup misses a node:\n%s", out)
	}
}
