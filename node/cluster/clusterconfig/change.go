package clusterconfig

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// maxAttempts limits how often a change starts again because another one came first.
const maxAttempts = 32

const encryptionKey = "default_encryption"

var errNotUpgraded = fmt.Errorf("%w: cluster values need a finished upgrade, with 0.7 or later on every node and the version not held; "+
	`see "partctl upgrade status". Until then, use "partd config set" on each node`, metadata.ErrNotYet)

// Change validates and stores a change, and waits until the nodes that respond have applied it.
func (s *Service) Change(ctx context.Context, q admin.SettingsChange) (changed admin.SettingsChanged, _ error) {
	if q.DryRun {
		admin.AuditDryRun(ctx)
	}
	settings, values, err := normalize(q)
	if err != nil {
		return changed, err
	}
	q.Set = values
	for _, key := range slices.Sorted(maps.Keys(values)) {
		admin.AuditDetail(ctx, key, values[key])
	}
	admin.AuditDetail(ctx, "unset", strings.Join(q.Unset, ","))
	err = s.revise(ctx, admin.ActorOf(ctx).String(), func(d *draft) (err error) {
		changed, err = s.change(ctx, d, settings, q)
		return err
	})
	return changed, err
}

// normalize returns the settings that q names, and its new values as they are stored.
func normalize(q admin.SettingsChange) (settings []clustersettings.Setting, values map[string]string, _ error) {
	values = map[string]string{}
	keys := append(slices.Sorted(maps.Keys(q.Set)), q.Unset...)
	if len(keys) == 0 {
		return nil, nil, fmt.Errorf("%w: name a setting to set or unset", admin.ErrInvalid)
	}
	for i, key := range keys {
		setting, err := lookup(key)
		if err != nil {
			return nil, nil, err
		}
		switch text, isSet := q.Set[key]; {
		case slices.Contains(keys[:i], key):
			err = fmt.Errorf("%s is given twice", key)
		case isSet && strings.TrimSpace(text) == "":
			err = fmt.Errorf(`%s: the value is empty; to use the default, run "partctl config unset %[1]s"`, key)
		case isSet:
			values[key], err = setting.Normalize(text)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
		}
		settings = append(settings, setting)
	}
	return settings, values, nil
}

func (s *Service) change(
	ctx context.Context, d *draft, settings []clustersettings.Setting, q admin.SettingsChange,
) (changed admin.SettingsChanged, err error) {
	for _, setting := range settings {
		if value, isSet := q.Set[setting.Key]; isSet {
			d.set("set", setting.Key, value)
		} else {
			d.unset(setting.Key)
		}
	}
	nodes := s.askAll(ctx, Request{Revision: d.base.Revision, Proposed: d.next.Values})
	if nodes.objection != nil {
		return changed, nodes.objection
	}
	if changed.Deletes, err = s.deletions(ctx, settings, nodes.members, d); err != nil {
		return changed, err
	}
	if changed.Warnings, err = s.warnings(ctx, q); err != nil {
		return changed, err
	}
	if !q.DryRun {
		if len(changed.Deletes) > 0 && !q.Confirm {
			return changed, fmt.Errorf("%w: %s Nothing was changed. To confirm, add --yes", admin.ErrRefused, strings.Join(changed.Deletes, " "))
		}
		if err := s.store(ctx, d); err != nil {
			return changed, err
		}
		changed.Done = true
		nodes = s.askAll(ctx, Request{Revision: s.current().Revision})
		if len(nodes.silent) > 0 {
			_ = tick.Sleep(ctx, metadata.PermissionsAge) // for this long, such a node may start requests with the old values
		}
	}
	changed.SettingList = nodes.describe(settings, d.next.Values)
	return changed, nil
}

// warnings returns the extreme values of a change, and what stops working after it.
func (s *Service) warnings(ctx context.Context, q admin.SettingsChange) (all []string, _ error) {
	for _, setting := range clustersettings.All() {
		if err := setting.Judge(q.Set[setting.Key]); err != nil {
			all = append(all, fmt.Sprintf("%s: %v.", setting.Key, err))
		}
	}
	if q.Set[encryptionKey] != "true" {
		return all, nil
	}
	consumers, err := s.cfg.PlainReplication(ctx)
	for _, c := range consumers {
		all = append(all, fmt.Sprintf("New objects in bucket %q will not be replicated to target %q, because encrypted objects "+
			"are sent only over HTTPS. Give the target an https URL.", c.Bucket, c.Target))
	}
	return all, err
}

// revise calls edit with a draft of the next revision, and again if another change was stored first.
func (s *Service) revise(ctx context.Context, author string, edit func(*draft) error) error {
	for range maxAttempts {
		if err := s.Sync(ctx); err != nil {
			return err
		}
		if !s.registry.Knows(metadata.Version11) {
			return errNotUpgraded
		}
		if err := edit(newDraft(s.current(), author)); !errors.Is(err, metadata.ErrPrecondition) {
			return err
		}
	}
	return fmt.Errorf("%w: other requests keep changing the settings; try again", admin.ErrUnavailable)
}

// store writes a draft, unless it changes nothing, and applies it on this node.
func (s *Service) store(ctx context.Context, d *draft) error {
	if len(d.events) == 0 {
		return nil
	}
	if err := s.registry.ReplaceClusterSettings(ctx, d.next, s.cfg.Calls.Self, d.events); err != nil {
		return err
	}
	s.apply(d.next)
	return nil
}
