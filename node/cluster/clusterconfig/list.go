package clusterconfig

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// List describes the setting with this key, or all settings if key is empty. It works without a quorum.
func (s *Service) List(ctx context.Context, key string) (admin.SettingList, error) {
	settings := clustersettings.All()
	if key != "" {
		setting, err := lookup(key)
		if err != nil {
			return admin.SettingList{}, err
		}
		settings = []clustersettings.Setting{setting}
	}
	syncing, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	stale := s.Sync(syncing) != nil
	list := s.askAll(ctx, Request{}).describe(settings, s.current().Values)
	list.Stale = stale
	return list, nil
}

func lookup(key string) (clustersettings.Setting, error) {
	setting, err := clustersettings.Lookup(key)
	if err != nil {
		return setting, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	return setting, nil
}

func (all survey) describe(settings []clustersettings.Setting, cluster map[string]string) admin.SettingList {
	list := admin.SettingList{Silent: all.silent}
	for _, setting := range settings {
		general := all.generalValue(setting, cluster)
		described := admin.Setting{Key: setting.Key, Value: general.Value, Source: general.Source, Kind: setting.Kind, Help: setting.Help}
		for _, m := range all.members {
			used := m.uses(setting, cluster)
			own := admin.NodeSetting{Node: m.NodeRef, Value: used.Value, Source: used.Source}
			if used.overrides() {
				own.Remove = []admin.Remedy{m.removeOverride(setting.Key)}
			}
			if used.overrides() || used.Value != general.Value {
				described.Overrides = append(described.Overrides, own)
			}
		}
		list.Settings = append(list.Settings, described)
	}
	slices.SortFunc(list.Settings, func(a, b admin.Setting) int { return cmp.Compare(a.Key, b.Key) })
	return list
}

// generalValue returns the cluster value, or else the value on which all nodes agree, or else the default.
func (all survey) generalValue(setting clustersettings.Setting, cluster map[string]string) OwnValue {
	general := Profile{}.uses(setting, cluster)
	if general.Source == clustersettings.SourceCluster || len(all.members) == 0 {
		return general
	}
	agreed := all.members[0].uses(setting, cluster)
	for _, m := range all.members[1:] {
		switch used := m.uses(setting, cluster); {
		case used.Value != agreed.Value:
			return general
		case used.Source != agreed.Source:
			agreed.Source = sourceNode
		}
	}
	return agreed
}
