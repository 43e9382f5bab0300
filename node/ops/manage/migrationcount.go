package manage

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

const (
	// maxRecounts is how many of the migrator's intervals, normally seconds, a finish waits for MinIO's scanner. By
	// default, a scan starts every minute.
	maxRecounts = 75
	// scansPerPass is the number of scans after which MinIO has counted every folder again.
	scansPerPass = 16
)

// refuseHiddenObjects fails if the source is a MinIO server whose own count does not confirm its listing. With
// skipCount, it fails only if that count is higher.
func (o *Operator) refuseHiddenObjects(ctx context.Context, row metadata.Migration, skipCount bool) error {
	from, err := o.Migrator.Source(ctx, row.Target, row.Bucket)
	if err != nil {
		return err
	}
	census, err := from.TakeCensus(ctx, o.Migrator.Interval)
	// Writers stop before the start, so a later scan can have counted all that they wrote.
	accepted := func() bool { return census.Confirms(o.ClusterTime().Sub(row.Started)) || skipCount && !census.Hides() }
	for recounts, scans := 0, 0; err == nil && census != nil && !accepted(); recounts++ {
		if recounts == maxRecounts || scans > scansPerPass && census.Hides() {
			return unconfirmedListing(row.Bucket, census)
		}
		last := census.Scanned
		if err = tick.Sleep(ctx, o.Migrator.Interval); err == nil {
			err = census.Recount(ctx)
		}
		if !census.Scanned.Equal(last) {
			scans++
		}
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !errors.Is(err, source.ErrNoCount):
		return err
	case census != nil && census.Hides(): // by the last count that was read
		return unconfirmedListing(row.Bucket, census)
	case skipCount:
		return nil
	}
	return fmt.Errorf("%w: the migration of %q stays open, because MinIO may hide objects from its listing: %s. "+
		"Give the target's key the permission admin:DataUsageInfo, or finish with --skip-count if no object a is also the folder of an a/b",
		admin.ErrRefused, row.Bucket, err.Error())
}

func unconfirmedListing(bucket string, census *source.Census) error {
	advice := "The count is not up to date. Repeat the command in a few minutes, " +
		"or finish with --skip-count if no object a is also the folder of an a/b"
	if census.Hides() {
		advice = "MinIO hides a/b while any version or delete marker of a exists. Move each such a to another key there, and run " +
			"\"partctl migrate catch-up\". After a delete, the count can take 16 scans to follow, so repeat the command later"
	}
	return fmt.Errorf("%w: the migration of %q stays open: %s. %s", admin.ErrRefused, bucket, census, advice)
}
