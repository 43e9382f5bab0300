package manage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// ShowReplicationEndpoint serves admin.ReplicationRules.Show.
func (o *Operator) ShowReplicationEndpoint() admin.Binding {
	return admin.ReplicationRules.Show.Handle(o.replicationRules().show(o))
}

// SetReplicationEndpoint serves admin.ReplicationRules.Set.
func (o *Operator) SetReplicationEndpoint() admin.Binding {
	return admin.ReplicationRules.Set.Handle(o.replicationRules().set(o))
}

// RemoveReplicationEndpoint serves admin.ReplicationRules.Remove.
func (o *Operator) RemoveReplicationEndpoint() admin.Binding {
	return admin.ReplicationRules.Remove.Handle(o.replicationRules().remove(o))
}

func (o *Operator) replicationRules() ruleKind[admin.ReplicationRule] {
	return ruleKind[admin.ReplicationRule]{
		setting: metadata.SettingReplication,
		id:      func(r admin.ReplicationRule) string { return r.ID },
		read: func(_ context.Context, document []byte) ([]admin.ReplicationRule, error) {
			config, _, err := replicate.Decode(document)
			return describeAll(config.Rules, describeReplicationRule), err
		},
		prepare: prepareReplicationRule,
		write:   o.writeReplication,
	}
}

func describeReplicationRule(r replicate.Rule) admin.ReplicationRule {
	r = r.Effective()
	d := admin.ReplicationRule{
		ID: r.ID, Disabled: !r.Status.On(), Target: r.Target, Prefix: r.Prefix, Tags: r.Tags, Priority: r.Priority,
		StorageClass: r.StorageClass, Deletes: r.Deletes.On(), SkipExisting: r.Existing.Off(),
	}
	if r.Markers != "" {
		d.DeleteMarkers = new(r.Markers.On())
	}
	return d
}

func priorityOf(r admin.ReplicationRule) int { return *cmp.Or(r.Priority, new(0)) }

// prepareReplicationRule does not guess which of two overlapping rules should apply: the other one
// would silently stop working for those objects.
func prepareReplicationRule(_ context.Context, _ bucketEdit, rules []admin.ReplicationRule, r *admin.ReplicationRule) error {
	if err := cmp.Or(checkRulePrefix(r.Prefix), s3.CheckObjectTags(r.Tags)); err != nil {
		return err
	}
	unranked := slices.Clone(rules)
	for i := range unranked {
		if r.Priority == nil {
			unranked[i].Priority = nil
		}
	}
	err := nameRule(unranked, r, func(r *admin.ReplicationRule) *string { return &r.ID }, func(old admin.ReplicationRule) string {
		if old.Target == r.Target && old.Prefix == r.Prefix && len(old.Tags)+len(r.Tags) == 0 {
			return "already copies the same objects to this target"
		}
		return ""
	})
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(rules, func(old admin.ReplicationRule) bool { return old.ID == r.ID }); i >= 0 && r.Priority == nil {
		r.Priority = new(priorityOf(rules[i]))
		if rules[i].Target == r.Target && rules[i].Prefix == r.Prefix {
			return nil
		}
	}
	highest := 0
	for _, old := range rules {
		overlaps := old.ID != r.ID && old.Target == r.Target && (strings.HasPrefix(old.Prefix, r.Prefix) || strings.HasPrefix(r.Prefix, old.Prefix))
		if overlaps && (r.Priority == nil || *r.Priority == priorityOf(old)) {
			return fmt.Errorf("%w: the rule %q, with priority %d, copies some of the same objects to this target; give a higher or lower --priority, because only the highest matching rule applies",
				admin.ErrRefused, old.ID, priorityOf(old))
		}
		highest = max(highest, priorityOf(old))
	}
	r.Priority = cmp.Or(r.Priority, new(highest+1))
	return nil
}

func (o *Operator) writeReplication(ctx context.Context, e bucketEdit, remove []string, r *admin.ReplicationRule) (warnings []string, _ error) {
	config, _, err := replicate.Decode(e.setting.Document)
	if err != nil {
		return nil, err
	}
	if r == nil {
		config.Rules = slices.DeleteFunc(config.Rules, func(old replicate.Rule) bool { return slices.Contains(remove, old.ID) })
	} else {
		if warnings, err = o.checkReplicationTarget(ctx, e, config.SetBy, r.Target); err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(config.Rules, func(old replicate.Rule) bool { return old.ID == r.ID }); i >= 0 {
			config.Rules[i] = newReplicationRule(*r)
		} else {
			config.Rules = append(config.Rules, newReplicationRule(*r))
		}
	}
	if len(config.Rules) == 0 {
		e.setting.Document = nil
		return nil, nil
	}
	e.setting.Document, e.setting.Subscriptions, err = config.Stored(e.setting.Document, e.setting.ChangeNumber)
	return warnings, err
}

func (o *Operator) checkReplicationTarget(ctx context.Context, e bucketEdit, setBy, name string) (warnings []string, _ error) {
	switch t, err := o.ruleTarget(ctx, name, e.bucket.Owner, setBy); {
	case err != nil:
		return nil, err
	case t.Type != metadata.TargetS3:
		return nil, fmt.Errorf("%w: the target %s has the type %s, but replication needs the type s3", admin.ErrInvalid, t.Name, t.Type)
	case t.Bucket == "":
		return nil, fmt.Errorf("%w: the target %s has no bucket, so only migrations can use it", admin.ErrInvalid, t.Name)
	case e.bucket.Versioning != metadata.VersioningEnabled:
		warnings = append(warnings, "versioning is not enabled, so overwrites and replicated deletes destroy the copy too")
	}
	return warnings, nil
}

func newReplicationRule(r admin.ReplicationRule) replicate.Rule {
	switches := map[bool]replicate.Switch{true: replicate.Enabled, false: replicate.Disabled}
	rule := replicate.Rule{
		ID: r.ID, Status: switches[!r.Disabled], Priority: r.Priority, Target: r.Target, Prefix: r.Prefix, Tags: r.Tags, StorageClass: r.StorageClass,
		Shown: replicate.Shown{Form: replicate.FormAnd},
	}
	if r.DeleteMarkers != nil {
		rule.Markers = switches[*r.DeleteMarkers]
	}
	if r.Deletes {
		rule.Deletes = replicate.Enabled
	}
	if r.SkipExisting {
		rule.Existing = replicate.Disabled
	}
	if len(r.Tags) == 0 {
		rule.Form = replicate.FormPrefix
	} else if len(r.Tags) == 1 && r.Prefix == "" {
		rule.Form = replicate.FormTag
	}
	return rule
}
