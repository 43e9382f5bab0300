package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/server"
)

// BeginBackupEndpoint returns the route that begins the backup of a single-node cluster. The response contains the
// node's identity, secrets and settings, and the ID of a hold. A hold is a lease that stops the node from freeing
// chunks. While the client has the hold, it copies the chunks with requests that backupChunks serves.
func (o *Operator) BeginBackupEndpoint() admin.Binding {
	return admin.BeginBackup.Handle(o.beginBackup)
}

// RenewBackupEndpoint returns the route that renews a backup's hold, which otherwise expires after
// nodebackup.HoldTime.
func (o *Operator) RenewBackupEndpoint() admin.Binding {
	return admin.RenewBackup.Handle(func(ctx context.Context, hold string) (admin.None, error) {
		if err := authorizeHold(ctx, hold); err != nil {
			return admin.None{}, err
		}
		return admin.None{}, o.open.Holds.Renew(ctx, hold)
	})
}

// EndBackupEndpoint returns the route that releases a backup's hold.
func (o *Operator) EndBackupEndpoint() admin.Binding {
	return admin.EndBackup.Handle(func(ctx context.Context, hold string) (admin.None, error) {
		if err := authorizeHold(ctx, hold); err != nil {
			return admin.None{}, err
		}
		o.open.Holds.End(ctx, hold)
		return admin.None{}, nil
	})
}

// authorizeHold requires the token for the hold of a cluster, because renewing one takes it. The name of any other
// hold proves that its owner had the token.
func authorizeHold(ctx context.Context, hold string) error {
	if nodebackup.IsClusterHold(hold) {
		return server.RequireToken(ctx)
	}
	return nil
}

func (o *Operator) beginBackup(ctx context.Context, _ admin.None) (b admin.NodeBackup, err error) {
	if err := server.RequireToken(ctx); err != nil {
		return b, err
	}
	if members := len(o.open.Registry.Status().Servers); members > 1 {
		return b, fmt.Errorf("%w: this partctl backs up only a single node, but the cluster has %d; upgrade partctl to %s",
			admin.ErrRefused, members, version.String())
	}
	if b.Node, err = o.describeForBackup(); err != nil {
		return b, err
	}
	b.HoldSeconds = int(nodebackup.HoldTime.Seconds())
	b.Hold, err = o.cfg.Holds.Backups.Begin()
	o.cfg.Holds.NoteMachine(ctx, b.Hold)
	return b, err
}

// describeForBackup collects the node's identity, drives, settings and secrets. Together with the registry and the
// chunks, they are everything that is needed to restore this node.
func (o *Operator) describeForBackup() (b admin.BackupNode, err error) {
	b = admin.BackupNode{Release: version.String(), UID: os.Geteuid(), GID: os.Getegid(), SettingsFile: o.cfg.Settings.SettingsFile, Environment: o.cfg.Settings.OtherSettings}
	b.TokenSetting = o.cfg.Settings.adminToken()
	b.AdminAddr, b.Addresses = o.cfg.Servers.Addrs().Admin, maps.Clone(o.cfg.Settings.ShownSettings)
	maps.DeleteFunc(b.Addresses, func(key, _ string) bool { return key != "advertise" && !strings.HasSuffix(key, "_listen") })
	if account, err := user.LookupId(strconv.Itoa(b.UID)); err == nil {
		b.User = account.Username
	}
	if b.DataDir, err = filepath.Abs(o.cfg.DataDir); err != nil {
		return b, err
	}
	if b.Drives, err = o.open.Drives.ForBackup(); err != nil {
		return b, err
	}
	notes, unread := datadir.ReadNotes(b.DataDir)
	b.Notes = notes
	if token, err := os.ReadFile(filepath.Join(b.DataDir, datadir.TokenName)); err == nil {
		b.AdminToken = strings.TrimSpace(string(token))
	} else if vfs.Inconclusive(err) {
		unread = append(unread, err)
	}
	for _, err := range unread {
		b.Unreadable = append(b.Unreadable, err.Error())
	}
	b.Omitted = o.cfg.Settings.OmittedFiles
	nodebackup.ReadSettings(&b, o.cfg.Settings.SettingFiles, o.cfg.Settings.SettingCopies)

	saved, err := datadir.LoadSecrets(b.DataDir)
	if err != nil {
		return b, err
	}
	if o.cfg.Settings.Secrets.SealingKeys != saved.SealingKeys {
		nodebackup.CheckKeys(&b, o.cfg.Settings.ConfiguredKeys)
	}
	all := o.cfg.Settings.Secrets.Or(saved)
	all.Told = saved.Told
	var errs [3]error
	b.Identity, errs[0] = json.Marshal(o.cfg.Dir.Identity())
	b.Secrets, errs[1] = json.Marshal(saved)
	b.AllSecrets, errs[2] = json.Marshal(all)
	return b, errors.Join(errs[:]...)
}

// backupChunks writes the requested chunks from this node's drives to w. It also renews the backup's hold.
func (o *Operator) backupChunks(ctx context.Context, q admin.BackupChunksRequest, w io.Writer) (err error) {
	if err := authorizeHold(ctx, q.Hold); err != nil {
		return err
	}
	if len(q.Chunks) > admin.MaxBackupChunks {
		return fmt.Errorf("%w: a request can name at most %d chunks", admin.ErrInvalid, admin.MaxBackupChunks)
	}
	ids := make([]layout.ChunkID, len(q.Chunks))
	for i, text := range q.Chunks {
		if ids[i], err = layout.ParseChunkID(text); err != nil {
			return err
		}
	}
	if err := o.cfg.Holds.Backups.Renew(q.Hold); err != nil {
		return err
	}
	// Servers.Hold delays shutdown until Servers.Release is called, so that the drives stay open. It is unrelated
	// to the backup's hold.
	if !o.cfg.Servers.Hold() {
		return fmt.Errorf("%w: the node is stopping", admin.ErrUnavailable)
	}
	defer o.cfg.Servers.Release()
	var drives []*chunkstore.Disk
	for _, d := range o.open.Drives.List() {
		drives = append(drives, d.Disk)
	}
	return nodebackup.SendChunks(ctx, w, drives, ids)
}
