package clusterconfig

import (
	"errors"
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/settingtype"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// outOfRange returns the values in use that a config command would refuse. An earlier release has stored them, or they are in a
// node's own settings.
func outOfRange(members []Member, cluster map[string]string) (all admin.SettingDifferences) {
	for _, setting := range clustersettings.All() {
		if d := storedOutOfRange(setting, members, cluster); len(d.Nodes) > 0 {
			all = append(all, d)
		}
	}
	for _, m := range members {
		for _, key := range slices.Sorted(maps.Keys(m.OutOfRange)) {
			own := m.OutOfRange[key]
			i := slices.IndexFunc(all, func(d admin.SettingDifference) bool { return d.Key == key && d.OutOfRange == own.Problem })
			if i < 0 {
				i, all = len(all), append(all, admin.SettingDifference{Key: key, OutOfRange: own.Problem})
			}
			all[i].Nodes = append(all[i].Nodes, admin.NodeSetting{Node: m.NodeRef, Value: own.Value, Source: own.Source})
			m.Own = map[string]OwnValue{key: {own.Value, own.Source}} // it lacks the settings of the machine
			all[i].Steps = append(all[i].Steps, m.removeOverride(key))
		}
	}
	return all
}

// storedOutOfRange names the members that use a cluster value, if that is out of range.
func storedOutOfRange(setting clustersettings.Setting, members []Member, cluster map[string]string) (d admin.SettingDifference) {
	text, isSet := cluster[setting.Key]
	err := setting.Judge(text)
	if !isSet || !errors.Is(err, settingtype.ErrOutOfRange) {
		return d
	}
	d.Key, d.OutOfRange = setting.Key, err.Error()
	d.Steps = []admin.Remedy{{
		Text:     "return " + d.Key + ` to its default, or give it another value with "partctl config set"`,
		Commands: [][]string{{"partctl", "config", "unset", d.Key}},
	}}
	for _, m := range members {
		if used := m.uses(setting, cluster); used.Source == clustersettings.SourceCluster {
			d.Nodes = append(d.Nodes, admin.NodeSetting{Node: m.NodeRef, Value: used.Value, Source: used.Source})
		}
	}
	return d
}
