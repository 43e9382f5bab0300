package nodebackup

import (
	"context"
	"errors"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// recordDamage is VerifyAndRecord for the uploads that an extraction could not read. It fails if the directory is
// read-only, or if a backup is running.
func (c *Contents) recordDamage(ctx context.Context, uploads map[layout.UploadID]bool, progress Progress) (err error) {
	d, err := Open(c.dir.path)
	if err != nil {
		return err
	}
	if err := d.Lock(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	progress(Status{Stage: "Recording the damage"})
	r := d.loadRecord()
	err = d.scanParts(ctx, c.Backup, func(p storedPart) error {
		if !uploads[p.upload] {
			return nil
		}
		chunks := batch{}
		for _, c := range p.chunks {
			chunks[c.id] = c
		}
		return d.check(ctx, chunks, d.checkContent, func(int) {})
	})
	if err == nil && !r.Overflow {
		_, err = d.assess(ctx, r, time.Time{}, progress)
	}
	if err != nil {
		return err
	}
	return d.saveRecord(r)
}
