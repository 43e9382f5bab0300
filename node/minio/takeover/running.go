package takeover

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/vfs"
)

func systemPath(dir string, names ...string) string {
	return filepath.Join(append([]string{dir, miniovolume.SystemBucket}, names...)...)
}

// activity returns a value that changes when MinIO runs on the volume. MinIO renews its folder of temporary files at
// every start, and every write passes through that folder.
func activity(dir string) string {
	sum := sha256.New()
	paths, _ := os.ReadDir(systemPath(dir, "tmp")) // a missing folder is a state like any other
	names := []string{".", "format.json", "tmp"}
	for _, e := range paths {
		names = append(names, filepath.Join("tmp", e.Name()))
	}
	for _, name := range names {
		if info, err := os.Lstat(systemPath(dir, name)); err == nil {
			fmt.Fprintln(sum, name, info.ModTime().UnixNano())
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:16])
}

// minioHasRun reports whether MinIO has run since its changes were last looked for.
func (t *Takeover) minioHasRun() bool { return t.snapshot().isOutdated(t.cfg.Dir) }

// isOutdated reports whether MinIO has run on the volume dir since s.Changes was computed.
func (s state) isOutdated(dir string) bool { return s.Phase == "" && activity(dir) != s.Activity }

// refuseRunningMinIO returns an error if it can tell that MinIO is running on the volume. In FS mode, MinIO locks
// format.json. Otherwise only its process shows, which is not visible from another container.
func refuseRunningMinIO(dir string) error {
	locked, err := isLocked(systemPath(dir, "format.json"))
	if err != nil {
		return err
	}
	if locked {
		return fmt.Errorf("MinIO is still running on %s, because its format.json is locked; stop it first", dir)
	}
	processes, _ := filepath.Glob("/proc/[0-9]*") // none outside Linux
	for _, process := range processes {
		if servesVolume(process, dir) {
			return fmt.Errorf("MinIO is still running on %s, as process %s; stop it first", dir, filepath.Base(process))
		}
	}
	return nil
}

// servesVolume reports whether a directory in /proc belongs to a "minio server" that has dir as an argument.
func servesVolume(process, dir string) bool {
	// The link names the real program, so it is not minio for a partd that was started under that name.
	program, err := os.Readlink(filepath.Join(process, "exe"))
	if err != nil || !strings.HasPrefix(filepath.Base(program), "minio") || vfs.SameFile(filepath.Join(process, "exe"), "/proc/self/exe") {
		return false
	}
	line, _ := os.ReadFile(filepath.Join(process, "cmdline")) // empty if the process has ended
	args := strings.Split(string(line), "\x00")
	return slices.Contains(args, "server") && slices.ContainsFunc(args, func(arg string) bool {
		base := "/cwd/"
		if filepath.IsAbs(arg) {
			base = "/root"
		}
		return arg != "" && vfs.SameFile(process+base+arg, dir)
	})
}
