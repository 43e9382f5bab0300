package datadir

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/internal/vfs"
)

// EraseKeysFromCopies erases key-encryption keys from the copies of the secrets and settings in dir, which is a drive or
// a data directory. That includes what restores have set aside, but not the data directory's own secrets.json. A copy of
// that file then counts as edited.
func EraseKeysFromCopies(dir string, keys []string) error {
	folders, err := setAside(dir)
	var files []string
	for _, folder := range folders {
		files = append(files, filepath.Join(folder, SecretsFile), filepath.Join(folder, SecretsFile+copySuffix))
		moved, errList := filesBelow(filepath.Join(folder, movedSecretsDir))
		files, err = append(files, moved...), errors.Join(err, errList, EraseShares(folder)) // shares cannot be edited
	}
	for _, folder := range append(folders, dir) {
		for _, below := range copyDirs(folder) {
			files = append(files, filepath.Join(below, SecretsFile))
		}
		settings, errList := filesBelow(filepath.Join(folder, RestoredSettingsDir))
		files, err = append(files, settings...), errors.Join(err, errList)
	}
	for _, file := range files {
		err = errors.Join(err, eraseKeysFrom(file, keys))
	}
	return err
}

// filesBelow returns the regular files in and below dir, which need not exist.
func filesBelow(dir string) (files []string, err error) {
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			files = append(files, path)
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return files, err
}

func eraseKeysFrom(path string, keys []string) error {
	old, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	b := slices.Clone(old)
	for _, key := range keys {
		b = bytes.ReplaceAll(b, []byte(key), nil)
	}
	if err != nil || len(b) == len(old) {
		return err
	}
	return overwriteAfter(path, func() error { return vfs.ReplaceFile(vfs.OS{}, path, b) })
}
