package vfs

import (
	"slices"
	"strings"
)

// systemEntries are what file systems, NAS firmware, desktops and checkouts put in an empty directory.
var systemEntries = []string{
	"lost+found", "aquota.user", "aquota.group", ".zfs", ".snapshot", ".snapshots", // file systems
	"@eaDir", "@tmp", "#recycle", "#snapshot", // Synology
	"@Recently-Snapshot", "@Recycle", ".@__thumb", // QNAP
	".Trash", ".Trashes", ".DS_Store", ".fseventsd", ".Spotlight-V100", ".TemporaryItems", // Linux and macOS desktops
	"$RECYCLE.BIN", "System Volume Information", "Thumbs.db", "desktop.ini", // Windows
	".gitkeep", ".gitignore", ".hgkeep", ".keep", ".empty", ".placeholder", // keep an empty folder in version control
}

// IsSystemEntry reports whether a directory entry is one that a new drive may have. A
// directory that holds only such entries counts as empty, and they are never touched.
func IsSystemEntry(name string) bool {
	if uid, ok := strings.CutPrefix(name, ".Trash-"); ok {
		return uid != "" && strings.Trim(uid, "0123456789") == ""
	}
	return slices.Contains(systemEntries, name)
}
