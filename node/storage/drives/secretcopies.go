package drives

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// This file writes and erases the plaintext copies of the node's secrets on a drive.

// copyFiles copies the small files of the data directory to dir, on the drive d. It includes the secrets, unless they
// are split or the drive is leaving.
func (ds *Set) copyFiles(d *Drive, dir string) error {
	d.secretsMu.Lock()
	defer d.secretsMu.Unlock()
	if ds.secretsSplit.Load() || d.leaving.Load() {
		return datadir.MirrorFilesWithoutSecrets(ds.cfg.DataDir, dir)
	}
	return datadir.MirrorFiles(ds.cfg.DataDir, dir)
}

func eraseCopies(d *Drive) error {
	return errors.Join(datadir.EraseSecretFiles(d.MirrorDir()), datadir.EraseSecretFiles(d.BackupCopyDir()))
}

// withSecretsOf runs work while nothing else changes the secrets on a drive. It stops waiting if the drive hangs.
func (ds *Set) withSecretsOf(ctx context.Context, d *Drive, work func() error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	err := ds.awaitDrive(ctx, d, func(ctx context.Context) error {
		d.secretsMu.Lock()
		defer d.secretsMu.Unlock()
		if _, err := chunkstore.StatIdentity(d.Dir); err != nil { // leave an empty mount point empty
			return err
		}
		if ctx.Err() != nil { // the caller has moved on
			return ctx.Err()
		}
		return work()
	})
	if err != nil {
		return fmt.Errorf("%s: %w", d.Dir, err)
	}
	return nil
}

func (ds *Set) presentDrives() []*Drive {
	return slices.DeleteFunc(slices.Clone(ds.List()), func(d *Drive) bool { return d.absentFor() > 0 })
}

// eraseBeforeClose erases the secrets from a drive that the operator is about to take away. It reports whether the
// attempt has ended. A drive that is missing or hangs is not tried.
func (dm *Manager) eraseBeforeClose(d *Drive) (ended bool) {
	d.leaving.Store(true)
	if d.absentFor() > 0 || d.erasureEnded.Load() {
		return true
	}
	_, err := d.erasure.Start(func() (struct{}, error) {
		d.secretsMu.Lock()
		defer d.secretsMu.Unlock()
		defer d.erasureEnded.Store(true)
		if err := dm.eraseSecrets(d.Dir); err != nil {
			dm.cfg.Logger.Error("cannot erase the secrets from a drive; wipe it before you pass it on", "dir", d.Dir, "err", err)
		}
		return struct{}{}, nil
	}).Result()
	return !errors.Is(err, vfs.ErrPending)
}

// eraseSecrets erases the secrets from a drive that is no longer used, and records a failure for the node's status.
func (ds *Set) eraseSecrets(dir string) error {
	err := datadir.EraseDriveSecrets(dir)
	if err != nil {
		ds.unerased.Store(dir, true)
	} else {
		ds.unerased.Delete(dir)
	}
	return err
}

// EraseKeys erases key-encryption keys from the files on the working drives. Call it before you remove them from
// secrets.json, which then replaces the shares too.
func (ds *Set) EraseKeys(ctx context.Context, keys []string) (err error) {
	for _, d := range ds.presentDrives() {
		if errDrive := ds.withSecretsOf(ctx, d, func() error { return datadir.EraseKeysFromCopies(d.Dir, keys) }); d.Fenced() == nil {
			err = errors.Join(err, errDrive)
		}
	}
	return err
}
