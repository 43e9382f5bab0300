package clusterconfig

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// Differences returns the settings for which the members would answer clients differently, and those that are out of range.
func (s *Service) Differences(members []Member) admin.SettingDifferences {
	cluster, upgraded := s.current().Values, s.registry.Knows(metadata.Version11)
	return slices.Concat(s.rootKeyDifferences(members), differences(members, cluster, upgraded), outOfRange(members, cluster))
}

func differences(members []Member, cluster map[string]string, upgraded bool) (all admin.SettingDifferences) {
	for _, setting := range clustersettings.All() {
		c := comparison{setting: setting, members: members, cluster: cluster}
		if !setting.ChangesAnswers || len(members) == 0 || len(c.without(c.valueOf(members[0]))) == 0 {
			continue
		}
		d := admin.SettingDifference{Key: setting.Key, Steps: c.steps(upgraded)}
		for _, m := range members {
			used := m.uses(setting, cluster)
			d.Nodes = append(d.Nodes, admin.NodeSetting{Node: m.NodeRef, Value: used.Value, Source: used.Source})
		}
		all = append(all, d)
	}
	return all
}

// comparison compares one setting between nodes.
type comparison struct {
	setting clustersettings.Setting
	members []Member
	cluster map[string]string
}

func (c comparison) valueOf(m Member) string { return m.uses(c.setting, c.cluster).Value }

// without returns the members that use another value.
func (c comparison) without(value string) []Member {
	return slices.DeleteFunc(slices.Clone(c.members), func(m Member) bool { return c.meaning(c.valueOf(m)) == c.meaning(value) })
}

// meaning is equal for lists that differ only in order, or in the spelling of domains.
func (c comparison) meaning(value string) string {
	items := strings.Split(value, ",")
	if strings.HasSuffix(c.setting.Key, "_domains") {
		items = front.NewDomains(items)
	}
	slices.Sort(items)
	return strings.Join(slices.Compact(items), ",")
}

// resisting returns the members that would not follow a cluster value.
func (c comparison) resisting(value string) []Member {
	return slices.DeleteFunc(c.without(value), func(m Member) bool { return !m.uses(c.setting, c.cluster).overrides() })
}

// commonest returns the value that most of the members use.
func (c comparison) commonest(members []Member) (best string) {
	counts := map[string]int{}
	for _, m := range members {
		value := c.valueOf(m)
		counts[value]++
		if counts[value] > counts[best] {
			best = value
		}
	}
	return best
}
