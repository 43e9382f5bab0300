package datadir

import (
	"regexp"
	"strings"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
)

// The functions in this file recognize the names of the files and folders that a node creates, so that callers can
// tell them from unrelated files in the same directory.

// IsOwnFolder reports whether a node may create a folder of this name in its data directory.
func IsOwnFolder(name string) bool {
	switch name {
	case StoreDir, RegistryDir, BackupsDir, DamagedDir, rebuildingDir, rebuiltDir, recoveringDir, newRegistryDir, RestoringDir, RestoredSettingsDir, TakeoverInventory:
		return true
	}
	return strings.HasPrefix(name, ReplacedPrefix) || strings.HasPrefix(name, QuarantinedPrefix)
}

// IsOwnEntry reports whether a node may create a file or folder of this name in its data directory.
func IsOwnEntry(name string) bool {
	name = strings.TrimSuffix(strings.TrimSuffix(name, vfs.TempSuffix), copySuffix)
	return IsOwnFolder(name) || name == lockFile || name == TokenName || name == BackupMountsFile || ownJSON.MatchString(name) ||
		name == ProvisionNote || name == EncryptionNote || name == TakeoverNote || name == TakeoverList || name == freedNote ||
		name == TokensName || name == ReplacementFile
}

// ownJSON matches the names of the node's JSON files. Some of these files exist once per drive, and have a suffix
// that identifies the drive.
var ownJSON = regexp.MustCompile(
	`^(node|peers|secrets|usage|lost|tasks|disks|skip-wait|(orphans|reencode|scrub)(-[0-9a-z-]+)?)\.json(\.new|\.damaged)?$`)

// IsOwnDriveEntry reports whether a node may create a file or folder of this name on a drive.
func IsOwnDriveEntry(name string) bool {
	return chunkstore.IsOwnEntry(name) || name == MirrorDir || name == BackupCopyDir || name == sharesDir || name == RestoringDir ||
		strings.HasPrefix(name, ReplacedPrefix)
}
