package manage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/peer/calls"
)

// bucketEdit is a bucket and one of its settings, read from one snapshot.
type bucketEdit struct {
	bucket  *metadata.BucketSettings
	setting *metadata.BucketDocument
}

// editBucket reads a bucket and a setting, and writes the item that edit returns, unless that is nil.
// The write is conditional: if somebody has changed the item in between, edit is called again.
func (o *Operator) editBucket(ctx context.Context, bucket string, name metadata.Setting, edit func(bucketEdit) (metadata.ProvisionItem, error)) error {
	if !o.ServesClients() {
		return calls.ErrStarting
	}
	if err := checkBucketArgument(bucket); err != nil {
		return err
	}
	bucketID := metadata.ProvisionID{Kind: metadata.ProvisionBucket, Name: bucket}
	settingID := (&metadata.BucketDocument{Bucket: bucket, Setting: name}).ProvisionID()
	for {
		was, err := o.Registry.Provisioned(ctx, bucketID, settingID)
		if err != nil {
			return err
		}
		b, exists := was[bucketID].Item.(*metadata.BucketSettings)
		if !exists {
			return namingBucket(metadata.ErrBucketNotFound, bucket)
		}
		e := bucketEdit{new(*b), new(*was[settingID].Item.(*metadata.BucketDocument))}
		e.setting.Owner = b.Owner
		item, err := edit(e)
		if refusal := new(object.Refusal); errors.As(err, &refusal) {
			return fmt.Errorf("%w: %s", admin.ErrInvalid, refusal.Message)
		}
		if err != nil || item == nil {
			return err
		}
		if o.Registry.Require(metadata.Version8) != nil {
			return fmt.Errorf("%w: finish the upgrade first, or change the setting with an S3 client", metadata.ErrNotYet)
		}
		if err := o.Registry.Provision(ctx, was[item.ProvisionID()], 0, item); !errors.Is(err, metadata.ErrAccessChanged) {
			return namingBucket(err, bucket)
		}
	}
}

// ruleKind is how one kind of rule is stored. R is its form in the admin API.
type ruleKind[R any] struct {
	setting metadata.Setting
	id      func(R) string
	read    func(ctx context.Context, document []byte) ([]R, error)

	// prepare validates a new rule and completes it. It may give it the ID of an equal rule.
	prepare func(ctx context.Context, e bucketEdit, rules []R, rule *R) error

	// write removes rules from e.setting, and adds one if add is not nil. It keeps the others as they
	// are stored, because R cannot express all that they may have.
	write func(ctx context.Context, e bucketEdit, remove []string, add *R) (warnings []string, err error)
}

func (k ruleKind[R]) describe(ctx context.Context, e bucketEdit) (all admin.Rules[R], err error) {
	all = admin.Rules[R]{Bucket: e.bucket.Name, Versioning: nameOf(versioningStates, e.bucket.Versioning)}
	if len(e.setting.Document) > 0 {
		all.Rules, err = k.read(ctx, e.setting.Document)
	}
	return all, err
}

func (k ruleKind[R]) show(o *Operator) func(context.Context, string) (admin.Rules[R], error) {
	return func(ctx context.Context, bucket string) (all admin.Rules[R], _ error) {
		err := o.editBucket(ctx, bucket, k.setting, func(e bucketEdit) (_ metadata.ProvisionItem, err error) {
			all, err = k.describe(ctx, e)
			return nil, err
		})
		return all, err
	}
}

func (k ruleKind[R]) set(o *Operator) func(context.Context, admin.RuleChange[R]) (admin.Rules[R], error) {
	return func(ctx context.Context, c admin.RuleChange[R]) (admin.Rules[R], error) {
		all, err := k.change(ctx, o, c.Bucket, c.DryRun, func(e bucketEdit, rules []R) ([]R, *R, error) {
			rule := c.Rule
			err := k.prepare(ctx, e, rules, &rule)
			return k.withID(rules, k.id(rule)), &rule, err
		})
		text, _ := json.Marshal(c.Rule) // it was decoded from JSON
		admin.AuditDetail(ctx, "bucket", c.Bucket)
		admin.AuditDetail(ctx, "rule", string(text))
		return all, err
	}
}

func (k ruleKind[R]) remove(o *Operator) func(context.Context, admin.RuleRemoval) (admin.Rules[R], error) {
	return func(ctx context.Context, q admin.RuleRemoval) (admin.Rules[R], error) {
		if q.All == (q.ID != "") {
			return admin.Rules[R]{}, fmt.Errorf("%w: give either id or all", admin.ErrInvalid)
		}
		return k.change(ctx, o, q.Bucket, q.DryRun, func(_ bucketEdit, rules []R) ([]R, *R, error) {
			if q.All {
				return rules, nil, nil
			}
			if rules = k.withID(rules, q.ID); len(rules) == 0 {
				return nil, nil, fmt.Errorf("%w: the bucket %s has no %s rule with the ID %.100q", admin.ErrNotFound, q.Bucket, k.setting, q.ID)
			}
			return rules, nil, nil
		})
	}
}

func (k ruleKind[R]) withID(rules []R, id string) []R {
	return slices.DeleteFunc(slices.Clone(rules), func(r R) bool { return k.id(r) != id })
}

// change removes and adds the rules that decide returns.
func (k ruleKind[R]) change(ctx context.Context, o *Operator, bucket string, dryRun bool,
	decide func(e bucketEdit, rules []R) (remove []R, add *R, err error),
) (after admin.Rules[R], _ error) {
	if dryRun {
		admin.AuditDryRun(ctx)
	}
	err := o.editBucket(ctx, bucket, k.setting, func(e bucketEdit) (metadata.ProvisionItem, error) {
		before, err := k.describe(ctx, e)
		if err != nil {
			return nil, err
		}
		remove, add, err := decide(e, before.Rules)
		if after = before; err != nil || len(remove) == 0 && add == nil {
			return nil, err
		}
		inactive := len(before.Rules) == 0 && len(e.setting.Document) > 0
		warnings, err := k.write(ctx, e, describeAll(remove, k.id), add)
		if err == nil {
			after, err = k.describe(ctx, e)
		}
		if err != nil {
			return nil, err
		}
		if inactive {
			warnings = append(warnings, fmt.Sprintf("this replaces a %s setting that an earlier release stored, and that had no effect", k.setting))
		}
		if after.Removed, after.Warnings = remove, warnings; add != nil {
			after.Set = &k.withID(after.Rules, k.id(*add))[0]
		}
		if dryRun {
			return nil, nil
		}
		return e.setting, nil
	})
	return after, err
}

// nameRule gives a rule that has no ID that of an equal rule, so that a command can be repeated, or
// else an unused one. It refuses a rule that would compete with another: the user may have meant to
// replace that. conflict returns why two rules compete, or "".
func nameRule[R any](rules []R, rule *R, id func(*R) *string, conflict func(old R) string) error {
	if *id(rule) != "" {
		return nil
	}
	for _, old := range rules {
		if *id(rule) = *id(&old); reflect.DeepEqual(old, *rule) {
			return nil
		}
	}
	taken := map[string]bool{}
	for _, old := range rules {
		if why := conflict(old); why != "" {
			return fmt.Errorf("%w: the rule %q %s; to replace it, give its ID with --id; to keep both, give a new ID", admin.ErrRefused, *id(&old), why)
		}
		taken[*id(&old)] = true
	}
	for n := 1; ; n++ {
		if *id(rule) = fmt.Sprint("rule-", n); !taken[*id(rule)] {
			return nil
		}
	}
}

// checkRulePrefix refuses what looks like a prefix, but would match nothing.
func checkRulePrefix(prefix string) error {
	if strings.HasPrefix(prefix, "/") || strings.HasSuffix(prefix, "*") {
		return fmt.Errorf("%w: invalid prefix %.100q: write the start of a key, such as logs/, without a leading slash or a wildcard", admin.ErrInvalid, prefix)
	}
	return nil
}

// ruleTarget returns a target, which each of the users must be allowed to use.
func (o *Operator) ruleTarget(ctx context.Context, name string, users ...string) (metadata.Target, error) {
	t, err := o.Registry.Target(ctx, name)
	if errors.Is(err, metadata.ErrTargetNotFound) {
		return t, fmt.Errorf("%w: %.100q; see \"partctl target list\", or add it with \"partctl target add\"", metadata.ErrTargetNotFound, name)
	}
	for _, user := range users {
		if err == nil && user != "" && !t.Grants(user) {
			if user == metadata.LimitedRoot {
				user = metadata.RootUser
			}
			err = fmt.Errorf("%w: user %s, who owns the bucket or has set its rules, may not use the target %s; add the user with \"partctl target update %[3]s --users\"",
				admin.ErrRefused, user, t.Name)
		}
	}
	return t, err
}
