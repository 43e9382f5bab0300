package machines

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/test/manual"
)

const dataDir = "/var/lib/partstore/data"

// disk is a loop device with ext4. In a container, systemd ignores the lines of /etc/fstab that name a UUID or a file in /dev, so
// its device file is in /disks. Like a UUID, that name belongs to one disk.
type disk struct {
	name   string
	device string // outside the machine
}

func newDisk(t *testing.T) *disk {
	t.Helper()
	const create = `truncate -s 8G "$0" && mkfs.ext4 -q "$0" && losetup --find --show "$0"`
	out, err := exec.Command("sh", "-c", create, filepath.Join(t.TempDir(), "image")).CombinedOutput()
	if err != nil {
		t.Fatalf("create a disk: %v: %s", err, out)
	}
	d := &disk{name: rand.Text()[:8], device: strings.TrimSpace(string(out))}
	t.Cleanup(func() { must(t, exec.Command("losetup", "--detach", d.device).Run()) })
	return d
}

// plugIn connects the disk of a mount point.
func (m *machine) plugIn(path string) {
	m.t.Helper()
	d := m.disks[path]
	must(m.t, exec.Command("cp", "-a", d.device, filepath.Join(m.dir, "disks", d.name)).Run())
}

// unplug makes the disk of a mount point absent from the next mount on.
func (m *machine) unplug(path string) {
	m.t.Helper()
	must(m.t, os.Remove(filepath.Join(m.dir, "disks", m.disks[path].name)))
}

var fstabLine = regexp.MustCompile(`UUID=\S+ +\S+ +\w+ +(\S+) +\d +\d`)

// printedMountOptions returns the options in the guide's line for /etc/fstab.
func printedMountOptions(t *testing.T) string {
	t.Helper()
	return find(t, fstabLine, fmt.Sprint(manual.Read(t, addDrive)))
}

// mountNewDisk mounts an empty file system through /etc/fstab. Root owns it.
func (m *machine) mountNewDisk(path string) {
	m.t.Helper()
	m.forgetDisk(path)
	m.disks[path] = newDisk(m.t)
	m.plugIn(path)
	line := fmt.Sprintf("/disks/%s %s ext4 %s 0 0", m.disks[path].name, path, printedMountOptions(m.t))
	m.run(fmt.Sprintf("echo '%s' >>/etc/fstab; systemctl daemon-reload; mkdir -p %s; mount %[2]s", line, path))
}

// forgetDisk removes a mount point from /etc/fstab.
func (m *machine) forgetDisk(path string) {
	m.t.Helper()
	m.run(fmt.Sprintf(`sed -i '\| %s |d' /etc/fstab`, path))
	delete(m.disks, path)
}

// breakDisk makes all I/O on a mounted disk fail, and the disk never mounts again.
func (m *machine) breakDisk(path string) {
	m.t.Helper()
	abortFileSystem(m.t, m.openMount(path))
	m.unplug(path)
}

// openMount opens a mount point, and checks that its disk is mounted there.
func (m *machine) openMount(path string) *os.File {
	m.t.Helper()
	mount, err := os.Open(m.path(path))
	must(m.t, err)
	var directory, device unix.Stat_t
	must(m.t, unix.Fstat(int(mount.Fd()), &directory))
	must(m.t, unix.Stat(m.disks[path].device, &device))
	if directory.Dev != device.Rdev {
		m.t.Fatalf("%s: the disk of %s is not mounted", m.name, path)
	}
	return mount
}

// abortFileSystem stops a file system without writing its caches or its journal, and closes mount.
func abortFileSystem(t *testing.T, mount *os.File) {
	t.Helper()
	const shutdown, withoutFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH
	must(t, unix.IoctlSetPointerInt(int(mount.Fd()), shutdown, withoutFlush))
	must(t, mount.Close())
}
