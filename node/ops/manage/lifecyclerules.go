package manage

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/object"
)

// ShowLifecycleEndpoint serves admin.LifecycleRules.Show.
func (o *Operator) ShowLifecycleEndpoint() admin.Binding {
	return admin.LifecycleRules.Show.Handle(o.lifecycleRules().show(o))
}

// SetLifecycleEndpoint serves admin.LifecycleRules.Set.
func (o *Operator) SetLifecycleEndpoint() admin.Binding {
	return admin.LifecycleRules.Set.Handle(o.lifecycleRules().set(o))
}

// RemoveLifecycleEndpoint serves admin.LifecycleRules.Remove.
func (o *Operator) RemoveLifecycleEndpoint() admin.Binding {
	return admin.LifecycleRules.Remove.Handle(o.lifecycleRules().remove(o))
}

func (o *Operator) lifecycleRules() ruleKind[admin.LifecycleRule] {
	return ruleKind[admin.LifecycleRule]{
		setting: metadata.SettingLifecycle,
		id:      func(r admin.LifecycleRule) string { return r.ID },
		read: func(ctx context.Context, document []byte) ([]admin.LifecycleRule, error) {
			rules, err := o.Objects.NewJudge(ctx).Settings.Lifecycle(document)
			return describeAll(rules, describeLifecycleRule), err
		},
		prepare: prepareLifecycleRule,
		write:   o.writeLifecycle,
	}
}

func describeLifecycleRule(r object.LifecycleRule) admin.LifecycleRule {
	return admin.LifecycleRule{
		ID: r.ID, Disabled: r.Off, Prefix: r.Prefix, Tags: r.Tags.Tags(), LargerThan: r.Larger, SmallerThan: r.Smaller,
		ExpireDays: r.ExpireDays, NoncurrentDays: r.NoncurrentDays, KeepNoncurrent: r.KeepNoncurrent,
		ExpireDeleteMarkers: r.ExpireMarkers, AbortUploadDays: r.AbortDays,
		LifecycleDetails: admin.LifecycleDetails{
			Starts: r.Given.Add(24 * time.Hour).UTC(), NotEmpty: r.NotEmpty, ExpireDate: r.ExpireFrom,
			ExpireAllVersions: r.AllVersions, DeletedKeyDays: r.MarkerDays, Transition: r.MoveTo,
		},
	}
}

func prepareLifecycleRule(_ context.Context, _ bucketEdit, stored []admin.LifecycleRule, r *admin.LifecycleRule) error {
	switch {
	case r.LifecycleDetails != admin.LifecycleDetails{}:
		return fmt.Errorf("%w: starts, not_empty, expire_date, expire_all_versions, deleted_key_days and transition cannot be set with this route", admin.ErrInvalid)
	case min(r.ExpireDays, r.NoncurrentDays, r.KeepNoncurrent, r.AbortUploadDays) < 0:
		return fmt.Errorf("%w: days and counts cannot be negative", admin.ErrInvalid)
	case r.ExpireDays > 0 && r.ExpireDeleteMarkers:
		return fmt.Errorf("%w: a rule that expires objects also removes their delete markers; leave out --expire-delete-markers", admin.ErrInvalid)
	}
	if err := checkRulePrefix(r.Prefix); err != nil {
		return err
	}
	if err := s3.CheckObjectTags(r.Tags); err != nil {
		return err
	}
	rules := describeAll(stored, func(old admin.LifecycleRule) admin.LifecycleRule {
		old.Starts = time.Time{}
		return old
	})
	return nameRule(rules, r, func(r *admin.LifecycleRule) *string { return &r.ID }, func(old admin.LifecycleRule) string {
		switch {
		case old.Prefix != r.Prefix || !maps.Equal(old.Tags, r.Tags) || old.LargerThan != r.LargerThan || old.SmallerThan != r.SmallerThan:
		case r.ExpireDays > 0 && (old.ExpireDays > 0 || !old.ExpireDate.IsZero()):
			return "already expires the same objects"
		case r.NoncurrentDays+r.KeepNoncurrent > 0 && old.NoncurrentDays+old.KeepNoncurrent > 0:
			return "already deletes the same noncurrent versions"
		case r.AbortUploadDays > 0 && old.AbortUploadDays > 0:
			return "already aborts the same uploads"
		}
		return ""
	})
}

func (o *Operator) writeLifecycle(ctx context.Context, e bucketEdit, remove []string, r *admin.LifecycleRule) (warnings []string, err error) {
	var before, add []object.LifecycleRule
	was := e.setting.Document
	if len(was) > 0 {
		if before, err = o.Objects.NewJudge(ctx).Settings.Lifecycle(was); err != nil {
			return nil, err
		}
	}
	if !s3.Wrote(was) && len(before) > len(remove) {
		warnings = append(warnings, "the other rules were set with the QingStor API; they stay, but as S3 rules, whose days end at midnight UTC")
	}
	if r != nil {
		add = append(add, object.LifecycleRule{
			ID: r.ID, Off: r.Disabled, Prefix: r.Prefix, Tags: object.NewTagFilter(r.Tags), Larger: r.LargerThan, Smaller: r.SmallerThan,
			ExpireDays: r.ExpireDays, NoncurrentDays: r.NoncurrentDays, KeepNoncurrent: r.KeepNoncurrent,
			ExpireMarkers: r.ExpireDeleteMarkers, AbortDays: r.AbortUploadDays,
		})
		if e.bucket.Replica {
			warnings = append(warnings, "while the bucket is a replica, the rule applies only to versions that the source has deleted, and deletes them permanently")
		}
		if e.bucket.Versioning == metadata.Unversioned && (r.NoncurrentDays+r.KeepNoncurrent > 0 || r.ExpireDeleteMarkers) {
			warnings = append(warnings, "versioning is off, so the bucket has no noncurrent versions or delete markers")
		}
	}
	if e.setting.Document, err = s3.EditLifecycle(was, before, remove, add, o.ClusterTime()); err != nil {
		return nil, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	return warnings, nil
}
