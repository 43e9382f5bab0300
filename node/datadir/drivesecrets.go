package datadir

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/vfs"
)

// This file writes, finds and erases the plaintext copies of a node's secrets on its drives. shares.go has the
// alternative to them. See "Secrets on the drives" in DESIGN.md.

// secretNames lists the files of a data directory that no drive should reveal.
var secretNames = []string{SecretsFile, TokenName}

// SecretFiles holds the contents of secrets.json and admin-token by name. An absent file has no entry.
type SecretFiles map[string][]byte

// ReadSecretFiles returns the secret files in dir. It fails if secrets.json is damaged, or missing beside its copy.
func ReadSecretFiles(dir string) (SecretFiles, error) {
	files := SecretFiles{}
	switch b, err := readIntact(filepath.Join(dir, SecretsFile), SecretsFile); {
	case err == nil:
		files[SecretsFile] = b
	case !errors.Is(err, fs.ErrNotExist) || hasCopy(dir, SecretsFile):
		return nil, err
	}
	switch b, err := os.ReadFile(filepath.Join(dir, TokenName)); {
	case err == nil:
		files[TokenName] = b
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	return files, nil
}

// Equal reports whether both have the same files with the same contents.
func (f SecretFiles) Equal(other SecretFiles) bool { return maps.EqualFunc(f, other, bytes.Equal) }

// secrets returns the zero value if there is no secrets.json.
func (f SecretFiles) secrets() (s Secrets) {
	_ = json.Unmarshal(f[SecretsFile], &s) // its reader has verified it
	return s
}

// CopyTo durably writes the files to dir, except those that are unchanged.
func (f SecretFiles) CopyTo(dir string) error {
	for name, b := range f {
		path := filepath.Join(dir, name)
		if there, err := os.ReadFile(path); err == nil && bytes.Equal(b, there) {
			continue
		}
		if err := overwriteAfter(path, func() error { return writeFile(dir, name, b) }); err != nil {
			return err
		}
	}
	return nil
}

// EraseSecretFiles erases the plaintext secrets in a drive's MirrorDir or BackupCopyDir.
func EraseSecretFiles(dir string) (err error) {
	for _, name := range secretNames {
		err = errors.Join(err, eraseFile(filepath.Join(dir, name+vfs.TempSuffix)), eraseFile(filepath.Join(dir, name)))
	}
	return err
}

// movedSecretsDir, in a folder that a restore has set aside in the data directory, holds the copies of secrets.json
// that were moved there from the drives.
const movedSecretsDir = "drive-secrets"

// EraseSetAsideCopies erases the plaintext secrets that a restore has set aside on a drive. own are those of dataDir.
func EraseSetAsideCopies(drive, dataDir string, own SecretFiles) error {
	folders, err := setAside(drive)
	for _, folder := range folders {
		for _, dir := range copyDirs(folder) {
			errDir := keepUnknownKeys(dir, filepath.Join(dataDir, filepath.Base(folder), movedSecretsDir), own)
			if errDir == nil {
				errDir = EraseSecretFiles(dir)
			}
			err = errors.Join(err, errDir)
		}
	}
	return err
}

// keepUnknownKeys durably copies the secrets.json in dir to the directory `to`, if it may have a key-encryption key
// that `own` lacks. It may be the only copy of that key.
func keepUnknownKeys(dir, to string, own SecretFiles) error {
	b, err := os.ReadFile(filepath.Join(dir, SecretsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var s Secrets
	isUnknown := func(key string) bool { return !strings.Contains(own.secrets().SealingKeys, key) }
	if decodeChecked(b, &s) == nil && !slices.ContainsFunc(sealing.SplitKeys(s.SealingKeys), isUnknown) {
		return nil
	}
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	folder := filepath.Dir(to)
	name := fmt.Sprintf("%.8x.json", sha256.Sum256(b)) // the drives' copies may differ
	if err := writeFile(to, name, b); err != nil {
		return err
	}
	if err := syncDir(folder); err != nil {
		return err
	}
	return syncDir(filepath.Dir(folder))
}

// EraseDriveSecrets erases all copies and shares of the secrets from a drive that leaves its node.
func EraseDriveSecrets(drive string) error {
	folders, err := setAside(drive)
	for _, folder := range append(folders, drive) {
		for _, dir := range copyDirs(folder) {
			err = errors.Join(err, EraseSecretFiles(dir))
		}
		err = errors.Join(err, EraseShares(folder))
	}
	return err
}

// copyDirs returns the directories of a drive that can hold plaintext secrets.
func copyDirs(drive string) []string {
	return []string{filepath.Join(drive, MirrorDir), filepath.Join(drive, BackupCopyDir)}
}

// setAside returns the folders in which restores have left the earlier contents of a drive or data directory.
func setAside(dir string) (folders []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() && strings.HasPrefix(e.Name(), ReplacedPrefix) {
			folders = append(folders, filepath.Join(dir, e.Name()))
		}
	}
	return folders, err
}

// recoverSecrets returns the newest secrets that the drives have of a node: those of a split, or those in the first
// of the directories `copies` that has an intact secrets.json. The result lacks that file if no drive has any of it.
func recoverSecrets(node layout.NodeID, copies, drives []string) (SecretFiles, error) {
	files, written, errCopy := firstCopy(copies)
	split, made, errSplit := combineNewest(node, drives)
	switch {
	case split != nil && (files[SecretsFile] == nil || !written.After(made)):
		return split, nil
	case files[SecretsFile] != nil:
		return files, nil
	}
	return files, errors.Join(errCopy, errSplit)
}

// adviseOwnCopy adds the way out to an error of recoverSecrets. The caller also looks for secrets.json in dir.
func adviseOwnCopy(err error, dir string) error {
	return fmt.Errorf("%w. If the drives cannot supply the secrets, put your own copy at %s, or write {} to that file if they are all in "+
		"the node's settings. If they are lost, write {} to that file, and set new values of access_key_id, secret_access_key, "+
		"cluster_secret and sealing_keys. That keeps unencrypted objects, but loses what the old key-encryption key protected: "+
		"SSE-S3 and SSE-KMS objects, the other access keys, and the credentials of targets", err, filepath.Join(dir, SecretsFile))
}

// firstCopy returns the files of the first directory with an intact secrets.json, and when that was written. If there
// is none, it returns the admin token, and the reason why a secrets.json was unusable.
func firstCopy(dirs []string) (files SecretFiles, written time.Time, fault error) {
	for _, dir := range dirs {
		found, err := ReadSecretFiles(dir)
		switch {
		case vfs.Inconclusive(err):
			return nil, written, err
		case err != nil:
			fault = errors.Join(fault, err)
		case found[SecretsFile] != nil:
			info, err := os.Stat(filepath.Join(dir, SecretsFile))
			if err != nil {
				return nil, written, err
			}
			return found, info.ModTime(), nil
		case len(files) == 0:
			files = found
		}
	}
	return files, written, fault
}
