package miniocompat

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/datadir"
)

// pendingDir has an empty folder for each bucket that is still to be created. The user's folders
// cannot stay: the node may need their names, and a deleted bucket would return at the next start.
const pendingDir = ".new-buckets"

// findFolders adds the empty folders of the data directory to the buckets setting.
func (s *Server) findFolders() error {
	if s.folderRoot == "" {
		return nil
	}
	entries, err := os.ReadDir(s.folderRoot)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the data directory: %w", err)
	}
	hasNode := s.folderRoot == s.dir() && !datadir.LacksIdentity(s.dir())
	for _, e := range entries {
		name := e.Name()
		switch path := filepath.Join(s.folderRoot, name); {
		case !e.IsDir(), name[0] == '.', vfs.IsSystemEntry(name), hasNode && datadir.IsOwnFolder(name), s.isConfigured(path):
		case !iam.IsBucketName(name):
			s.warn("folder %q is ignored because its name is not a valid bucket name", path)
		case datadir.IsMountPoint(path) && !datadir.HasCluster(s.dir()):
			return fmt.Errorf("%s is a mount point, but a bucket's objects are not stored in its folder; mount the volume at %s", path, s.folderRoot)
		case isEmptyTree(path):
			s.folders = append(s.folders, name)
			s.addBucket(name, "")
		case hasOnlyPlaceholders(path): // it stays, so every start creates its bucket if that is missing
			s.addBucket(name, "")
			if datadir.IsOwnFolder(name) {
				s.borrowed = append(s.borrowed, name)
			}
		default:
			s.warn("folder %q is ignored because it is not empty; upload its files with an S3 client", path)
		}
	}
	pending, err := os.ReadDir(filepath.Join(s.dir(), pendingDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range pending {
		if iam.IsBucketName(e.Name()) {
			s.addBucket(e.Name(), "")
		}
	}
	return err
}

// isConfigured reports whether a setting names the folder or something in it.
func (s *Server) isConfigured(folder string) bool {
	info, err := os.Stat(folder)
	if err != nil {
		return false
	}
	for _, path := range append(strings.Split(s.Settings["store_dirs"], ","), s.Settings["backup_dir"], s.Settings["access_log_path"], s.Settings["client_tls_cert"]) {
		for ; path != filepath.Dir(path); path = filepath.Dir(path) {
			if other, err := os.Stat(path); err == nil && os.SameFile(info, other) {
				return true
			}
		}
	}
	return false
}

// isEmptyTree reports whether dir contains nothing but directories.
func isEmptyTree(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() || !isEmptyTree(filepath.Join(dir, e.Name())) })
}

// hasOnlyPlaceholders reports whether dir contains nothing but directories and files such as .gitkeep.
func hasOnlyPlaceholders(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return !vfs.IsSystemEntry(e.Name()) && (!e.IsDir() || !hasOnlyPlaceholders(filepath.Join(dir, e.Name())))
	})
}

// removeEmptyTree removes directories only, so it fails if a file has appeared.
func removeEmptyTree(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if err == nil && e.IsDir() {
			err = removeEmptyTree(filepath.Join(dir, e.Name()))
		}
	}
	if err != nil {
		return err
	}
	return syscall.Rmdir(dir)
}

// Prepare makes the data directory ready for the node. Call it after validating the settings. It
// can add to Warnings.
func (s *Server) Prepare() error {
	if err := datadir.Make(s.dir()); err != nil {
		return err
	}
	lock, err := datadir.Lock(s.dir())
	if err != nil {
		return err
	}
	defer func() { _ = vfs.LockedFile{File: lock}.Close() }() // nothing was written to it
	for _, name := range s.folders {
		path := filepath.Join(s.folderRoot, name)
		err := os.MkdirAll(filepath.Join(s.dir(), pendingDir, name), 0o700)
		if err == nil {
			err = removeEmptyTree(path)
		}
		if errors.Is(err, syscall.EBUSY) {
			s.warn("%q is a mount point, but its bucket's objects are not stored there; to keep them, mount the volume at %s", path, s.folderRoot)
		} else if err != nil {
			s.warn("cannot remove the empty folder %q, so every start creates its bucket if that is missing: %v", path, err)
		}
	}
	for _, name := range s.borrowed {
		if err := os.MkdirAll(filepath.Join(s.dir(), pendingDir, name), 0o700); err != nil {
			return err
		}
	}
	if s.Settings["seeds"] == "" {
		emptied, err := datadir.ForgetEmptied(s.dir())
		if err != nil {
			return err
		}
		if emptied {
			s.warn("%s was emptied since the last start; starting a new, empty cluster", s.dir())
		}
	}
	if err := s.markDefaultKey(); err != nil {
		return err
	}
	if err := s.note(kmsKeyNote, s.kmsKeyID); err != nil {
		return err
	}
	if err := s.note(expiryNote, s.defaultExpiry); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(s.dir())
}

// Started records that the folders have become buckets, and that RemovedWebhooks are gone. Call it
// once the node is ready.
func (s *Server) Started() error {
	err := removeEmptyTree(filepath.Join(s.dir(), pendingDir))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	webhooks := slices.DeleteFunc(s.createdWebhooks(), func(name string) bool { return slices.Contains(s.RemovedWebhooks, name) })
	return errors.Join(err, s.note(webhooksNote, strings.Join(webhooks, "\n")))
}
