package takeover

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/node/datadir"
)

// journalName is a file beside the inventories. It has the keyFiles that are being deleted, as a gob value.
const journalName = "deleting"

// keyFiles are the files of one key, relative to the volume. Without the first, the key no longer exists.
type keyFiles []string

// deleteKeys deletes the files of some keys. It skips a key that has changed since it was read.
func (t *Takeover) deleteKeys(bucket string, items []*item) error {
	root, err := os.OpenRoot(t.cfg.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // a directory has nothing to flush
	var all []keyFiles
	for _, it := range items {
		files := t.filesOf(root, bucket, it.object)
		if len(files) > 0 {
			all = append(all, files)
		}
		it.freed = len(files) > 0 || it.concealed // what stays of an unreadable key is reported as kept
	}
	var journal strings.Builder
	if err := gob.NewEncoder(&journal).Encode(all); err != nil {
		return err
	}
	if err := datadir.SaveNote(t.inventoryDir(), journalName, journal.String()); err != nil {
		return err
	}
	for _, files := range all {
		if err := files.delete(root); err != nil {
			return err
		}
	}
	return nil
}

// finishDeletion deletes the remaining files of the keys whose deletion was interrupted. Keys that are still whole stay
// until they are verified again.
func (t *Takeover) finishDeletion() error {
	name := filepath.Join(t.inventoryDir(), journalName)
	journal, err := os.ReadFile(name)
	if err != nil {
		return ignoreMissing(err)
	}
	partlyFreed, err := miniovolume.ReadPartlyFreed(t.cfg.Dir)
	if err != nil {
		return err
	}
	var all []keyFiles
	if gob.NewDecoder(bytes.NewReader(journal)).Decode(&all) != nil || !partlyFreed {
		return os.Remove(name) // what stays is reported as kept
	}
	root, err := os.OpenRoot(t.cfg.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // a directory has nothing to flush
	for _, files := range all {
		if len(files) == 0 {
			continue
		}
		_, err := root.Lstat(files[0])
		if errors.Is(err, fs.ErrNotExist) {
			err = files.delete(root)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// delete also removes the folders that become empty, but not that of the bucket.
func (files keyFiles) delete(root *os.Root) error {
	for _, name := range files {
		if err := ignoreMissing(root.Remove(name)); err != nil {
			return err
		}
		dir := path.Dir(name)
		for strings.Contains(dir, "/") && ignoreMissing(root.Remove(dir)) == nil {
			dir = path.Dir(dir)
		}
	}
	return nil
}

func (t *Takeover) filesOf(root *os.Root, bucket string, o miniovolume.Object) keyFiles {
	name, isFolder := strings.CutSuffix(bucket+"/"+o.Key, "/")
	fsMode := t.volume.Format() == miniovolume.FormatFS
	switch {
	case o.Unreadable == nil && fsMode && isFolder:
		return keyFiles{name}
	case o.Unreadable == nil:
		return t.volume.Files(bucket, o)
	case isFolder:
		name += "__XLDIR__"
	}
	info, err := root.Lstat(name)
	switch {
	case err == nil && fsMode && info.Mode().IsRegular():
		return keyFiles{name}
	case err == nil && !fsMode && info.IsDir():
		return filesByName(root, name)
	}
	return nil
}

var (
	dataFolder = regexp.MustCompile(`^([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|legacy)$`)
	partFile   = regexp.MustCompile(`^part\.[0-9]+$`)
)

// filesByName finds the files of a key whose xl.meta cannot be read. Its folder can also hold other objects.
func filesByName(root *os.Root, folder string) keyFiles {
	files := keyFiles{path.Join(folder, "xl.meta")}
	if info, err := root.Lstat(files[0]); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	entries, _ := fs.ReadDir(root.FS(), folder) // what stays is reported as kept
	for _, e := range entries {
		if !e.IsDir() || !dataFolder.MatchString(e.Name()) {
			continue
		}
		parts, _ := fs.ReadDir(root.FS(), path.Join(folder, e.Name()))
		for _, f := range parts {
			if f.Type().IsRegular() && partFile.MatchString(f.Name()) {
				files = append(files, path.Join(folder, e.Name(), f.Name()))
			}
		}
	}
	return files
}
