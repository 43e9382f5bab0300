package status

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/registrybackup"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/calls"
)

// backupClockSkew allows for the difference between the clocks of two nodes.
const backupClockSkew = time.Minute

// BackupsSince returns the registry backups that the members have written since a time. It leaves out the members
// that are known to have none.
func (cl *Cluster) BackupsSince(ctx context.Context, since time.Time) []admin.BackupFiles {
	ctx, cancel := context.WithTimeout(ctx, calls.StatusTimeout)
	defer cancel()
	all := fanout.Map(cl.open.Registry.Status().Servers, func(server metadata.Server) admin.BackupFiles {
		files, err := cl.backupsOf(ctx, server.Node, since.Add(-backupClockSkew))
		found := admin.BackupFiles{Node: cl.open.View.Ref(server.Node), Files: files}
		if err != nil {
			found.Fault = err.Error()
		}
		return found
	})
	return slices.DeleteFunc(all, func(b admin.BackupFiles) bool { return len(b.Files) == 0 && b.Fault == "" })
}

func (cl *Cluster) backupsOf(ctx context.Context, node layout.NodeID, since time.Time) ([]string, error) {
	if node == cl.cfg.Self {
		return cl.HandleBackups(ctx, node, since)
	}
	return calls.Ask[[]string](ctx, cl.cfg.Calls, node, calls.Backups, since)
}

// HandleBackups serves calls.Backups. It includes backups that are no longer pruned: those from before a restore,
// and those in the default directory after backup_dir was set. It also includes the copies on the drives.
func (cl *Cluster) HandleBackups(_ context.Context, _ layout.NodeID, since time.Time) ([]string, error) {
	defaultDir := filepath.Join(cl.cfg.DataDir, datadir.BackupsDir)
	files, err := backupsIn(defaultDir, since)
	files = append(files, setAsideIn(cl.cfg.DataDir)...)
	for _, d := range cl.cfg.Drives.List() {
		if d.Present() {
			copies, copiesErr := backupsIn(d.BackupCopyDir(), since)
			files, err = append(files, copies...), errors.Join(err, copiesErr)
		}
	}
	if b := cl.Backup(); b != nil && b.Dir != defaultDir {
		more, moreErr := backupsIn(b.Dir, since)
		return append(files, more...), errors.Join(err, moreErr)
	}
	return files, err
}

// setAsideIn returns the folders in which a restore has left an earlier registry or its backups.
func setAsideIn(dataDir string) (folders []string) {
	entries, _ := os.ReadDir(dataDir) // backupsIn reports the error
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), datadir.ReplacedPrefix) {
			continue
		}
		for _, name := range []string{datadir.RegistryDir, datadir.BackupsDir} {
			folder := filepath.Join(dataDir, e.Name(), name)
			if _, err := os.Stat(folder); err == nil {
				folders = append(folders, folder)
			}
		}
	}
	return folders
}

func backupsIn(dir string, since time.Time) (files []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".backup" && !registrybackup.IsOwnFile(e.Name()) {
			continue
		}
		if info, err := e.Info(); err != nil || !info.ModTime().Before(since) { // in doubt, name it
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	return files, err
}
