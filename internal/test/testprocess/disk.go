package testprocess

import (
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/lan"
)

const (
	slowdisk            = "../../bin/test/slowdisk"
	slowdiskUnsupported = 3 // an exit status
	diskImageBytes      = 512 << 20
)

var buildSlowdisk = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "-C", "../slowdisk", "build", "-o", slowdisk, ".").CombinedOutput()
})

// Disk is ext4 on a block device of "slowdisk -faulty". Closing its commands ends any delay and unmounts it, so a
// crashed test leaves no hung drive behind.
type Disk struct {
	*Process
	commands io.WriteCloser
}

// MountDisk mounts a Disk at dir, for an isolated test in a package directly below tests.
func MountDisk(t *testing.T, dir string) *Disk {
	if out, err := buildSlowdisk(); err != nil {
		t.Fatalf("build slowdisk: %v\n%s", err, out)
	}
	imageDir := dir + "-image"
	unmount, err := lan.Mount(imageDir, diskImageBytes)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unmount(); err != nil {
			t.Error(err)
		}
	})
	cmd := exec.Command(slowdisk, "-faulty", imageDir, dir)
	commands, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	d := &Disk{Spawn(t, cmd, Options{StopBy: syscall.SIGTERM}), commands}
	d.Eventually("the drive is mounted", func() bool {
		if !d.Running() && d.Wait() == slowdiskUnsupported {
			t.Skip("SKIPPED:", d.Output())
		}
		return d.Printed("ready") == nil
	})
	return d
}

// Release ends any delay, and unmounts the disk.
func (d *Disk) Release() { d.commands.Close() }

// Send gives slowdisk a command: "pull", "rate" with the bytes per second, or the delay of each operation.
func (d *Disk) Send(command string) error {
	_, err := fmt.Fprintln(d.commands, command)
	return err
}

// Printed returns an error unless slowdisk has printed word.
func (d *Disk) Printed(word string) error {
	if !strings.Contains(d.Stdout.String(), word) {
		return fmt.Errorf("slowdisk has not printed %q", word)
	}
	return nil
}
