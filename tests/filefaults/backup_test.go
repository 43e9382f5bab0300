package filefaults

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// backups is a directory that keeps three backups, and begins with the numbers 1 to 3.
type backups struct {
	*node
	mountPoint, dir string
	ofCluster       bool
	third           ledger // the objects of backup 3
	spare           *node  // for restores
	reset           func() // set by creating
}

func (s *site) newBackups(nodes int) *backups {
	b := &backups{node: s.startCluster(nodes)[0], mountPoint: s.mount("backup", 8<<20), ofCluster: nodes > 1, spare: s.newNode(9)}
	b.dir = b.mountPoint + "/store"
	s.must(b.set("large", strings.Repeat("only in backup 1", 1<<16)))
	for range 3 {
		b.run("partctl", "backup", "create", b.dir, "--keep", "3")
		b.third = maps.Clone(s.objects)
		s.must(b.set("large", ""))
		b.changeObjects()
	}
	return b
}

func (b *backups) numbers() (numbers []int) {
	for _, path := range b.glob(b.dir + "/*.json") {
		number, err := strconv.Atoi(strings.TrimSuffix(filepath.Base(path), ".json"))
		b.must(err)
		numbers = append(numbers, number)
	}
	return numbers
}

func (b *backups) restoreCommand(to *node) []string {
	return []string{"partctl", "backup", "restore", b.dir, "--backup", "3", "--drive-dirs", to.drive, "--replace"}
}

// checkSpare starts the node that backup 3 was restored to.
func (b *backups) checkSpare() {
	b.spare.start(nil)
	if b.ofCluster {
		b.spare.await("the restored registry responds", func() bool {
			_, err := b.spare.s3().OK(b.t.Context(), http.MethodHead, "/objects", "")
			return err == nil
		})
		b.spare.run("partctl", "backup", "repair", b.dir, "--scheme", "1+0")
	}
	b.spare.compare(b.third)
	b.spare.stop(syscall.SIGKILL)
}

// creating returns a step that makes backup 4, which pushes out backup 1.
func (b *backups) creating() func(fault) {
	b.reset = b.save(b.mountPoint)
	return func(fails fault) {
		b.reset()
		succeeded := b.try(fails, "partctl", "backup", "create", b.dir)
		left := b.numbers()
		if !slices.Contains(left, 2) || !slices.Contains(left, 3) || succeeded && !slices.Contains(left, 4) {
			b.t.Fatalf("the backups %v are left", left)
		}
		for _, number := range left {
			b.run("partctl", "backup", "verify", b.dir, "--backup", fmt.Sprint(number))
		}

		b.must(os.RemoveAll(b.mountPoint + "/filler"))
		b.changeObjects()
		b.run("partctl", "backup", "create", b.dir)
		last := slices.Max(left)
		if got, want := b.numbers(), []int{last - 1, last, last + 1}; !slices.Equal(got, want) {
			b.t.Fatalf("after the next run, the backups are %v, want %v", got, want)
		}
		if !b.ofCluster && len(b.glob(b.dir+"/parts")) > 0 {
			b.t.Error("the format of the directory was raised")
		}
		b.run("partctl", "backup", "verify", b.dir)
		b.empty(b.spare.system, b.spare.drive)
		b.spare.run(b.restoreCommand(b.spare)...)
		b.checkSpare()
	}
}

func backUpNode(s *site) func(fault)    { return s.newBackups(1).creating() }
func backUpCluster(s *site) func(fault) { return s.newBackups(2).creating() }

// backUpToFullDrive leaves only the reserve free, so that backup 1 must be deleted before backup 4 exists.
func backUpToFullDrive(s *site) func(fault) {
	b := s.newBackups(1)
	var space unix.Statfs_t
	s.must(unix.Statfs(b.dir, &space))
	s.must(os.WriteFile(b.mountPoint+"/filler", bytes.Repeat([]byte{1}, int(space.Bavail)*int(space.Frsize)-4<<20+128<<10), 0o600))
	return b.creating()
}

func restoreNode(s *site) func(fault) {
	b := s.newBackups(1)
	b.stop(syscall.SIGKILL)
	s.objects = b.third
	return s.keeping(b.dataDir()+"/registry/original", func() func(fault) { return b.repeating(b.restoreCommand(b.node)...) })
}

func restoreCluster(s *site) func(fault) {
	b := s.newBackups(2)
	return func(fails fault) {
		s.empty(b.spare.system, b.spare.drive)
		if !b.spare.try(fails, b.restoreCommand(b.spare)...) {
			b.spare.run(b.restoreCommand(b.spare)...)
		}
		b.checkSpare()
	}
}
