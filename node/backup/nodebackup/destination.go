package nodebackup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/backup/registrybackup"
	"github.com/partstore/partstore/node/datadir"
)

var errNodeSpace = errors.New("the node needs the remaining space")

// Destination is a directory to which any kind of backup is written.
type Destination struct {
	Dir string // it may not exist yet
	// SharedWith is a directory of the node on the same file system, or "".
	SharedWith string
}

// CheckDestination refuses a directory whose drive is not mounted. It expects the drives in /etc/fstab
// and those that have taken backups before, which it records in dataDir. The node's directories
// are ignored if they are not on this machine.
func CheckDestination(dir, dataDir string, drives []string) (Destination, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return Destination{}, err
	}
	d, resolved := Destination{Dir: dir}, vfs.Resolve(dir)
	if dataDir != "" { // the registry can be a link to another drive
		drives = append([]string{dataDir, filepath.Join(dataDir, datadir.RegistryDir)}, drives...)
	}
	for _, used := range drives {
		if d.SharedWith == "" && d.shares(used) {
			d.SharedWith = used
		}
	}
	mount := mountOf(existing(resolved))
	for _, at := range datadir.AbsentMounts(dir) {
		if !vfs.Within(mount, at) { // or else another drive is mounted further down
			return d, fmt.Errorf("%s is on %s, which /etc/fstab lists but is not mounted; mount it first", dir, at)
		}
	}
	if dataDir == "" {
		return d, nil
	}
	record := filepath.Join(dataDir, datadir.BackupMountsFile)
	text, _ := os.ReadFile(record) // another account may run the backup
	known := slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return !filepath.IsAbs(line) })
	separate := mount != "/" && !d.shares(dataDir)
	for _, at := range known {
		if vfs.Within(resolved, at) && !(separate && vfs.Within(mount, at)) {
			return d, fmt.Errorf("%s is on %s, where earlier backups had a drive that is not mounted now; mount it first. If you no longer use that drive, delete %s", dir, at, record)
		}
	}
	if separate && !slices.Contains(known, mount) && !strings.Contains(mount, "\n") && !datadir.LacksIdentity(dataDir) {
		_ = recordMount(record, mount) // the backup matters more, and the next one tries again
		for _, drive := range drives { // for "partd recover"; most drives have no mirror
			_ = recordMount(filepath.Join(drive, datadir.MirrorDir, datadir.BackupMountsFile), mount)
		}
	}
	return d, nil
}

func (d Destination) shares(dir string) bool {
	_, err := os.Stat(dir)
	return err == nil && !datadir.OnOtherDrive(dir, existing(d.Dir))
}

// mountOf returns the top directory of the file system that has dir.
func mountOf(dir string) string {
	for dir != filepath.Dir(dir) && !isMountPoint(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

func recordMount(record, mount string) error {
	f, err := vfs.OpenNoFollow(record, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.WriteString(mount + "\n"); err == nil && os.Geteuid() == 0 {
		owner := datadir.OwnerOf(filepath.Dir(record))
		err = f.Chown(owner.UID, owner.GID)
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Limit returns a writer for a file in d that fails before it takes space that the node's registry needs.
func (d Destination) Limit(w io.Writer) io.Writer {
	if d.SharedWith == "" {
		return w
	}
	return limited{w, d}
}

type limited struct {
	w io.Writer
	d Destination
}

func (l limited) Write(p []byte) (int, error) {
	if space, err := (vfs.OS{}).Space(l.d.Dir); err == nil && !registrybackup.Fits(space, int64(len(p))) {
		return 0, l.d.errShared()
	}
	return l.w.Write(p)
}

func (d Destination) errShared() error {
	return fmt.Errorf("%s is on the same file system as %s, and %w; check that the backup drive is mounted, or use another drive", d.Dir, d.SharedWith, errNodeSpace)
}
