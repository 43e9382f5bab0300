package node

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
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/nodebackup"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// BeginBackupEndpoint keeps the node's chunks, and returns its secrets and settings.
func (o operator) BeginBackupEndpoint() admin.Binding { return admin.BeginBackup.Handle(o.beginBackup) }

// RenewBackupEndpoint extends the hold of a backup.
func (o operator) RenewBackupEndpoint() admin.Binding {
	return admin.RenewBackup.Handle(func(_ context.Context, hold string) (admin.None, error) {
		return admin.None{}, o.backupHolds.Renew(hold)
	})
}

// EndBackupEndpoint ends the hold of a backup.
func (o operator) EndBackupEndpoint() admin.Binding {
	return admin.EndBackup.Handle(func(_ context.Context, hold string) (admin.None, error) {
		o.backupHolds.End(hold)
		return admin.None{}, nil
	})
}

func (n *Node) beginBackup(ctx context.Context, _ admin.None) (b admin.NodeBackup, err error) {
	if admin.ActorOf(ctx).Token == "" { // even where every local account may make changes
		return b, fmt.Errorf("%w: a backup contains the node's secrets, so it needs the admin token; run partctl as root or as the user that runs partd", admin.ErrUnauthorized)
	}
	if members := len(n.registry.Status().Servers); members > 1 {
		return b, fmt.Errorf(`%w: this command backs up a single node, but the cluster has %d. Use "partctl registry backup" for the metadata and replicate the buckets; see docs/guides/back-up-and-restore.md`,
			admin.ErrRefused, members)
	}
	if b.Node, err = n.describeForBackup(); err != nil {
		return b, err
	}
	b.HoldSeconds = int(nodebackup.HoldTime.Seconds())
	b.Hold, err = n.backupHolds.Begin()
	return b, err
}

func (n *Node) describeForBackup() (b admin.BackupNode, err error) {
	b = admin.BackupNode{Release: version.String(), UID: os.Geteuid(), GID: os.Getegid(), SettingsFile: n.cfg.SettingsFile, Environment: n.cfg.OtherSettings}
	b.AdminAddr, b.TokenSetting, b.Addresses = n.listeners.admin.Addr().String(), n.cfg.AdminToken, maps.Clone(n.cfg.ShownSettings)
	maps.DeleteFunc(b.Addresses, func(key, _ string) bool { return key != "advertise" && !strings.HasSuffix(key, "_listen") })
	if account, err := user.LookupId(strconv.Itoa(b.UID)); err == nil {
		b.User = account.Username
	}
	if b.DataDir, err = filepath.Abs(n.cfg.DataDir); err != nil {
		return b, err
	}
	if b.Drives, err = n.drivesForBackup(); err != nil {
		return b, err
	}
	if token, err := os.ReadFile(filepath.Join(b.DataDir, datadir.TokenName)); err == nil {
		b.AdminToken = strings.TrimSpace(string(token))
	}
	b.Notes = datadir.LoadNotes(b.DataDir)
	nodebackup.ReadSettings(&b, n.cfg.SettingFiles, n.cfg.SettingCopies)

	kept, err := datadir.LoadSecrets(b.DataDir)
	if err != nil {
		return b, err
	}
	if n.cfg.SealingKeys != kept.SealingKeys {
		nodebackup.CheckKeys(&b, n.cfg.configuredKeys(kept))
	}
	all := n.cfg.secrets().Or(kept)
	all.Told = kept.Told
	var errs [3]error
	b.Identity, errs[0] = json.Marshal(n.formation.identity())
	b.Secrets, errs[1] = json.Marshal(kept)
	b.AllSecrets, errs[2] = json.Marshal(all)
	return b, errors.Join(errs[:]...)
}

// CopySettingFiles sets SettingCopies, for a process that will continue as the user with this ID.
func (c *Config) CopySettingFiles(uid int) {
	b := admin.BackupNode{UID: uid, SettingsFile: c.SettingsFile}
	nodebackup.ReadSettings(&b, c.SettingFiles, nil)
	c.SettingCopies = b.Files
}

// drivesForBackup includes the drives that are missing, because earlier backups have their chunks.
func (n *Node) drivesForBackup() (drives []admin.BackupDrive, err error) {
	for _, s := range n.ownStores() {
		drives = append(drives, admin.BackupDrive{ID: s.ID(), Dir: s.dir})
	}
	t, _ := n.registry.LocalTopology()
	for _, s := range n.stores.closed() {
		taken := slices.ContainsFunc(drives, func(d admin.BackupDrive) bool { return d.Dir == s.Dir })
		if !s.ID.IsZero() && s.Dir != "" && !taken && t.Duty(s.ID).State != metadata.DutyDead {
			drives = append(drives, admin.BackupDrive{ID: s.ID, Dir: s.Dir})
		}
	}
	for i := range drives {
		if drives[i].Dir, err = filepath.Abs(drives[i].Dir); err != nil {
			return nil, err
		}
		drives[i].Mount = nodebackup.SeparateMount(drives[i].Dir, n.cfg.DataDir)
	}
	return drives, nil
}

func (n *Node) backupChunks(ctx context.Context, q admin.BackupChunksRequest, w io.Writer) (err error) {
	if len(q.Chunks) > admin.MaxBackupChunks {
		return fmt.Errorf("%w: a request can name at most %d chunks", admin.ErrInvalid, admin.MaxBackupChunks)
	}
	ids := make([]layout.ChunkID, len(q.Chunks))
	for i, text := range q.Chunks {
		if ids[i], err = layout.ParseChunkID(text); err != nil {
			return err
		}
	}
	if err := n.backupHolds.Renew(q.Hold); err != nil {
		return err
	}
	if !n.requests.hold() { // so that the drives stay open
		return fmt.Errorf("%w: the node is stopping", admin.ErrUnavailable)
	}
	defer n.requests.flying.Done()
	var drives []*chunkstore.Disk
	for _, s := range n.ownStores() {
		drives = append(drives, s.Disk)
	}
	return nodebackup.SendChunks(ctx, w, drives, ids)
}
