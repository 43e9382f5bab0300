package manage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/notify"
)

// ShowNotificationEndpoint serves admin.NotificationRules.Show.
func (o *Operator) ShowNotificationEndpoint() admin.Binding {
	return admin.NotificationRules.Show.Handle(o.notificationRules().show(o))
}

// SetNotificationEndpoint serves admin.NotificationRules.Set.
func (o *Operator) SetNotificationEndpoint() admin.Binding {
	return admin.NotificationRules.Set.Handle(o.notificationRules().set(o))
}

// RemoveNotificationEndpoint serves admin.NotificationRules.Remove.
func (o *Operator) RemoveNotificationEndpoint() admin.Binding {
	return admin.NotificationRules.Remove.Handle(o.notificationRules().remove(o))
}

func (o *Operator) notificationRules() ruleKind[admin.NotificationRule] {
	return ruleKind[admin.NotificationRule]{
		setting: metadata.SettingNotification,
		id:      func(r admin.NotificationRule) string { return r.ID },
		read: func(_ context.Context, document []byte) ([]admin.NotificationRule, error) {
			rules, err := notify.Decode(document)
			return describeAll(rules, describeNotificationRule), err
		},
		prepare: prepareNotificationRule,
		write:   o.writeNotifications,
	}
}

// describeNotificationRule leaves out the destination, which may be a URL with a token.
func describeNotificationRule(r notify.Rule) admin.NotificationRule {
	d := admin.NotificationRule{ID: r.ID, Target: r.Target(), Events: r.Events, Globs: r.Globs, Format: admin.FormatAWS}
	if r.Kind == notify.QingStor {
		d.Format = admin.FormatQingStor
	} else if strings.HasPrefix(r.Destination, "arn:minio:") {
		d.Format = admin.FormatMinIO
	}
	for _, f := range r.Filters {
		if strings.EqualFold(f.Name, "prefix") {
			d.Prefix = f.Value
		} else {
			d.Suffix = f.Value
		}
	}
	return d
}

func prepareNotificationRule(_ context.Context, _ bucketEdit, rules []admin.NotificationRule, r *admin.NotificationRule) error {
	switch r.Format = cmp.Or(r.Format, admin.FormatAWS); {
	case r.Format != admin.FormatAWS && r.Format != admin.FormatMinIO, len(r.Globs) > 0:
		return fmt.Errorf("%w: the format must be aws or minio, without globs", admin.ErrInvalid)
	case r.Format == admin.FormatAWS && strings.HasPrefix(r.Suffix, "*"):
		return fmt.Errorf("%w: write the suffix without a wildcard, such as .jpg", admin.ErrInvalid)
	case slices.ContainsFunc(rules, func(old admin.NotificationRule) bool { return old.Format == admin.FormatQingStor }):
		// Neither API could show a mixture.
		return fmt.Errorf("%w: the bucket's notification rules were set with the QingStor API; add the rule with that API, or remove them first", admin.ErrRefused)
	}
	if err := checkRulePrefix(r.Prefix); err != nil {
		return err
	}
	return nameRule(rules, r, func(r *admin.NotificationRule) *string { return &r.ID }, func(old admin.NotificationRule) string {
		if old.Target == r.Target && old.Prefix == r.Prefix && old.Suffix == r.Suffix {
			return "already sends events about the same objects to this target"
		}
		return ""
	})
}

func (o *Operator) writeNotifications(ctx context.Context, e bucketEdit, remove []string, r *admin.NotificationRule) ([]string, error) {
	rules, err := notify.Decode(e.setting.Document)
	if err != nil {
		return nil, err
	}
	if r == nil {
		rules = slices.DeleteFunc(rules, func(old notify.Rule) bool { return slices.Contains(remove, old.ID) })
	} else if rule, err := o.newNotificationRule(ctx, e.bucket.Owner, *r); err != nil {
		return nil, err
	} else if i := slices.IndexFunc(rules, func(old notify.Rule) bool { return old.ID == r.ID }); i >= 0 {
		rules[i] = rule
	} else {
		rules = append(rules, rule)
	}
	e.setting.Document, e.setting.Subscriptions, err = notify.Stored(rules)
	return nil, err
}

func (o *Operator) newNotificationRule(ctx context.Context, owner string, r admin.NotificationRule) (notify.Rule, error) {
	t, err := o.ruleTarget(ctx, r.Target, owner)
	if err == nil && t.Type == metadata.TargetS3 {
		err = fmt.Errorf("%w: the target %s has the type s3, and cannot receive notifications", admin.ErrInvalid, t.Name)
	}
	rule := notify.Rule{ID: r.ID, Kind: notify.Queue, Events: r.Events, Destination: "arn:aws:sqs:::" + t.Name}
	if r.Format == admin.FormatMinIO {
		rule.Destination = fmt.Sprintf("arn:minio:sqs::%s:%s", t.Name, t.Type)
	}
	for _, f := range []notify.Filter{{Name: "prefix", Value: r.Prefix}, {Name: "suffix", Value: r.Suffix}} {
		if f.Value != "" {
			rule.Filters = append(rule.Filters, f)
		}
	}
	return rule, err
}
