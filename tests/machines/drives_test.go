package machines

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

const (
	addDrive     = "guides/drives.md#add-a-drive"
	replaceDrive = "guides/drives.md#replace-a-drive"
	secondDrive  = "/mnt/drive2"
)

func (m *machine) addSecondDrive() {
	m.t.Helper()
	m.mountNewDisk(secondDrive)
	m.follow(addDrive)
}

// replace runs the guide's command in a terminal, types the answer if there is a question, and waits for the rebuild.
func (m *machine) replace(arguments, answer string) {
	m.t.Helper()
	m.words["MOUNTPOINT"] = arguments
	out, err := manual.Read(m.t, replaceDrive, 3).Follow(m.words, func(script string) (string, error) {
		return m.try(fmt.Sprintf("echo '%s' | script --quiet --return --command '%s' /dev/null", answer, script))
	})
	must(m.t, err)
	m.t.Log(out)
	m.follow(replaceDrive, 4)
}

// swapWhileOff lets a disk fail, boots the machine without it, and mounts a new one.
func (m *machine) swapWhileOff(path string) {
	m.t.Helper()
	m.breakDisk(path)
	m.reboot()
	m.mountNewDisk(path)
}

var joinCommand = regexp.MustCompile(`(partd join .*)`)

func (m *machine) invite() string {
	m.t.Helper()
	m.until("partctl node invite")
	return find(m.t, joinCommand, m.run("partctl node invite"))
}

func TestDrivesBesideTheDataDirectory(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := install(t, *newPackage).startFirst().joinOthers()
	m := c.machines[2]

	c.procedure("add a drive", m.addSecondDrive, m)

	c.procedure("replace a failed drive while the node runs", func() {
		m.breakDisk(secondDrive)
		m.until("umount " + secondDrive)
		m.mountNewDisk(secondDrive)
		m.replace(secondDrive, "")
	}, m)

	c.procedure("replace a failed drive while the machine is off", func() {
		m.swapWhileOff(secondDrive)
		m.replace(secondDrive, "")
	}, m)

	c.procedure("replace a drive that still works", func() {
		m.mountNewDisk("/mnt/drive3")
		m.replace("/mnt/drive3 --old "+m.name+":"+secondDrive, "")
		m.until("umount " + secondDrive)
		m.forgetDisk(secondDrive)
	}, m)

	c.procedure("replace the drive of the data directory, and keep the other", func() {
		const identity = "partctl member list | awk '$1 == \"node3\" { print $2 }'"
		before := m.run(identity)
		m.swapWhileOff(dataDir)
		m.replace(dataDir, c.machines[0].invite())
		if after := m.run(identity); after != before {
			t.Errorf("node %s came back as %s", before, after)
		}
	}, m)
}

func TestOnlyDriveOfANode(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := install(t, *newPackage).startFirst().joinOthers()
	founder, second := c.machines[0], c.machines[1]

	c.procedure("replace the founder's only drive", func() {
		founder.swapWhileOff(dataDir)
		founder.replace(dataDir, second.invite())
	}, c.machines...)

	c.procedure("replace an only drive, with a reboot before the command", func() {
		second.swapWhileOff(dataDir)
		second.reboot()
		second.replace(dataDir, founder.invite())
	}, second)
}

func TestMissingDrives(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	const outside = "/data"
	c := install(t, *newPackage).bootstrap()
	first, m := c.machines[0], c.machines[2]

	c.procedure("add a drive outside the service's sandbox", func() {
		lines := manual.Read(t, "guides/install.md#allow-other-directories").Blocks[0].Text
		m.mountNewDisk(outside)
		m.run("partd replace-drive " + outside + " 2>&1 | grep -F ReadWritePaths=-" + outside)
		m.run("chown partstore: " + outside)
		refusal, err := m.try("partctl drive add " + outside)
		for _, line := range strings.Fields(lines) {
			if err == nil || !strings.Contains(refusal, line) {
				t.Fatalf("want a refusal with the line %q; got %v:\n%s", line, err, refusal)
			}
		}
		const overrides = "/etc/systemd/system/partstore.service.d"
		m.run("mkdir -p " + overrides)
		must(t, os.WriteFile(m.path(overrides+"/override.conf"), []byte(lines), 0o644))
		m.run("systemctl daemon-reload; systemctl restart partstore; partctl wait --for healthy")
		m.run("partctl drive add " + outside + "; partctl wait --for clean")
	}, m)

	c.procedure("boot without a drive, which appears later", func() {
		m.unplug(outside)
		m.reboot()
		m.until("partd healthcheck && partctl health | grep -F " + outside)
		m.plugIn(outside)
		m.run("mount " + outside)
	}, m)

	c.procedure("boot without the drive of the data directory", func() {
		m.unplug(dataDir)
		m.reboot()
		first.until("partctl status | grep -E '^nodes +2 up, 1 down'")
		c.client.upload(first)
		m.run(`[ -z "$(ls -A ` + dataDir + `)" ]`)
		m.plugIn(dataDir)
		m.reboot()
	})

	c.procedure("replace the only drive of a node that has seeds", func() {
		first.swapWhileOff(dataDir)
		first.replace(dataDir, "")
	}, first)
}

func TestSingleNodeRecoversAndGrows(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := install(t, *newPackage).startFirst()
	m := c.machines[0]

	c.procedure("add a drive to a single node", m.addSecondDrive, m)

	c.procedure("recover the data directory from its mirror", func() {
		m.swapWhileOff(dataDir)
		m.replace(dataDir, "yes")
		m.run("partctl health | grep -w restore_hold")
		m.run("partctl registry release")
	}, m)

	c.procedure("grow to three nodes", func() { c.joinOthers() }, c.machines...)
}
