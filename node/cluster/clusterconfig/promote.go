package clusterconfig

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// Promote makes the explicit values of a sole node cluster values, so that the nodes that join it behave alike. The
// result is empty in a larger cluster, where a node's own values may differ on purpose.
func (s *Service) Promote(ctx context.Context, author string) (shared admin.SharedSettings, _ error) {
	explicit := s.live.Explicit()
	if len(explicit) == 0 || !s.cfg.IsAlone() {
		return shared, nil
	}
	err := s.revise(ctx, author, func(d *draft) error {
		shared = d.promote(explicit)
		return s.store(ctx, d)
	})
	if errors.Is(err, errNotUpgraded) {
		shared.Skipped = map[string]string{}
		for key := range explicit {
			shared.Skipped[key] = `the upgrade is not finished (see "partctl upgrade status"). Start each new node with the same value, ` +
				`or finish the upgrade and use "partctl config set"`
		}
		return shared, nil
	}
	if err != nil {
		return admin.SharedSettings{}, fmt.Errorf("make this node's settings cluster values: %w", err)
	}
	if len(shared.Promoted) > 0 {
		s.log.Info("this node's settings are now cluster values", "settings", slices.Sorted(maps.Keys(shared.Promoted)))
	}
	return shared, nil
}

// AddOwnDefaults adds to shared.Skipped the defaults of "partd server" that are in effect. They are not explicit, so they
// are not promoted, and "partd join" does not have them.
func (s *Service) AddOwnDefaults(shared *admin.SharedSettings) {
	settings := clustersettings.All()
	for i, e := range s.live.List() {
		if e.Source != clustersettings.SourceDefault || e.Value == defaultOf(settings[i]) {
			continue
		}
		if shared.Skipped == nil {
			shared.Skipped = map[string]string{}
		}
		shared.Skipped[e.Key] = "only this node has that default; to share it, run: partctl config set " + e.Key + " " + terminal.Word(e.Value)
	}
}

func (d *draft) promote(explicit map[string]string) admin.SharedSettings {
	shared := admin.SharedSettings{Promoted: map[string]string{}, Skipped: map[string]string{}}
	for _, key := range slices.Sorted(maps.Keys(explicit)) {
		value := explicit[key]
		switch existing, isSet := d.base.Values[key]; {
		case existing == value:
		case isSet:
			shared.Skipped[key] = fmt.Sprintf("the cluster value is %.200q", existing)
		case slices.Contains(d.base.Unset, key):
			shared.Skipped[key] = "the cluster value was unset"
		case len(value) > clustersettings.MaxValueLength:
			shared.Skipped[key] = fmt.Sprintf("the value is longer than %d bytes", clustersettings.MaxValueLength)
		default:
			d.set("promote", key, value)
			shared.Promoted[key] = value
		}
	}
	return shared
}
