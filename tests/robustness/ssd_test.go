package robustness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// ssd is a cluster whose first node has a disk besides its data directory.
type ssd struct {
	*small
	disk string
	env  []string // of the first node
}

// startSSD starts the first node with the first so many of settings.
func startSSD(t *testing.T, nodes, settings int) *ssd {
	t.Helper()
	s := &ssd{disk: otherDrive(t, t.TempDir())}
	s.env = s.settings()[:settings]
	s.small = startSmall(t, nodes, func(i int) []string { return map[int][]string{1: s.env}[i] }, "PARTSTORE_GC_GRACE=1s", "PARTSTORE_GC_INTERVAL=1s",
		fmt.Sprint("PARTSTORE_GOSSIP_PROBE_TIMEOUT=", testprocess.ProbeTimeout))
	return s
}

const withoutDisk, withDisk, onlyDisk = 0, 1, 2

func (s *ssd) settings() []string {
	return []string{"PARTSTORE_STORE_DIRS=" + s.disk, "PARTSTORE_CHUNKS_IN_DATA_DIR=false"}
}

func (s *ssd) ownDrive() string { return filepath.Join(s.DataDir(1), datadir.StoreDir) }

// offline runs a partd command with chunks_in_data_dir set to false.
func (s *ssd) offline(status int, want string, args ...string) {
	s.T.Helper()
	cmd := exec.Command(partd, append(args, "--data-dir", s.DataDir(1), "--store-dirs", s.disk, "--chunks-in-data-dir=false")...)
	if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != status || !strings.Contains(string(out), want) {
		s.T.Fatalf("partd %v = %v, want status %d and %q:\n%s", args, err, status, want, out)
	}
}

// startWith starts the first node, and checks its objects and which drives it uses.
func (s *ssd) startWith(settings int, dirs ...string) {
	s.T.Helper()
	s.env = s.settings()[:settings]
	s.Must(s.Start(1))
	s.AwaitReady()
	client := s.Admin(1)
	slices.Sort(dirs)
	s.Await(fmt.Sprint("drives in ", dirs), func() error {
		list, err := client.Nodes(s.T.Context())
		for _, n := range list.Nodes {
			var used []string
			for _, drive := range n.Stores {
				if !drive.Retired() {
					used = append(used, drive.Dir+drive.Fault)
				}
			}
			if slices.Sort(used); slices.Equal(used, dirs) && len(n.Refused) == 0 {
				return nil
			}
		}
		return fmt.Errorf("%+v, %w", list, err)
	})
	s.uploadsResume()
	s.verify()
}

func (s *ssd) loseAndRecover() {
	s.T.Helper()
	status := s.AwaitStatus(s.at, "a mirror on the disk", func(st admin.Status) bool { return strings.HasPrefix(st.Mirror, s.disk) })
	s.uploadsResume()
	s.Must(s.Kill(1))
	s.Must(os.RemoveAll(s.DataDir(1)))
	s.offline(0, "Start the node as before.\n", "recover", "--confirm", status.Cluster.String())
	s.startWith(onlyDisk, s.disk)
	s.do("partctl registry release")
	s.awaitOK("nothing")
}

func TestSSDLossAndRestore(t *testing.T) {
	testtier.Slow(t)
	s := startSSD(t, 1, onlyDisk)
	s.loseAndRecover()
	status, err := s.Status(1)
	s.Must(err)
	backup := filepath.Join(t.TempDir(), "backup")
	s.do("partctl registry backup " + backup)
	s.Must(s.Stop(1))
	s.offline(0, "Nothing to repair", "repair")
	s.offline(1, "is not lost", "repair", "--new-drive")
	s.succeed("registry", "restore", backup, "--data-dir", s.DataDir(1), "--confirm", status.Cluster.String())
	s.startWith(onlyDisk, s.disk)
	if _, err := os.Stat(s.ownDrive()); err == nil {
		t.Error("the data directory has a drive")
	}
}

func TestSSDChangeOverByMoving(t *testing.T) {
	testtier.Slow(t)
	s := startSSD(t, 1, withoutDisk)
	s.Must(s.Stop(1))
	s.offline(1, "is still in use", "config", "check")
	script := manual.Read(t, "reference/hardware.md#move-the-chunks-to-an-empty-disk").Blocks[0].Text
	script = strings.NewReplacer("/var/lib/partstore/data", s.DataDir(1), "/mnt/drive2", s.disk).Replace(script)
	if out, err := exec.Command("sh", "-c", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	s.startWith(onlyDisk, s.disk)
	s.loseAndRecover()
	s.Must(s.Stop(1))
	s.startWith(withDisk, s.disk, s.ownDrive())
	s.awaitOK("drive")
}

func TestSSDChangeOverByDraining(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	steps := procedure(t, "reference/hardware.md#drain-the-chunks-to-drives-in-use", 4)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			s := startSSD(t, nodes, withDisk)
			s.name(1, s.ownDrive())
			if nodes == 1 {
				s.do(steps[0]...)
			}
			s.operate(s.fill(steps[1][0])...)
			s.awaitEmptyDrive()
			s.offline(1, "is still in use", "config", "check")
			s.do(steps[2]...)
			s.verify() // a read also makes a follower apply the change
			s.Must(s.Stop(1))
			s.startWith(onlyDisk, s.disk)
			s.do(steps[3]...)
			s.Must(os.RemoveAll(s.ownDrive()))
			s.Must(s.Stop(1))
			s.startWith(withDisk, s.disk, s.ownDrive())
		})
	}
}

func (s *ssd) awaitEmptyDrive() {
	s.T.Helper()
	client := s.Admin(1)
	empty := func(x admin.Store) bool { return x.Dir == s.ownDrive() && x.Slots+x.Leaving == 0 }
	s.Await("an empty drive", func() error {
		list, err := client.Nodes(s.T.Context())
		if slices.ContainsFunc(list.Nodes, func(n admin.Node) bool { return slices.ContainsFunc(n.Stores, empty) }) {
			return nil
		}
		return fmt.Errorf("%+v, %w", list, err)
	})
}

func TestSSDOutlivesTheOnlyDisk(t *testing.T) {
	testtier.Slow(t)
	s := startSSD(t, 3, onlyDisk)
	s.awaitOK("node")
	s.name(1, s.disk)
	s.Must(s.Kill(1))
	s.Must(os.RemoveAll(s.disk))
	s.offline(1, "does not exist", "repair", "--new-drive")
	s.Must(os.Mkdir(s.disk, 0o700))
	s.offline(0, "drive replace "+s.words["DRIVE"], "repair", "--new-drive")
	s.Must(s.Start(1))
	s.AwaitReady()
	s.operate(s.fill("partctl drive replace DRIVE")...)
	s.awaitOK("node")
	s.verify()
}
