package machines

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testwait"
)

// commandTimeout ends a command of a guide, some of which would wait for hours.
const commandTimeout = 5 * time.Minute

// host is a place on the network. It keeps its addresses while its machine is off.
type host struct {
	t       *testing.T
	network *lan.Network
	number  int
	address string
}

func (h *host) spawn(cmd *exec.Cmd) *testprocess.Process {
	h.t.Helper()
	return testprocess.Spawn(h.t, cmd, testprocess.Options{Network: h.network, Host: h.number})
}

// ip runs commands of the program ip.
func (h *host) ip(commands ...string) {
	h.t.Helper()
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n"))
	if h.spawn(cmd).Wait() != 0 {
		h.t.Fatalf("host %d: ip %q failed", h.number, commands)
	}
}

func (h *host) disconnect() { h.ip("addr flush dev eth0") }

// connect replaces the host's address in the cluster's network.
func (h *host) connect(address string) {
	h.address = address
	h.disconnect()
	h.ip("addr add " + address + "/24 dev eth0")
}

// machine is a Debian system with systemd.
type machine struct {
	*host
	name  string
	dir   string
	disks map[string]*disk  // by mount point
	words map[string]string // the values of placeholders in the guides, such as DRIVE

	nspawn  *testprocess.Process
	systemd int // its process ID outside the machine
	cgroups []string
}

// newMachine returns a machine that is off. Its default route is an uplink through which it reaches no other machine.
func newMachine(h *host) *machine {
	t := h.t
	m := &machine{host: h, name: fmt.Sprint("node", h.number), dir: t.TempDir(), disks: map[string]*disk{}}
	m.words = map[string]string{"NODE": m.name}
	for _, dir := range []string{"upper/etc", "work", "root", "disks"} {
		must(t, os.MkdirAll(filepath.Join(m.dir, dir), 0o755))
	}
	must(t, os.WriteFile(filepath.Join(m.dir, "upper/etc/hostname"), []byte(m.name+"\n"), 0o644))
	must(t, os.WriteFile(filepath.Join(m.dir, "upper/etc/machine-id"), fmt.Appendf(nil, "%032x\n", h.number), 0o644))
	h.ip("link add uplink up type veth peer router", "link set router up",
		fmt.Sprintf("addr add 203.0.113.%d/24 dev uplink", h.number), "route add default dev uplink")
	return m
}

// powerOn boots the machine, and fails if that ends in emergency mode.
func (m *machine) powerOn() {
	m.t.Helper()
	m.cgroups = newCgroupPaths()
	cmd := exec.Command("testdata/boot", append([]string{m.name, m.dir, *debian}, m.cgroups...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	console := filepath.Join(m.dir, "console")
	m.nspawn = testprocess.Spawn(m.t, cmd, testprocess.Options{Network: m.network, Host: m.number, Log: console})
	m.t.Cleanup(m.tearDown)
	m.nspawn.Eventually("systemd starts", func() bool {
		out, _ := exec.Command("pgrep", "-x", "-P", fmt.Sprint(cmd.Process.Pid), "systemd").Output()
		_, err := fmt.Sscan(string(out), &m.systemd)
		return err == nil
	})
	m.until("systemctl is-system-running --wait | grep -E '^(running|degraded|maintenance)'")
	m.run("systemctl is-active multi-user.target")
}

// newCgroupPaths returns an unused path in each hierarchy that systemd manages.
func newCgroupPaths() (paths []string) {
	name := "partstore-machine-" + rand.Text()
	for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(filepath.Join(root, "cgroup.procs")); err == nil {
			paths = append(paths, filepath.Join(root, name))
		}
	}
	return paths
}

// shutDown stops the services, unmounts the drives and turns the machine off.
func (m *machine) shutDown() {
	m.t.Helper()
	m.nspawn.Signal(syscall.SIGTERM)
	m.awaitOff()
}

func (m *machine) reboot() {
	m.t.Helper()
	m.shutDown()
	m.powerOn()
}

func (m *machine) awaitOff() {
	m.t.Helper()
	m.nspawn.Wait()
	m.nspawn, m.systemd = nil, 0
	for _, cgroup := range m.cgroups {
		testwait.For(m.t, "the cgroup is removed", func() error {
			return exec.Command("find", cgroup, "-depth", "-type", "d", "-delete").Run()
		})
	}
}

// cutPower kills all machines at once. Their drives lose what was not synced.
func cutPower(t *testing.T, machines ...*machine) {
	t.Helper()
	var mounts []*os.File
	for _, m := range machines {
		for path := range m.disks {
			mounts = append(mounts, m.openMount(path))
		}
	}
	for _, m := range machines {
		must(t, syscall.Kill(m.systemd, syscall.SIGKILL))
	}
	for _, m := range machines {
		m.awaitOff()
	}
	for _, mount := range mounts {
		abortFileSystem(t, mount)
	}
}

func (m *machine) tearDown() {
	if m.nspawn == nil {
		return
	}
	if m.t.Failed() {
		out, _ := m.try("set +e; journalctl -u partstore -o cat -n 60; cat /etc/fstab; partctl health; partctl node list")
		console, _ := exec.Command("tail", "-n", "5", filepath.Join(m.dir, "console")).Output()
		m.t.Logf("%s:\n%s%s", m.name, console, out)
	}
	m.shutDown()
}

// path returns the name of one of the running machine's files outside it.
func (m *machine) path(inside string) string {
	return fmt.Sprintf("/proc/%d/root%s", m.systemd, inside)
}

// try runs a script as root, and returns its standard output and standard error together.
func (m *machine) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--all", "--target", fmt.Sprint(m.systemd), "bash", "-ec", "cd\n"+script)
	// Without a terminal, needrestart would only list services. Ubuntu makes it restart them.
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive", "NEEDRESTART_MODE=a"}
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (m *machine) check(script string) (string, error) {
	out, err := m.try(script)
	if err != nil {
		return out, fmt.Errorf("%s: %s\n%w:\n%s", m.name, script, err, out)
	}
	return out, nil
}

// run runs a script that must succeed.
func (m *machine) run(script string) string {
	m.t.Helper()
	out, err := m.check(script)
	must(m.t, err)
	return out
}

// until repeats a script until it succeeds.
func (m *machine) until(script string) {
	m.t.Helper()
	testwait.For(m.t, "the script succeeds", func() error {
		_, err := m.check(script)
		return err
	})
}

// follow runs the commands of a section such as "guides/drives.md#add-a-drive", or only of some of its steps.
func (m *machine) follow(ref string, steps ...int) string {
	m.t.Helper()
	out, err := manual.Read(m.t, ref, steps...).Follow(m.words, m.try)
	if err != nil {
		m.t.Fatalf("%s: %v", m.name, err)
	}
	return out
}

// copyPackage makes a package the only one in root's home directory.
func (m *machine) copyPackage(deb string) {
	m.t.Helper()
	m.run("rm -f ./*.deb")
	must(m.t, exec.Command("cp", deb, m.path("/root/")).Run())
}
