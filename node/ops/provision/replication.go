package provision

import (
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/ops/provision/manifest"
	"github.com/partstore/partstore/node/transfer/replicate"
)

func replication(rules []manifest.Replication) (s setting) {
	if len(rules) == 0 {
		return s
	}
	var config replicate.Config
	for i, r := range rules {
		s.needs = append(s.needs, targetID(r.Target))
		config.Rules = append(config.Rules, replicationRule(r, len(rules)-i)) // the first rule that matches applies
	}
	s.store = func(e *edit, row *metadata.BucketDocument) (err error) {
		for _, r := range rules {
			t, err := grantedTarget(e, r.Target, row.Owner, metadata.TargetS3)
			if err != nil {
				return err
			}
			if t.Type != metadata.TargetS3 {
				return fmt.Errorf("target %q has the type %s, but replication needs the type s3", t.Name, t.Type)
			}
			if t.Bucket == "" && t.URL != "" { // a stand-in has neither
				return fmt.Errorf("target %q has no bucket, so only migrations can use it", t.Name)
			}
			if err := s3.CheckObjectTags(r.Tags); err != nil {
				return err
			}
		}
		row.Document, row.Subscriptions, err = config.Stored(row.Document, row.ChangeNumber)
		return err
	}
	return s
}

func replicationRule(r manifest.Replication, priority int) replicate.Rule {
	rule := replicate.Rule{
		ID: r.ID, Status: replicate.Enabled, Priority: &priority, Target: r.Target, Prefix: r.Prefix, Tags: r.Tags, StorageClass: r.StorageClass,
		Markers: toSwitch(r.DeleteMarkers), Deletes: toSwitch(r.Deletes), Existing: toSwitch(r.Existing),
	}
	switch {
	case len(r.Tags) == 0:
		rule.Form = replicate.FormPrefix
	case len(r.Tags) == 1 && r.Prefix == "":
		rule.Form = replicate.FormTag
	default:
		rule.Form = replicate.FormAnd
	}
	return rule
}

func toSwitch(enabled *bool) replicate.Switch {
	switch {
	case enabled == nil:
		return ""
	case *enabled:
		return replicate.Enabled
	}
	return replicate.Disabled
}

// warnAboutPlainTargets finds encrypted buckets whose target has no TLS. Their objects are never sent.
func (c *compiler) warnAboutPlainTargets(targets []manifest.Target) {
	for _, t := range targets {
		if t.URL == nil || !strings.HasPrefix(strings.ToLower(string(*t.URL)), "http:") {
			continue
		}
		uses := func(r manifest.Replication) bool { return r.Target == t.Name }
		for _, b := range c.buckets {
			if b.Encryption != nil && *b.Encryption && b.Replication != nil && slices.ContainsFunc(*b.Replication, uses) {
				c.Warnings = append(c.Warnings, fmt.Sprintf("line %d: bucket %q: encrypted objects are not replicated until target %q has an https URL", b.Line, b.Name, t.Name))
			}
		}
	}
}
