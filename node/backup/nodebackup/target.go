package nodebackup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// Target is where a node is restored.
type Target struct {
	DataDir string   `json:"data_dir"`
	Drives  []string `json:"drive_dirs"` // besides the one in the data directory
}

// Target returns where the node was.
func (m *Manifest) Target() Target {
	t := Target{DataDir: m.Node.DataDir, Drives: []string{}}
	for _, d := range m.Node.Drives {
		if d.ID != m.identity.Drive {
			t.Drives = append(t.Drives, d.Dir)
		}
	}
	return t
}

// HasDriveInDataDir is false for a node that ran with chunks_in_data_dir set to false.
func (m *Manifest) HasDriveInDataDir() bool { return !m.identity.Drive.IsZero() }

// InPlace reports whether the node is restored to the paths that its settings name.
func (r *Restore) InPlace() bool {
	was := r.manifest.Target()
	return r.newNode == nil && r.DataDir == was.DataDir && slices.Equal(r.Drives, was.Drives)
}

// placeDrives assigns a directory to each drive of the backup.
func (r *Restore) placeDrives() error {
	if r.Drives == nil && r.DataDir == r.manifest.Node.DataDir {
		r.Drives = r.manifest.Target().Drives
		if err := r.checkMounted(); err != nil {
			return err
		}
	}
	r.Drives = append([]string{}, r.Drives...) // [] in JSON
	if was := r.manifest.Target().Drives; len(r.Drives) != len(was) {
		return fmt.Errorf("the node had %d drives besides its data directory %q, but --drive-dirs names %d; "+
			"to restore to other drives or to several nodes, add --new-cluster", len(was), was, len(r.Drives))
	}
	next := r.Drives
	for _, d := range r.manifest.Node.Drives {
		if d.ID == r.manifest.identity.Drive {
			d.Dir = filepath.Join(r.DataDir, datadir.StoreDir)
		} else {
			d.Dir, next = next[0], next[1:]
		}
		r.drives = append(r.drives, d)
	}
	return r.checkDirs()
}

// checkDirs refuses directories that cannot hold a node.
func (r *Restore) checkDirs() error {
	dirs := r.dirs()
	for i, dir := range dirs {
		switch resolved := vfs.Resolve(dir); {
		case slices.ContainsFunc(dirs[:i], func(other string) bool { return vfs.Resolve(other) == resolved }):
			return fmt.Errorf("%s is named twice; the data directory and each drive need their own directory", dir)
		case vfs.Within(resolved, vfs.Resolve(r.from.path)):
			return fmt.Errorf("%s is inside the backup; restore to another directory", dir)
		case datadir.Unmounted(dir) != "":
			return fmt.Errorf("%s is on %s, which /etc/fstab lists but is not mounted; mount it first", dir, datadir.Unmounted(dir))
		}
	}
	return nil
}

// checkMounted refuses to put the node's additional drives where they were if those drives are not there.
func (r *Restore) checkMounted() error {
	for _, d := range r.manifest.Node.Drives {
		if d.ID == r.manifest.identity.Drive {
			continue
		}
		if _, err := os.Stat(d.Dir); err != nil && !vfs.Within(d.Dir, r.DataDir) {
			return fmt.Errorf("the node had a drive at %s; mount it or create that directory, or choose another with --drive-dirs: %w", d.Dir, err)
		}
		if d.Mount != "" && !isMountPoint(d.Mount) {
			return fmt.Errorf("the node had a drive at %s, but none is mounted there; mount it, or use the directories as they are with --drive-dirs %s",
				d.Mount, terminal.Word(strings.Join(r.Drives, ",")))
		}
	}
	return nil
}

// SeparateMount returns the mount point of a drive, or "" if it shares the file system of the
// data directory or of the root directory.
func SeparateMount(drive, dataDir string) string {
	if datadir.OnOtherDrive(drive, dataDir) {
		for dir := vfs.Resolve(drive); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if isMountPoint(dir) {
				return dir
			}
		}
	}
	return ""
}

func isMountPoint(dir string) bool { return datadir.OnOtherDrive(dir, filepath.Dir(dir)) }

// dirs returns the data directory, and then the directories of all drives.
func (r *Restore) dirs() []string {
	dirs := []string{r.DataDir}
	for _, d := range r.drives {
		dirs = append(dirs, d.Dir)
	}
	return dirs
}

// oldEntries returns what a restore moves aside in one of its directories.
func (r *Restore) oldEntries(dir string) (names []string, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	stay := append(r.dirs(), r.from.path)
	for _, f := range r.manifest.Node.Files {
		stay = append(stay, f.Path)
	}
	for _, e := range entries {
		name, path := e.Name(), vfs.Resolve(filepath.Join(dir, e.Name()))
		if !isLock(name) && name != datadir.BackupMountsFile && name != datadir.RestoringDir && !strings.HasPrefix(name, datadir.ReplacedPrefix) && !vfs.IsSystemEntry(name) &&
			!slices.ContainsFunc(stay, func(p string) bool { return vfs.Within(vfs.Resolve(p), path) }) {
			names = append(names, name)
		}
	}
	return names, nil
}

// isLock reports whether a name is that of the lock file of a data directory or of a drive.
func isLock(name string) bool { return strings.EqualFold(name, "lock") }

// findOld notes the directories that have a node's data, and refuses those with anything else.
func (r *Restore) findOld() error {
	ofNode := []string{datadir.IdentityFile, datadir.IdentityFile + ".copy", datadir.SecretsFile, datadir.RegistryDir, datadir.TokenName, datadir.MirrorDir, "segments", "store"}
	r.Occupied = nil
	if swapping, err := vfs.Exists(r.swapMarker()); swapping || err != nil {
		return err // an interrupted restore has checked them, and was allowed to replace them
	}
	for _, dir := range r.dirs() {
		names, err := r.oldEntries(dir)
		switch {
		case err != nil:
			return err
		case len(names) == 0, r.isUnstarted(dir):
		case slices.ContainsFunc(names, func(name string) bool { return slices.Contains(ofNode, name) }):
			r.Occupied = append(r.Occupied, dir)
		default:
			return fmt.Errorf("%s contains %q but no Partstore data; restore to an empty directory", dir, names[0])
		}
	}
	return nil
}

// isUnstarted reports whether dir only has what an earlier restore wrote for a new node that has never run.
func (r *Restore) isUnstarted(dir string) bool {
	if !datadir.AwaitsFirstStart(r.DataDir) {
		return false
	}
	id, err := datadir.Load(r.DataDir, "")
	_, cluster, _ := chunkstore.Identify(vfs.OS{}, dir) // zero unless dir is a drive
	return err == nil && id.Predecessor() == r.manifest.identity.Cluster && (dir == r.DataDir || cluster == id.Cluster)
}

// checkSpace refuses a target that is certainly too small.
func (r *Restore) checkSpace(bytes map[layout.DriveID]int64) error {
	for _, d := range r.drives {
		dir, needed := existing(d.Dir), int64(0)
		if _, err := os.Stat(filepath.Join(d.Dir, datadir.RestoringDir)); err == nil {
			continue // the space of an interrupted restore will be freed
		}
		for _, other := range r.drives {
			if !datadir.OnOtherDrive(dir, existing(other.Dir)) {
				needed += bytes[other.ID]
			}
		}
		if space, err := (vfs.OS{}).Space(dir); err == nil && space.Free < needed {
			return fmt.Errorf("the restore needs %d MiB at %s, but %d MiB are free; it deletes nothing, so free some space or use another drive", needed>>20+1, d.Dir, space.Free>>20)
		}
	}
	return nil
}

// existing returns the nearest directory at or above path that exists.
func existing(path string) string {
	if _, err := os.Stat(path); err == nil || path == filepath.Dir(path) {
		return path
	}
	return existing(filepath.Dir(path))
}

// chooseOwner prefers the owner of the data directory, and then the account that ran the node.
func chooseOwner(dataDir string, node admin.BackupNode) datadir.Owner {
	if os.Geteuid() != 0 {
		return datadir.Owner{UID: os.Geteuid(), GID: os.Getegid()}
	}
	if owner := datadir.OwnerOf(dataDir); owner.UID != 0 {
		return owner
	}
	if account, err := user.Lookup(node.User); err == nil { // its ID may differ on this machine
		node.UID, _ = strconv.Atoi(account.Uid) // always numbers on Unix
		node.GID, _ = strconv.Atoi(account.Gid)
	}
	return datadir.Owner{UID: node.UID, GID: node.GID}
}
