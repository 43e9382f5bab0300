package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
)

func repairCommand(dir string) string { return "partd repair --data-dir " + terminal.Word(dir) }

// Repair restores missing or damaged files that prevent a node or one of its drives ("stores" in the code) from
// opening, and returns their paths. dir is the data directory, and storeDirs are the directories of the drives
// outside it. The node must not be running. Repair can restore the following:
//
//   - node.json (the node's identity) and secrets.json, from the copies that the node keeps next to them.
//   - The identity file of a drive, which holds the drive's ID. The ID is also in the header of each segment, a
//     file that holds chunks.
//   - The segment directory of a drive, which is recreated empty.
func Repair(dir string, storeDirs []string) (restored []string, err error) {
	lock, err := lockAsOwner(dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	for _, name := range copied {
		done, err := repairFile(dir, name)
		if err != nil {
			return restored, err
		}
		if done {
			restored = append(restored, filepath.Join(dir, name))
		}
	}
	id, err := read(dir)
	if err == nil {
		err = id.CheckVersion()
	}
	if err != nil {
		return restored, err
	}
	for _, storeDir := range append([]string{filepath.Join(dir, StoreDir)}, withAdded(storeDirs, id.Drives)...) {
		file, err := repairDrive(storeDir, id)
		if err != nil {
			return restored, err
		}
		if file != "" {
			restored = append(restored, file)
		}
	}
	return restored, nil
}

// repairDrive repairs the drive in dir, if the drive belongs to the node. It returns the restored path, or "" if
// it restored nothing.
func repairDrive(dir string, id Identity) (string, error) {
	if drive, _, err := chunkstore.Identify(vfs.OS{}, dir); err == nil && id.owns(drive) && chunkstore.LostSegments(vfs.OS{}, dir) {
		return chunkstore.RestoreSegments(vfs.OS{}, dir)
	}
	return restoreIdentity(dir, id)
}

// RestoreDriveIdentities restores the lost identity files of the node's drives. A starting node runs this part of
// Repair automatically, which is safe because the segment headers contain the drive's ID. Errors are ignored here,
// because the drive then fails to open, and OpenDrives reports that.
func RestoreDriveIdentities(dir string, storeDirs []string, id Identity, log *slog.Logger) {
	for _, storeDir := range append([]string{filepath.Join(dir, StoreDir)}, withAdded(storeDirs, id.Drives)...) {
		if file, err := restoreIdentity(storeDir, id); err == nil && file != "" {
			log.Warn("restored the damaged or missing identity file of a drive; check the drive for errors", "file", file)
		}
	}
}

func restoreIdentity(dir string, id Identity) (string, error) {
	drive, err := chunkstore.LostIdentity(vfs.OS{}, dir)
	if err != nil || !id.owns(drive) {
		return "", err
	}
	return chunkstore.RestoreIdentity(vfs.OS{}, dir, drive, id.Cluster)
}

// ReplaceDrive creates an empty drive in place of the missing drive in the data directory, and returns the ID of
// the missing drive. The missing drive stays listed in node.json, so the node uses it again if it later appears in
// storeDirs.
//
// If the node keeps no drive in its data directory and has lost all its drives, ReplaceDrive creates the new drive
// in the first of storeDirs instead. The node must not be running.
func ReplaceDrive(dir string, storeDirs []string) (lost layout.DriveID, err error) {
	lock, err := lockAsOwner(dir)
	if err != nil {
		return lost, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	id, err := read(dir)
	if err == nil {
		err = id.CheckVersion()
	}
	if err != nil {
		return lost, err
	}
	storeDirs = withAdded(storeDirs, id.Drives)
	if id.lacksOwnDrive() {
		return replaceLastDrive(dir, storeDirs, id)
	}
	if storeDir := findDrive(id.Drive, storeDirs); storeDir != "" {
		return lost, fmt.Errorf("drive %s is not lost: it was found in %s, so it needs no replacement", id.Drive, storeDir)
	}
	own := filepath.Join(dir, StoreDir)
	drive, err := createDrive(dir, own, id)
	if err != nil {
		return lost, err
	}
	lost, id.Drive, id.NewDrive = id.Drive, drive, layout.DriveID{}
	id.Drives = append(id.Drives, KnownDrive{Drive: lost, Dir: own})
	return lost, Save(dir, id)
}

// ErrAllDrivesDead reports that ReplaceDrive has no drive to replace.
var ErrAllDrivesDead = errors.New("all drives of this node are already marked dead; start the node with an empty drive in store_dirs")

// replaceLastDrive creates a drive in the first of storeDirs, for a node that has lost all its drives. Normally a
// node creates a new drive by itself, once it learns from the cluster that the lost drives are marked dead. A node
// without any drive cannot start, however, and so never learns that.
func replaceLastDrive(dir string, storeDirs []string, id Identity) (lost layout.DriveID, err error) {
	if len(storeDirs) == 0 {
		return lost, errors.New("this node stores no chunks in its data directory; name the new drive with --store-dirs")
	}
	target := filepath.Clean(storeDirs[0])
	for _, k := range id.Drives {
		if at := findDrive(k.Drive, append([]string{k.Dir}, storeDirs...)); at != "" && !k.Dead {
			return layout.DriveID{}, fmt.Errorf("drive %s is not lost: it was found in %s; start the node, and replace other drives with \"partctl drive replace\"", k.Drive, at)
		}
		if !k.Dead && (lost.IsZero() || k.Dir == target) {
			lost = k.Drive
		}
	}
	if lost.IsZero() {
		return lost, ErrAllDrivesDead
	}
	if _, err := os.Stat(target); err != nil || Unmounted(target) != "" {
		return lost, fmt.Errorf("%s does not exist or is not mounted; mount an empty drive there first", target)
	}
	_, err = createDrive(dir, target, id) // the next start adds the drive to Identity.Stores
	return lost, err
}

// createDrive creates an empty drive in storeDir, and saves its ID as Identity.NewStore.
func createDrive(dir, storeDir string, id Identity) (drive layout.DriveID, err error) {
	if _, _, err := chunkstore.Identify(vfs.OS{}, storeDir); !errors.Is(err, fs.ErrNotExist) {
		return drive, fmt.Errorf("%s still holds drive data; to replace it, move the directory away first", storeDir)
	}
	// Save the ID before creating the drive. Otherwise a crash could leave a drive that the node does not
	// recognize as its own.
	id.NewDrive = layout.NewDriveID()
	if err := Save(dir, id); err != nil {
		return drive, err
	}
	disk, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: storeDir, ID: id.NewDrive, Make: true, Cluster: id.Cluster})
	if err != nil {
		return drive, err
	}
	return id.NewDrive, disk.Close()
}

// repairFile restores the named file from its copy, if the file is missing or damaged. A damaged file is kept with
// the suffix .damaged.
func repairFile(dir, name string) (restored bool, err error) {
	path := filepath.Join(dir, name)
	_, fault := readIntact(path, name)
	missing := errors.Is(fault, fs.ErrNotExist)
	if !missing && !errors.Is(fault, errDamaged) {
		return false, fault
	}
	b, err := readIntact(path+copySuffix, name)
	if missing && errors.Is(err, fs.ErrNotExist) {
		return false, nil // not an error, because a node whose secrets are all in its settings has no secrets.json
	}
	if err != nil {
		return false, fmt.Errorf("cannot repair %s: %w; restore it from a backup of the data directory", name, err)
	}
	if !missing {
		if err := os.Rename(path, path+".damaged"); err != nil {
			return false, err
		}
	}
	err = writeFile(dir, name, b)
	return err == nil, err
}

// lockAsOwner locks the data directory dir. It fails if another user owns the node's files, because the node could
// then not read the files that this process writes.
func lockAsOwner(dir string) (io.Closer, error) {
	for _, name := range []string{IdentityFile, IdentityFile + copySuffix} {
		info, err := os.Stat(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, explainPermission(dir, err)
		}
		if owner, _ := vfs.Owner(info); owner != os.Geteuid() {
			return nil, fmt.Errorf("%s belongs to user %d; run the command as that user, for example with sudo -u '#%[2]d'", dir, owner)
		}
		lock, err := Lock(dir)
		return vfs.LockedFile{File: lock}, err
	}
	return nil, fmt.Errorf("%s has neither %s nor a copy of it; check the path, and that the drive is mounted", dir, IdentityFile)
}
