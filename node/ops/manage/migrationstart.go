package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/ops/bucketsettings"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/transfer/migrate"
	"github.com/partstore/partstore/node/transfer/target"
)

// SourceBucketsEndpoint lists the buckets of a target that stands for a whole store.
func (o *Operator) SourceBucketsEndpoint() admin.Binding {
	return admin.SourceBuckets.Handle(func(ctx context.Context, from string) ([]string, error) {
		names, err := o.sourceBuckets(ctx, from)
		return names, explainMigration(metadata.MigrationRequest{Target: from}, err)
	})
}

func (o *Operator) sourceBuckets(ctx context.Context, from string) ([]string, error) {
	if t, err := o.sourceTarget(ctx, from); err != nil {
		return nil, err
	} else if t.Bucket != "" {
		return nil, fmt.Errorf("%w: target %q has only the bucket %q; add a target without --bucket", admin.ErrInvalid, from, t.Bucket)
	}
	store, err := o.Migrator.Source(ctx, from, "")
	if err != nil {
		return nil, err
	}
	return store.Buckets(ctx)
}

func (o *Operator) sourceTarget(ctx context.Context, name string) (metadata.Target, error) {
	if !o.ServesClients() {
		return metadata.Target{}, calls.ErrStarting
	}
	if err := o.Registry.Require(metadata.Version7); err != nil {
		return metadata.Target{}, err
	}
	t, err := o.TargetDirectory.Granted(ctx, name, target.Operator)
	if err == nil && t.Type != metadata.TargetS3 {
		err = target.ErrUnknown
	}
	return t, err
}

// PlanMigrationEndpoint checks the start of a migration, and says which settings it would copy.
func (o *Operator) PlanMigrationEndpoint() admin.Binding {
	return admin.PlanMigration.Handle(func(ctx context.Context, start admin.MigrationStart) (admin.MigrationPlan, error) {
		p, err := o.planMigration(ctx, start)
		if err != nil {
			return admin.MigrationPlan{}, explainMigration(metadata.MigrationRequest{Bucket: start.Bucket, Target: start.From}, err)
		}
		row, copied := metadata.Migration{MigrationRequest: p.request}, p.settings.Copied
		if row.Versioning != metadata.Unversioned {
			copied = append(copied, "versioning")
		}
		if row.ObjectLock {
			copied = append(copied, "object lock")
		}
		if row.DefaultRetention.Mode != 0 {
			copied = append(copied, "default retention")
		}
		return admin.MigrationPlan{Copied: copied, NotCopied: migrate.Uncopied(row), Warnings: migrate.Warnings(row)}, nil
	})
}

type migrationPlan struct {
	request  metadata.MigrationRequest
	settings bucketsettings.Plan
	create   bool // the bucket does not exist
}

// planMigration examines the source and the bucket, and changes neither.
func (o *Operator) planMigration(ctx context.Context, start admin.MigrationStart) (p migrationPlan, err error) {
	if err := checkBucketArgument(start.Bucket); err != nil {
		return p, err
	}
	t, err := o.sourceTarget(ctx, start.From)
	if err != nil {
		return p, err
	}
	if p.request, err = o.Migrator.Prepare(ctx, start.From, start.Bucket); err != nil {
		return p, err
	}
	b, err := o.ownedBucket(ctx, start.Bucket, cmp.Or(start.Owner, iam.Root))
	switch {
	case errors.Is(err, metadata.ErrBucketNotFound):
		p.create, err = true, nil
	case err != nil:
	case b.Replica:
		err = fmt.Errorf("%w: %q is a replica, so only replication may write to it", admin.ErrRefused, b.Name)
	case b.Migrating:
		err = metadata.ErrMigrating
	default:
		migrate.KeepVersioning(&p.request, b)
		err = o.requireEmpty(ctx, b.Name)
	}
	if err == nil && t.Bucket == "" && !start.SkipSettings {
		err = o.planSettings(ctx, &p)
	}
	return p, err
}

// requireEmpty keeps the source's policy and lifecycle rules away from objects that are already here.
func (o *Operator) requireEmpty(ctx context.Context, bucket string) error {
	versions, err := o.Registry.ObjectVersions(ctx, bucket, metadata.VersionQuery{Limit: 1})
	if err != nil {
		return err
	}
	uploads, err := o.Registry.Uploads(ctx, bucket, metadata.ListQuery{Limit: 1}, "")
	if len(versions.Versions)+len(uploads.Uploads) > 0 {
		return metadata.ErrBucketNotEmpty
	}
	return err
}

func (o *Operator) planSettings(ctx context.Context, p *migrationPlan) error {
	q := &p.request
	from, err := o.Migrator.Source(ctx, q.Target, q.Bucket)
	if err != nil {
		return err
	}
	p.settings, err = bucketsettings.Read(ctx, from, bucketsettings.Destination{
		Bucket: q.Bucket, Locked: q.ObjectLock, Now: o.Now(), CanEncrypt: o.Objects.CanEncrypt, MigratedSSE: o.Objects.MigratedSSE, Websites: o.Registry.Knows(metadata.Version8),
		Current: func(s metadata.Setting) ([]byte, error) {
			if p.create {
				return nil, nil
			}
			return o.Registry.Setting(ctx, q.Bucket, s)
		},
	})
	if policy := p.settings.Documents[metadata.SettingPolicy]; policy != nil && !p.create {
		err = o.Objects.AdmitSetting(ctx, q.Bucket, metadata.SettingPolicy, policy)
	}
	if err != nil {
		return fmt.Errorf("%w: cannot copy the settings: %s; fix that, or set them yourself and run: partctl migrate start --from %s --bucket %s --skip-settings",
			admin.ErrRefused, err.Error(), q.Target, q.Bucket)
	}
	migrate.NoteSettings(q, p.settings.Copied, p.settings.Warnings)
	migrate.NoteDigests(q, p.settings.Digests)
	return nil
}

// beginMigration stores the settings first. A migration therefore never lacks them, and an
// interrupted start leaves only an empty bucket, which the next one completes.
func (o *Operator) beginMigration(ctx context.Context, start admin.MigrationStart) error {
	if start.From == "" {
		return fmt.Errorf("%w: %q has no migration to resume; to start one, name the target with --from", admin.ErrInvalid, start.Bucket)
	}
	ctx = metadata.PinBuckets(ctx, o.Now())
	p, err := o.planMigration(ctx, start)
	if err == nil && p.create {
		err = o.CreateBucket(ctx, admin.NewBucket{Name: start.Bucket, Owner: start.Owner})
	}
	if err != nil {
		return err
	}
	for name, document := range p.settings.Documents {
		if err := o.Objects.PutSetting(ctx, object.Setting{Bucket: start.Bucket, Name: name, Document: document}); err != nil {
			return err
		}
	}
	if _, err = o.Registry.StartMigration(ctx, p.request); errors.Is(err, metadata.ErrBucketNotEmpty) { // a client has just written to it
		for name := range p.settings.Documents {
			err = errors.Join(err, o.Objects.PutSetting(ctx, object.Setting{Bucket: start.Bucket, Name: name}))
		}
	}
	return err
}
