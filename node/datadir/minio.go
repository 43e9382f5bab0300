package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/partstore/partstore/chunkstore"
)

// IsOwnFolder reports whether a node may create a folder of this name in its data directory.
func IsOwnFolder(name string) bool {
	switch name {
	case StoreDir, RegistryDir, BackupsDir, DamagedDir, rebuildingDir, rebuiltDir, recoveringDir, successorDir, RestoringDir, RestoredSettingsDir:
		return true
	}
	return strings.HasPrefix(name, ReplacedPrefix) || strings.HasPrefix(name, QuarantinedPrefix)
}

// IsOwnEntry reports whether a node may create a file or folder of this name in its data directory.
func IsOwnEntry(name string) bool {
	name = strings.TrimSuffix(strings.TrimSuffix(name, ".tmp"), copySuffix)
	return IsOwnFolder(name) || name == lockFile || name == TokenName || name == BackupMountsFile || ownJSON.MatchString(name)
}

// ownJSON matches the names of the node's JSON files. Some of these files exist once per drive, and have a suffix
// that identifies the drive.
var ownJSON = regexp.MustCompile(`^(node|peers|secrets|usage|lost|tasks|(orphans|reencode|scrub)(-[0-9a-z-]+)?)\.json(\.new|\.damaged)?$`)

// IsOwnDriveEntry reports whether a node may create a file or folder of this name on a drive.
func IsOwnDriveEntry(name string) bool {
	return chunkstore.IsOwnEntry(name) || name == MirrorDir || name == RestoringDir || strings.HasPrefix(name, ReplacedPrefix)
}

// Notes are small files in the data directory, in which "partd server" records MinIO-compatible settings for later
// starts. A backup of a node includes them. These are their names.
const (
	KMSKeyNote   = ".kms-key"
	ExpiryNote   = ".upload-expiry"
	WebhooksNote = ".webhooks"
)

var notes = []string{KMSKeyNote, ExpiryNote, WebhooksNote}

// LoadNotes returns the contents of the notes in the data directory dir, by file name. It skips notes that it
// cannot read.
func LoadNotes(dir string) map[string]string {
	texts := map[string]string{}
	for _, name := range notes {
		if b, err := os.ReadFile(filepath.Join(dir, name)); err == nil {
			texts[name] = string(b)
		}
	}
	return texts
}

// SaveNotes writes the notes in texts, a map as returned by LoadNotes, to dir. It ignores empty texts and unknown
// names.
func SaveNotes(dir string, texts map[string]string) (err error) {
	for _, name := range notes {
		if text := texts[name]; text != "" {
			err = errors.Join(err, SaveNote(dir, name, text))
		}
	}
	return err
}

// SaveNote durably replaces a small file in a data directory.
func SaveNote(dir, name, text string) error { return writeFile(dir, name, []byte(text)) }

// CheckMinIO returns an error if a new node would be created on directories that hold MinIO's data. That node
// would start empty, and return 404 for objects that the operator expects to exist. CheckMinIO always accepts a
// data directory that already has a node.
func CheckMinIO(dir string, storeDirs []string) error {
	if dir == "" || !LacksIdentity(dir) {
		return nil
	}
	for _, d := range append([]string{dir}, storeDirs...) {
		if _, err := os.Stat(filepath.Join(d, ".minio.sys")); err == nil {
			return fmt.Errorf("%s holds MinIO data (.minio.sys), which Partstore cannot read. "+
				"Use a new, empty directory or volume, keep MinIO running, and copy its data with \"partctl migrate start --all\"; see docs/guides/migrate-from-minio.md", d)
		}
	}
	return nil
}
