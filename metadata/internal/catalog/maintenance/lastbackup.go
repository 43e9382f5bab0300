package maintenance

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// maxBackupDirectory limits CompletedBackup.Directory, in bytes.
const maxBackupDirectory = 1024

// CompletedBackup describes a complete backup of the metadata and the objects. It is only reported, and decides nothing.
type CompletedBackup struct {
	Instant   time.Time // the moment whose state the backup has
	Directory string    // on the machine that made the backup
	Number    uint64    // within the directory

	// Exposed is the directory of the last backup, complete or not, if other accounts can read it. It needs cluster
	// version 12.
	Exposed string
}

// Code encodes or decodes the row.
func (b *CompletedBackup) Code(c *codec.Coder) {
	b.codeHead(c)
	b.codeExposed(c)
}

// codeExposed must come last in a row or command, because the field is optional.
func (b *CompletedBackup) codeExposed(c *codec.Coder) {
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && b.Exposed == "" {
		return
	}
	txn.Needs(c, txn.Version12)
	if c.String(&b.Exposed, maxBackupDirectory); b.Exposed == "" {
		c.Fail("the exposed directory is present but empty")
	}
}

func (b *CompletedBackup) codeHead(c *codec.Coder) {
	c.Time(&b.Instant)
	c.String(&b.Directory, maxBackupDirectory)
	c.Uint(&b.Number)
}

func lastBackupKey() []byte { return []byte{txn.RowLastBackup} }

// RecordBackup is the command that records a complete backup.
type RecordBackup struct {
	Request layout.RequestID
	Backup  CompletedBackup
	Now     time.Time // the proposer's wall clock
}

func (*RecordBackup) CommandKind() txn.Kind { return txn.KindRecordBackup }
func (x *RecordBackup) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	x.Backup.codeHead(c)
	c.Time(&x.Now)
	x.Backup.codeExposed(c)
}

func (x *RecordBackup) Apply(m *objects.Machine) (txn.Result, error) {
	return m.Once(x.Request, func() (txn.Result, error) {
		var last CompletedBackup
		if _, err := m.Get(lastBackupKey(), last.Code); err != nil {
			return txn.Result{}, err
		}
		if x.Backup.Exposed != "" && x.Backup.Number == 0 {
			last.Exposed = x.Backup.Exposed
			return txn.Result{}, m.Put(lastBackupKey(), last.Code)
		}
		if !txn.ValidDate(x.Backup.Instant) {
			return txn.Refuse(txn.ErrInvalid), nil
		}
		if err := satisfySchedule(m, x.Backup.Directory, x.Now); err != nil {
			return txn.Result{}, err
		}
		// An instant in the future comes from a wrong clock, and must not hide later backups.
		if last.Instant.After(x.Backup.Instant) && !last.Instant.After(x.Now) {
			return txn.Result{}, nil
		}
		return txn.Result{}, m.Put(lastBackupKey(), x.Backup.Code)
	})
}

// RecordBackup records a complete backup. It does not replace a newer one, unless that lies in the future. The
// directory is truncated to 1,024 bytes. RecordBackup needs cluster version 10. If b has Exposed but no Number, it
// records only that.
func (r *Catalog) RecordBackup(ctx context.Context, b CompletedBackup) error {
	b.Directory = txn.TruncateText(b.Directory, maxBackupDirectory)
	b.Exposed = txn.TruncateText(b.Exposed, maxBackupDirectory)
	return r.db.Do(ctx, &RecordBackup{Request: layout.NewRequestID(), Backup: b, Now: time.Now()})
}

// LastBackup returns the newest complete backup, or zero. It reads one row of this node's copy, which may lag.
func (r *Catalog) LastBackup() (last CompletedBackup, err error) {
	if err := r.db.Replica.InService(); err != nil {
		return last, err
	}
	_, err = txn.LocalRow(r.db.Replica, lastBackupKey(), last.Code)
	return last, err
}
