package manage

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/transfer/migrate"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/target"
)

// Migrations returns the running or most recent migration of each bucket, without its failures.
func (o *Operator) Migrations(ctx context.Context) (all []admin.Migration, err error) {
	if err := o.Registry.CatchUp(ctx); err != nil {
		return nil, err
	}
	rows, err := o.Registry.Migrations()
	return o.doubtChangedVolume(describeAll(rows, o.describeMigration)), err
}

// Migration returns that of one bucket, with up to the given number of failures and of unverified copies.
func (o *Operator) Migration(ctx context.Context, bucket string, failures int) (admin.Migration, error) {
	row, err := o.findMigration(ctx, bucket)
	if err != nil {
		return admin.Migration{}, err
	}
	m := o.describeMigration(row)
	if failures == 0 {
		return m, nil
	}
	m = o.doubtChangedVolume([]admin.Migration{m})[0]
	unverified, err := o.Registry.UnverifiedCopies(ctx, bucket, failures)
	for _, v := range unverified {
		m.Unverified = append(m.Unverified, admin.SourceVersion{Key: v.Key, VersionID: string(v.Version())})
	}
	if err != nil || row.Failed == 0 {
		return m, err
	}
	stubs, err := o.Registry.Stubs(ctx, bucket, metadata.StubQuery{Failed: true, Limit: failures})
	for _, s := range stubs {
		m.Failures = append(m.Failures, admin.MigrationFailure{SourceVersion: admin.SourceVersion{Key: s.Key, VersionID: string(s.Version())}, Error: s.Failure})
	}
	return m, err
}

func (o *Operator) findMigration(ctx context.Context, bucket string) (metadata.Migration, error) {
	if err := checkBucketArgument(bucket); err != nil {
		return metadata.Migration{}, err
	}
	if !o.ServesClients() {
		return metadata.Migration{}, calls.ErrStarting
	}
	row, err := o.Registry.Migration(ctx, bucket)
	if errors.Is(err, metadata.ErrNoMigration) || errors.Is(err, metadata.ErrBucketNotFound) {
		err = fmt.Errorf("%w: there is no migration into bucket %q", admin.ErrNotFound, bucket)
	}
	return row, err
}

// changeMigration applies change to a migration that is not finished, and returns its new state.
func (o *Operator) changeMigration(ctx context.Context, bucket string, change func(metadata.Migration) error) (admin.Migration, error) {
	row, err := o.findMigration(ctx, bucket)
	if err != nil {
		return admin.Migration{}, err
	}
	if row.State == metadata.MigrationFinished {
		return admin.Migration{}, fmt.Errorf("%w: the migration of %q has ended", admin.ErrRefused, bucket)
	}
	if err := change(row); err != nil {
		return admin.Migration{}, explainMigration(row.MigrationRequest, err)
	}
	return o.Migration(ctx, bucket, admin.DefaultMigrationFailures)
}

// explainMigration adds to a refusal what the operator can do about it.
func explainMigration(q metadata.MigrationRequest, err error) error {
	_, ofSource := errors.AsType[*source.Error](err)
	switch {
	case ofSource:
		return fmt.Errorf("%w: cannot read target %q: %v", admin.ErrRefused, q.Target, err) //nolint:errorlint // a timeout there is not one of this cluster
	case errors.Is(err, target.ErrUnknown):
		return fmt.Errorf("%w: there is no S3 target %.100q; see \"partctl target list\"", admin.ErrNotFound, q.Target)
	case errors.Is(err, metadata.ErrBucketNotEmpty):
		return fmt.Errorf("%w: a migration needs a new or empty bucket, but %q has objects, versions or unfinished uploads", err, q.Bucket)
	case errors.Is(err, metadata.ErrObjectLocked):
		return fmt.Errorf("%w: the migration stays open, because it would remove a version that a client may have locked here: %w; "+
			"let the migration copy that version, or remove its lock, then repeat the command", admin.ErrRefused, err)
	case errors.Is(err, migrate.ErrSourceFreed), errors.Is(err, metadata.ErrQuotaExceeded), errors.Is(err, metadata.ErrInvalid):
		return fmt.Errorf("%w: %v", admin.ErrRefused, err) //nolint:errorlint // the request itself is valid
	case errors.Is(err, metadata.ErrStubsLeft), errors.Is(err, metadata.ErrMigrating), errors.Is(err, metadata.ErrMigrationChanged):
		return fmt.Errorf("%w: %w; see \"partctl migrate status --bucket %s\"", admin.ErrRefused, err, q.Bucket)
	}
	return err
}

// StartMigrationFor starts a migration, and creates the bucket if necessary. If the bucket has one, it resumes that
// and retries its failed versions; the target may then be "".
func (o *Operator) StartMigrationFor(ctx context.Context, start admin.MigrationStart) (admin.Migration, error) {
	bucket, from := start.Bucket, start.From
	row, err := o.findMigration(ctx, bucket)
	switch {
	case err != nil && !errors.Is(err, admin.ErrNotFound):
	case err != nil:
		err = o.beginMigration(ctx, start)
	case row.State == metadata.MigrationFinished:
		err = o.beginMigration(ctx, start)
		if from == "" || from == row.Target && errors.Is(err, metadata.ErrBucketNotEmpty) {
			return admin.Migration{}, fmt.Errorf("%w. To copy what its ended migration has left out, run \"partctl migrate catch-up --bucket %s\"",
				explainMigration(row.MigrationRequest, err), bucket)
		}
	case from != "" && from != row.Target:
		err = fmt.Errorf("%w: %q is being migrated from target %q", admin.ErrRefused, bucket, row.Target)
	default:
		if start.Owner != "" {
			_, err = o.ownedBucket(ctx, bucket, start.Owner)
		}
		if err == nil {
			err = o.Migrator.Resume(ctx, row)
		}
	}
	if err != nil {
		return admin.Migration{}, explainMigration(metadata.MigrationRequest{Bucket: bucket, Target: from}, err)
	}
	return o.Migration(ctx, bucket, admin.DefaultMigrationFailures)
}

// ownedBucket finds a bucket, and refuses one of another owner: any user can take a free name.
func (o *Operator) ownedBucket(ctx context.Context, name, owner string) (metadata.Bucket, error) {
	if _, err := o.Registry.Bucket(ctx, name); err != nil { // makes the next read current
		return metadata.Bucket{}, err
	}
	b, err := o.Registry.BucketPermissions(ctx, name) // pins it
	if err == nil && b.Owner != owner {
		err = fmt.Errorf("%w: bucket %q belongs to %q, who could read the data; choose another bucket, or confirm with --owner %[3]s", admin.ErrRefused, name, b.Owner)
	}
	return b.Bucket, err
}

// PauseMigration stops the background copy. Clients still read from the source.
func (o *Operator) PauseMigration(ctx context.Context, bucket string) (admin.Migration, error) {
	return o.changeMigration(ctx, bucket, func(row metadata.Migration) (err error) {
		if row, err = o.Registry.PauseMigration(ctx, row, true); err == nil {
			_, err = o.Registry.ReportMigration(ctx, row, "")
		}
		return err
	})
}

// DropFailed gives up some of the failed versions. Repeat it until none is left.
func (o *Operator) DropFailed(ctx context.Context, bucket string) (admin.Migration, error) {
	return o.changeMigration(ctx, bucket, func(metadata.Migration) error { return o.Migrator.Drop(ctx, bucket, false) })
}

// CancelMigration deletes an incomplete index, or gives up some of the versions that are not
// copied. Repeat it until the migration has ended.
func (o *Operator) CancelMigration(ctx context.Context, bucket string) (admin.Migration, error) {
	row, err := o.findMigration(ctx, bucket)
	if err != nil {
		return admin.Migration{}, err
	}
	if row.State == metadata.MigrationIndexing || row.State == metadata.MigrationCanceling {
		m := o.describeMigration(row)
		m.State, m.Problem = admin.MigrationCanceled, ""
		return m, explainMigration(row.MigrationRequest, o.Registry.CancelMigration(ctx, row))
	}
	m, err := o.changeMigration(ctx, bucket, func(row metadata.Migration) error {
		if err := o.Migrator.Drop(ctx, bucket, true); err != nil {
			return err
		}
		if err := o.Migrator.End(ctx, row, metadata.ConcludeCanceled); !errors.Is(err, metadata.ErrStubsLeft) {
			return err
		}
		return nil
	})
	if m.Ended() { // cluster version 7 does not record why
		m.State = admin.MigrationCanceled
	}
	return m, err
}

// RecheckSource lists one page of the source again. after is "" or the Next of the previous page.
func (o *Operator) RecheckSource(ctx context.Context, bucket, after string) (check admin.SourceCheck, err error) {
	at, err := url.ParseQuery(after)
	if err != nil || after != "" && !at.Has("key") {
		return check, fmt.Errorf("%w: after must be the field next of the previous page", admin.ErrInvalid)
	}
	row, err := o.findMigration(ctx, bucket)
	if err != nil {
		return check, err
	}
	page, late, err := o.Migrator.Recheck(ctx, row, metadata.ListPosition{Key: at.Get("key"), Version: at.Get("version")})
	if err != nil {
		return check, explainMigration(row.MigrationRequest, err)
	}
	for _, v := range page.Versions {
		if v.DeleteMarker {
			check.DeleteMarkers++
		} else {
			check.Listed = admin.Volume{Versions: check.Listed.Versions + 1, Bytes: check.Listed.Bytes + v.Size}
		}
	}
	for _, v := range late {
		check.Late = append(check.Late, admin.SourceVersion{Key: v.Key, VersionID: string(metadata.Object{VersionID: v.VersionID}.Version())})
	}
	if !page.Last {
		check.Next = url.Values{"key": {page.Next.Key}, "version": {page.Next.Version}}.Encode()
	}
	return check, nil
}

func endedMigrationState(row metadata.Migration) string {
	switch {
	case row.Canceled:
		return admin.MigrationCanceled
	case row.Dropped.Versions > 0 || row.Differences > 0:
		return admin.MigrationIncomplete
	case row.Unchecked:
		return admin.MigrationUnchecked
	}
	return admin.MigrationFinished
}

func (o *Operator) migrationState(row metadata.Migration) string {
	nothingLeft := row.State == metadata.MigrationCopying && row.Left.Versions == 0
	switch {
	case row.State == metadata.MigrationFinished:
		return endedMigrationState(row)
	case nothingLeft && (row.Dropped.Versions > 0 || row.Differences > 0):
		return admin.MigrationDiffers
	case nothingLeft && (!row.Compared.IsZero() || !o.Registry.Knows(metadata.Version8)):
		return admin.MigrationCopied
	case row.Paused && row.Error != "":
		return admin.MigrationStopped
	case row.Paused:
		return admin.MigrationPaused
	case row.Error != "":
		return admin.MigrationRetrying
	case row.State != metadata.MigrationCopying:
		return admin.MigrationIndexing
	case nothingLeft:
		return admin.MigrationComparing
	case row.Left.Versions == row.Failed:
		return admin.MigrationFailed
	}
	return admin.MigrationCopying
}

func (o *Operator) describeMigration(row metadata.Migration) admin.Migration {
	m := admin.Migration{
		Bucket: row.Bucket, Target: row.Target, State: o.migrationState(row),
		Started: row.Started, Indexed: row.Indexed, Finished: row.Finished,
		Total: admin.Volume(row.Total), Copied: admin.Volume(row.Copied), Left: admin.Volume(row.Left),
		Replaced: admin.Volume(row.Replaced), Dropped: admin.Volume(row.Dropped),
		DeleteMarkers: row.Markers, SizeOnly: row.SizeOnly, Failed: row.Failed, NotCopied: migrate.Uncopied(row),
		Compared: row.Compared, Differences: row.Differences, Warnings: migrate.Warnings(row),
	}
	m.LastVerification = o.lastVerification(row.Bucket, row.Target)
	switch m.State {
	case admin.MigrationStopped, admin.MigrationRetrying:
		m.Problem = row.Error
	case admin.MigrationIndexing, admin.MigrationCopying:
		if !o.ServesClients() {
			break
		}
		rate := o.Migrator.Rate(row)
		if m.VersionsPerSecond, m.BytesPerSecond = rate.Versions, rate.Bytes; m.State == admin.MigrationCopying {
			m.SecondsLeft = rate.Remaining(row.Left).Seconds()
		}
	}
	return m
}

// openMigrations returns none if the registry is unusable, which other findings report.
func (o *Operator) openMigrations() (all []admin.OpenMigration) {
	rows, _ := o.Registry.Migrations()
	for _, row := range rows {
		if row.State != metadata.MigrationFinished {
			all = append(all, admin.OpenMigration{
				Bucket: row.Bucket, State: o.migrationState(row), Indexed: row.State == metadata.MigrationCopying, Left: row.Left.Versions, Failed: row.Failed,
				WaitsForSpace: row.Error == migrate.ErrNoSpace.Error(),
			})
		}
	}
	return all
}
