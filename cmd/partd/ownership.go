package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/datadir"
)

// warnOfRoot warns if root runs a node that belongs to another user. It does not switch to that
// user, because the node may need root for its ports or certificates.
func warnOfRoot(c node.Config) {
	info, err := os.Stat(filepath.Join(c.DataDir, datadir.IdentityFile))
	if err != nil || os.Geteuid() != 0 {
		return
	}
	if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != 0 {
		c.Logger.Warn("running as root in another user's data directory; before that user starts the node again, run: " + chownCommand(owner, c))
	}
}

// explainOwnership adds the usual cause and its fix if the node was denied one of its own files.
func explainOwnership(err error, c node.Config) error {
	var denied *fs.PathError
	if !errors.As(err, &denied) || !errors.Is(denied, fs.ErrPermission) || errors.As(err, new(datadir.OwnershipError)) {
		return err
	}
	ownFile := slices.ContainsFunc(nodeDirs(c), func(dir string) bool { return vfs.Within(fullPath(denied.Path), dir) })
	if uid := os.Geteuid(); ownFile && uid != 0 && datadir.OwnerOf(c.DataDir).UID == uid {
		return fmt.Errorf("%w\nIf the node has run as root, restore the ownership of its files: %s", err, chownCommand(uid, c))
	}
	return err
}

func chownCommand(uid int, c node.Config) string {
	command := []string{"chown", "-R", strconv.Itoa(uid)}
	for _, dir := range nodeDirs(c) {
		command = append(command, vfs.Resolve(dir)) // chown does not follow a link
	}
	return terminal.Command(command)
}

// nodeDirs returns the absolute paths of the data directory and the other drives.
func nodeDirs(c node.Config) []string {
	dirs := []string{fullPath(c.DataDir)}
	for _, dir := range datadir.DriveDirs(c.DataDir, c.StoreDirs) {
		dirs = append(dirs, fullPath(dir))
	}
	return dirs
}
