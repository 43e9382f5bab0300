package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testprocess"
)

const driveSize = 128 << 20

// drive is a file system in memory. The node uses its directory "data".
type drive struct {
	c       *cluster
	mount   string
	unmount func() error
}

func (d *drive) dir() string { return filepath.Join(d.mount, "data") }

// replace mounts an empty drive in the place of this one.
func (d *drive) replace() {
	d.c.t.Helper()
	if d.unmount != nil {
		d.c.must(d.unmount())
	}
	var err error
	d.unmount, err = lan.Mount(d.mount, driveSize)
	d.c.must(err)
	d.c.must(os.Mkdir(d.dir(), 0o700))
}

func (d *drive) filler() string { return filepath.Join(d.mount, "filler") }

// fill takes all free space, as the log of another program would.
func (d *drive) fill() {
	d.c.t.Helper()
	f, err := os.OpenFile(d.filler(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	d.c.must(err)
	defer f.Close()
	for block := make([]byte, 1<<20); err == nil; {
		_, err = f.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		d.c.t.Fatal(err)
	}
}

// machine runs one node. Its settings are in the environment of every command.
type machine struct {
	c        *cluster
	host     int
	name     string
	drives   []*drive // the first has the data directory
	settings []string
	gone     bool // it takes no part in the cluster

	partd *testprocess.Process // nil before the first start
}

func (m *machine) dataDir() string { return m.drives[0].dir() }

func (m *machine) addDrive() *drive {
	d := &drive{c: m.c, mount: filepath.Join(machinesDir(), m.name, fmt.Sprint("drive", len(m.drives)+1))}
	d.replace()
	m.drives = append(m.drives, d)
	return d
}

func (m *machine) command(words ...string) *exec.Cmd {
	var stores []string
	for _, d := range m.drives[1:] {
		stores = append(stores, d.dir())
	}
	cmd := exec.Command(filepath.Join(root, "bin", words[0]), words[1:]...)
	cmd.Dir = filepath.Join(machinesDir(), m.name)
	cmd.Env = slices.Concat([]string{
		"PARTSTORE_NAME=" + m.name, "PARTSTORE_DATA_DIR=" + m.dataDir(), "PARTSTORE_STORE_DIRS=" + strings.Join(stores, ","),
	}, m.c.settings, m.settings)
	return cmd
}

// run runs a command to its end, and returns its output and exit status.
func (m *machine) run(words ...string) (output string, status int) {
	m.c.t.Helper()
	var out bytes.Buffer
	cmd := m.command(words...)
	cmd.Stdout, cmd.Stderr = &out, &out
	status = testprocess.Spawn(m.c.t, cmd, testprocess.Options{Network: m.c.lan, Host: m.host}).Wait()
	return out.String(), status
}

// must runs a command line that has to succeed, and returns its output.
func (m *machine) must(format string, args ...any) string {
	m.c.t.Helper()
	line := fmt.Sprintf(format, args...)
	out, status := m.run(strings.Fields(line)...)
	if status != 0 {
		m.c.t.Fatalf("%s: %s: exit status %d\n%s", m.name, line, status, out)
	}
	return out
}

func (m *machine) logFile() string { return filepath.Join(machinesDir(), m.name+".log") }

func (m *machine) log() string {
	b, _ := os.ReadFile(m.logFile()) // empty if the node never ran
	return string(b)
}

func (m *machine) start() { m.c.t.Helper(); m.launch("partd", "serve") }

// launch starts the node with a command.
func (m *machine) launch(words ...string) {
	m.c.t.Helper()
	m.partd = testprocess.Spawn(m.c.t, m.command(words...), testprocess.Options{Network: m.c.lan, Host: m.host, Log: m.logFile()})
	m.gone = false
	m.c.t.Cleanup(func() { m.c.described.Do(m.c.describeFailure) }) // before any node is killed
}

func (m *machine) running() bool { return m.partd != nil && m.partd.Running() }

// exitMessage is what partd printed when it ended with an error.
func (m *machine) exitMessage() string {
	log := "\n" + m.log()
	return log[strings.LastIndex(log, "\npartd: ")+1:]
}

// report is the output of health, or the exit message of a node that has ended.
func (m *machine) report() string {
	if !m.running() {
		return m.exitMessage()
	}
	out, _ := m.run("partctl", "health")
	return out
}

func (m *machine) stop() { m.c.t.Helper(); m.end(syscall.SIGTERM) }
func (m *machine) kill() { m.c.t.Helper(); m.end(syscall.SIGKILL) }

// lose switches the machine off permanently.
func (m *machine) lose() { m.c.t.Helper(); m.kill(); m.gone = true }

func (m *machine) end(sig syscall.Signal) {
	m.c.t.Helper()
	if m.running() {
		m.partd.Stop(sig)
	}
}
