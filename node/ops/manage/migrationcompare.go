package manage

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/bucketsettings"
	"github.com/partstore/partstore/node/transfer/migrate"
)

// CatchUpEndpoint compares a bucket with its source, and indexes what it lacks.
func (o *Operator) CatchUpEndpoint() admin.Binding { return admin.CatchUpMigration.Handle(o.catchUp) }

func (o *Operator) catchUp(ctx context.Context, q admin.CatchUpRequest) (admin.MigrationComparison, error) {
	bucket, options := q.Bucket, q.CatchUpOptions
	row, err := o.findMigration(ctx, bucket)
	if err != nil {
		return admin.MigrationComparison{}, err
	}
	var c migrate.Comparison
	if row.State == metadata.MigrationFinished {
		var reopened bool
		if c, reopened, err = o.reopenMigration(ctx, row, options); !reopened {
			return describeComparison(o.describeMigration(row), c), explainMigration(row.MigrationRequest, err)
		}
	}
	m, err := o.changeMigration(ctx, bucket, func(row metadata.Migration) (err error) {
		if row.State != metadata.MigrationCopying {
			return fmt.Errorf("%w: the index of %q is not complete", admin.ErrRefused, bucket)
		}
		if err = o.Registry.Require(metadata.Version8); err == nil {
			c, err = o.Migrator.Compare(ctx, row, migrate.Options{CatchUp: true, Delete: options.Delete, Undelete: options.Undelete, Limit: options.Limit})
		}
		return err
	})
	return describeComparison(m, c), err
}

// reopenMigration compares the bucket of an ended migration with its source. It reopens the migration
// if they differ and the options ask for that.
func (o *Operator) reopenMigration(ctx context.Context, row metadata.Migration, options admin.CatchUpOptions) (c migrate.Comparison, reopened bool, err error) {
	if options.Delete {
		return c, false, fmt.Errorf("%w: the migration of %q has ended; run catch-up without --delete first", admin.ErrRefused, row.Bucket)
	}
	if err := o.Registry.Require(metadata.Version9); err != nil {
		return c, false, err
	}
	if c, err = o.Migrator.Preview(ctx, row, options.Limit); err != nil || c.Left == 0 || !options.Reopen && !options.Undelete {
		admin.AuditDryRun(ctx)
		return c, false, err
	}
	if _, err = o.Registry.ReopenMigration(ctx, row, c.Left); errors.Is(err, metadata.ErrReplicaBucket) {
		err = fmt.Errorf("%w: %q is a replica, so only replication may write to it", admin.ErrRefused, row.Bucket)
	}
	return c, err == nil, err
}

// EndMigrationEndpoint finishes a migration unless a comparison with its source finds differences.
func (o *Operator) EndMigrationEndpoint() admin.Binding {
	return admin.EndMigration.Handle(func(ctx context.Context, q admin.EndRequest) (admin.MigrationComparison, error) {
		c, err := o.endMigration(ctx, q.Bucket, q.EndOptions)
		admin.AuditDetail(ctx, "state", c.Migration.State)
		return c, err
	})
}

func (o *Operator) endMigration(ctx context.Context, bucket string, options admin.EndOptions) (admin.MigrationComparison, error) {
	var c migrate.Comparison
	m, err := o.changeMigration(ctx, bucket, func(row metadata.Migration) (err error) {
		switch {
		case row.State != metadata.MigrationCopying || row.Left.Versions > 0:
			return metadata.ErrStubsLeft
		case options.SkipCheck:
			return o.Migrator.End(ctx, row, metadata.ConcludeUnchecked)
		}
		if !options.KeepSettings {
			if err := o.refuseChangedSettings(ctx, row); err != nil {
				return err
			}
		}
		if c, err = o.Migrator.Compare(ctx, row, migrate.Options{Limit: options.Limit}); err != nil || c.Left > 0 {
			return err
		}
		if err := o.refuseHiddenObjects(ctx, row, options.SkipCount); err != nil {
			return err
		}
		return o.Migrator.End(ctx, row, metadata.ConcludeFinished)
	})
	switch { // cluster version 7 records neither
	case options.SkipCheck && m.State == admin.MigrationFinished:
		m.State = admin.MigrationUnchecked
	case c.Left > 0 && m.State == admin.MigrationCopied:
		m.State, m.Differences = admin.MigrationDiffers, c.Left
	}
	return describeComparison(m, c), err
}

// refuseChangedSettings fails if the source has changed a setting that the migration copies, and the bucket has not followed.
func (o *Operator) refuseChangedSettings(ctx context.Context, row metadata.Migration) error {
	digests := migrate.Digests(row)
	if digests == nil {
		return nil
	}
	from, err := o.Migrator.Source(ctx, row.Target, row.Bucket)
	if err != nil {
		return err
	}
	there, err := from.Settings(ctx)
	if err != nil {
		return err
	}
	here, err := o.Registry.Bucket(ctx, row.Bucket)
	if err != nil {
		return err
	}
	names, err := bucketsettings.Changed(ctx, from, bucketsettings.Destination{
		Bucket: row.Bucket, Locked: row.ObjectLock, Now: o.Now(), CanEncrypt: o.Objects.CanEncrypt, MigratedSSE: o.Objects.MigratedSSE,
		Current: func(s metadata.Setting) ([]byte, error) { return o.Registry.Setting(ctx, row.Bucket, s) },
	}, digests)
	if there.DefaultRetention != row.DefaultRetention && there.DefaultRetention != here.DefaultRetention {
		names = append(names, "default retention")
	}
	if there.Versioning == metadata.VersioningEnabled && row.Versioning == metadata.VersioningSuspended && here.Versioning != there.Versioning {
		names = append(names, "versioning")
	}
	if err != nil || len(names) == 0 {
		return err
	}
	return fmt.Errorf("%w: settings of %q changed at the source after the start: %s; make the same change here, or finish with --keep-settings",
		admin.ErrRefused, row.Bucket, strings.Join(names, ", "))
}

// FinishMigration ends a migration that has nothing left to copy, unless a comparison with the
// source finds differences.
func (o *Operator) FinishMigration(ctx context.Context, bucket string) (admin.Migration, error) {
	const named = 10
	c, err := o.endMigration(ctx, bucket, admin.EndOptions{Limit: named})
	if err != nil || c.Left == 0 {
		return c.Migration, err
	}
	var names []string
	for _, d := range c.Differences {
		names = append(names, fmt.Sprintf("%.200q (%s)", d.Key, d.Kind))
	}
	return admin.Migration{}, fmt.Errorf("%w: the migration stays open, because %q differs from its source in %d versions, including %s; "+
		"run \"partctl migrate catch-up --bucket %s\" with the partctl of this release", admin.ErrRefused, bucket, c.Left, strings.Join(names, ", "), bucket)
}

func describeComparison(m admin.Migration, c migrate.Comparison) admin.MigrationComparison {
	result := admin.MigrationComparison{
		Migration: m, Listed: admin.Volume(c.Listed), DeleteMarkers: c.Markers, Resolved: c.Resolved, Left: c.Left,
		Kinds: c.Kinds, Differences: []admin.MigrationDifference{},
	}
	for _, d := range c.Differences {
		result.Differences = append(result.Differences, admin.MigrationDifference{
			SourceVersion: admin.SourceVersion{Key: d.Key, VersionID: string(d.VersionID)}, Kind: d.Kind,
		})
	}
	return result
}
