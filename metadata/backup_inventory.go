package metadata

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
)

// BackupWithInventory is like Backup, but adds the inventory of the rows, for a reader that cannot decode them.
// Verifying and restoring the backup ignore the inventory.
func (r *Raft) BackupWithInventory(ctx context.Context, w io.Writer, unit backupinventory.Unit) error {
	if err := (replica{r}).Sync(ctx); err != nil {
		return err
	}
	proceed := func() error {
		if r.ctx.Err() != nil {
			return fmt.Errorf("%w: %w", ErrUnavailable, context.Cause(r.ctx))
		}
		return ctx.Err()
	}
	defer r.state.HoldCache()()
	return r.view(func(rows pebble.Reader) error {
		at, err := txn.ReadPosition(rows)
		if err != nil {
			return err
		}
		if at.Index == 0 {
			return ErrUnavailable
		}
		info := BackupInfo{Cluster: r.cfg.Cluster, Index: at.Index, Created: time.Now()}
		return verify.WriteBackupWithInventory(w, rows, info, unit, proceed)
	})
}

// SummarizeBackup verifies and describes a backup of the registry. If the backup has an inventory, it may be of any
// cluster version: the node has then checked the rows, and only their checksums are verified.
func SummarizeBackup(r io.Reader) (backupinventory.Summary, error) { return verify.SummarizeBackup(r) }

// ScanInventory passes what a backup of the registry needs to v. It reads the backup's inventory, and derives one from
// the rows if there is none.
func ScanInventory(r io.Reader, v backupinventory.Visitor) error { return verify.ScanInventory(r, v) }

// LocatePart returns the record that a part had in the backup whose inventory lists it.
func LocatePart(p backupinventory.Part) (Part, error) {
	record, err := verify.LocatePart(p)
	if err != nil {
		return Part{}, fmt.Errorf("%w: the locator of part %d of upload %s: %w", ErrInvalid, p.Number, p.Upload, err)
	}
	return record, nil
}
