package faulttable

import (
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/testprocess"
)

const (
	slowdisk            = "../../bin/test/slowdisk"
	slowdiskUnsupported = 3 // an exit status
)

var buildSlowdisk = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "-C", "../slowdisk", "build", "-o", slowdisk, ".").CombinedOutput()
})

// disk is ext4 on a block device of "slowdisk -faulty". Closing its commands ends any delay and unmounts it, so a
// crashed test leaves no hung drive behind.
type disk struct {
	*testprocess.Process
	commands io.WriteCloser
}

func mountDisk(t *testing.T, dir string) *disk {
	if out, err := buildSlowdisk(); err != nil {
		t.Fatalf("build slowdisk: %v\n%s", err, out)
	}
	imageDir := dir + "-image"
	mountMemory(t, imageDir)
	cmd := exec.Command(slowdisk, "-faulty", imageDir, dir)
	commands, err := cmd.StdinPipe()
	must(t, err)
	d := &disk{testprocess.Spawn(t, cmd, testprocess.Options{StopBy: syscall.SIGTERM}), commands}
	d.Eventually("the drive is mounted", func() bool {
		if !d.Running() && d.Wait() == slowdiskUnsupported {
			t.Skip("SKIPPED:", d.Output())
		}
		return d.printed("ready") == nil
	})
	return d
}

func (d *disk) send(command string) error {
	_, err := fmt.Fprintln(d.commands, command)
	return err
}

func (d *disk) printed(word string) error {
	if !strings.Contains(d.Stdout.String(), word) {
		return fmt.Errorf("slowdisk has not printed %q", word)
	}
	return nil
}
