package takeover

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/miniovolume"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// free verifies the copy, and decides that MinIO's files are to be deleted. The next step deletes them.
func (t *Takeover) free(ctx context.Context, discard bool) error {
	began := time.Now()
	if err := t.mayFree(discard); err != nil {
		return err
	}
	t.log.Info("verifying the copy of the MinIO volume, which reads all data")
	v, err := t.verify(ctx)
	if err == nil {
		err = t.update(func(s *state) { s.Uncopied = v.uncopied })
	}
	switch {
	case err != nil:
	case v.count > 0 && !discard:
		err = fmt.Errorf("nothing was deleted, because the verification has %d findings; to delete those objects too, add --discard-uncopied", v.count)
	case t.minioHasRun():
		err = errors.New("nothing was deleted, because MinIO ran on the volume during the verification; stop it, and repeat the command")
	default:
		err = t.mayFree(discard)
	}
	if err == nil {
		err = t.update(func(s *state) {
			s.Phase, s.Verified, s.FS = phaseDeleting, began, t.volume.Format() == miniovolume.FormatFS
			s.KeepConfig = s.KeepConfig && !discard
		})
	}
	if err != nil {
		_ = os.Remove(filepath.Join(t.cfg.DataDir, datadir.TakeoverList)) // the next verification replaces it
		return err
	}
	tick.Wake(t.wake)
	return nil
}

// mayFree returns an error if a verification would be pointless.
func (t *Takeover) mayFree(discard bool) error {
	rows, err := t.migrations()
	if err = errors.Join(err, refuseRunningMinIO(t.cfg.Dir)); err != nil {
		return err
	}
	if changes := t.snapshot().Changes; len(changes) > 0 && !discard {
		return fmt.Errorf("MinIO has changed the volume (%s); take the changes over with \"partctl migrate resync\"", changes[0])
	}
	for _, name := range sortedKeys(rows) {
		if rows[name].State != metadata.MigrationFinished {
			return fmt.Errorf("the migration of bucket %q has not ended; see \"partctl migrate status --bucket %[1]s\"", name)
		}
	}
	return nil
}

// retiredFormat replaces MinIO's format.json. MinIO does not know the format, and refuses to start with its name.
const retiredFormat = `{"version":"1","format":"moved-to-partstore","note":"The objects are now in ../` + datadir.VolumeDataDir + `, which only Partstore can read."}` + "\n"

// retire replaces MinIO's format.json. It writes the new file outside MinIO's system folder, because after a crash
// a temporary file in that folder would look like a run of MinIO.
func retire(dir string) error {
	const staged = ".partstore-format.json"
	if err := datadir.SaveNote(dir, staged, retiredFormat); err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(dir, staged), systemPath(dir, "format.json")); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(systemPath(dir))
}

func isRetired(dir string) bool {
	text, _ := os.ReadFile(systemPath(dir, "format.json")) // opening the volume reports the error
	return string(text) == retiredFormat
}

// deleteFiles deletes the objects in datadir.TakeoverList, and then MinIO's own files.
func (t *Takeover) deleteFiles(ctx context.Context) error {
	s := t.snapshot()
	listPath := filepath.Join(t.cfg.DataDir, datadir.TakeoverList)
	_, errList := os.Stat(listPath) // a backup does not have the list
	if !isRetired(t.cfg.Dir) {
		if activity(t.cfg.Dir) != s.Activity || errList != nil {
			return t.restartFree()
		}
		if err := retire(t.cfg.Dir); err != nil {
			return fmt.Errorf("cannot change MinIO's files; check their owner: %w", err)
		}
	}
	t.closeVolume()
	root, err := os.OpenRoot(t.cfg.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // a directory has nothing to flush
	if errList == nil {
		err = deleteListed(ctx, root, listPath, s)
	}
	if err == nil {
		err = deleteSystemFiles(root, s.KeepConfig)
	}
	if err != nil {
		return fmt.Errorf("cannot delete MinIO's files: %w", err)
	}
	return t.endFree(ctx, root)
}

// restartFree takes back the decision to delete, because the volume may have changed before the first deletion.
func (t *Takeover) restartFree() error {
	err := t.update(func(s *state) {
		s.Phase, s.Refusal = "", "nothing was deleted, because the volume may have changed after the verification; repeat the command"
	})
	tick.Wake(t.wake)
	return err
}

func deleteListed(ctx context.Context, root *os.Root, listPath string, s state) error {
	f, err := os.Open(listPath)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		name, err := strconv.Unquote(lines.Text())
		switch {
		case err != nil:
		case strings.Index(name, "/") == len(name)-1: // the end of a bucket
			removeEmptyFolders(root, path.Clean(name))
		case s.FS:
			err = deleteFSObject(root, name, s.Verified)
		default:
			err = deleteXLObject(root, name)
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return lines.Err()
}

// deleteFSObject deletes the plain file of an object, unless it has changed since the verification.
func deleteFSObject(root *os.Root, name string, verified time.Time) error {
	info, err := root.Lstat(name)
	if err == nil && info.Mode().IsRegular() && info.ModTime().Before(verified) {
		err = root.Remove(name)
	}
	return ignoreMissing(err)
}

var (
	dataFolder = regexp.MustCompile(`^([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|legacy)$`)
	partFile   = regexp.MustCompile(`^part\.[0-9]+$`)
)

// deleteXLObject deletes the part files and the metadata of an object. Its folder can also hold other objects.
func deleteXLObject(root *os.Root, name string) error {
	if prefix, ok := strings.CutSuffix(name, "/"); ok {
		name = prefix + "__XLDIR__"
	}
	entries, err := fs.ReadDir(root.FS(), name)
	if err != nil {
		return nil //nolint:nilerr // it is already deleted, or it stays and is reported as kept
	}
	for _, e := range entries {
		entry := path.Join(name, e.Name())
		switch {
		case e.Type().IsRegular() && e.Name() == "xl.meta":
			err = errors.Join(err, root.Remove(entry))
		case e.IsDir() && dataFolder.MatchString(e.Name()):
			files, errDir := fs.ReadDir(root.FS(), entry)
			err = errors.Join(err, errDir)
			for _, f := range files {
				if f.Type().IsRegular() && partFile.MatchString(f.Name()) {
					err = errors.Join(err, root.Remove(path.Join(entry, f.Name())))
				}
			}
		}
	}
	return err
}

// removeEmptyFolders removes dir and the folders below it, as far as they contain no files.
func removeEmptyFolders(root *os.Root, dir string) {
	if info, err := root.Lstat(dir); err != nil || !info.IsDir() {
		return
	}
	entries, _ := fs.ReadDir(root.FS(), dir) // what stays is reported as kept
	for _, e := range entries {
		if e.IsDir() {
			removeEmptyFolders(root, path.Join(dir, e.Name()))
		}
	}
	_ = root.Remove(dir) // fails unless it is empty
}

// deleteSystemFiles deletes MinIO's bucket settings, unfinished uploads, temporary files and configuration.
func deleteSystemFiles(root *os.Root, keepConfig bool) (err error) {
	names := []string{"buckets", "multipart", "tmp", "tmp-old", "pool.bin", "rebalance.bin"}
	if !keepConfig {
		names = append(names, "config", "backend-encrypted")
	}
	for _, name := range names {
		err = errors.Join(err, root.RemoveAll(path.Join(miniovolume.SystemBucket, name)))
	}
	return err
}

// endFree records what is left in the volume, and removes what only the takeover needed.
func (t *Takeover) endFree(ctx context.Context, root *os.Root) error {
	var kept []string
	err := fs.WalkDir(root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case len(kept) == maxNamed:
			return fs.SkipAll
		case name == datadir.VolumeDataDir:
			return fs.SkipDir
		case name == miniovolume.SystemBucket+"/config":
			kept = append(kept, name+" (it has the identities that were not imported)")
			return fs.SkipDir
		case name == miniovolume.SystemBucket+"/format.json", vfs.IsSystemEntry(name), datadir.IsTracePath(filepath.Join(t.cfg.Dir, name), filepath.Join(t.cfg.Dir, datadir.VolumeDataDir)):
		case err != nil || !e.IsDir():
			kept = append(kept, name)
		}
		return nil
	})
	if err == nil {
		err = t.registry.DeleteTarget(ctx, admin.TakeoverTarget)
	}
	if err != nil && !errors.Is(err, metadata.ErrTargetNotFound) {
		return err
	}
	if err := datadir.MarkVolumeFreed(t.cfg.DataDir); err != nil {
		return err
	}
	if err := ignoreMissing(os.Remove(filepath.Join(t.cfg.DataDir, datadir.TakeoverList))); err != nil {
		return err
	}
	return t.update(func(s *state) { s.Phase, s.Kept, s.Buckets, s.Imported, s.Changes = phaseFreed, kept, nil, nil, nil })
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
