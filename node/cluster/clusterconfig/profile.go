package clusterconfig

import (
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
)

// sourceNode stands for a flag, variable or file, if it is not known which, or if nodes use several.
const sourceNode = "node"

// Profile is what a node contributes to its values. It does not depend on the cluster values, so nodes do not seem to
// differ while a change spreads.
type Profile struct {
	Own  map[string]OwnValue `json:"own,omitempty"`  // the explicit values, and the defaults that are not the usual ones
	File string              `json:"file,omitempty"` // the settings file
	Unit string              `json:"unit,omitempty"` // the systemd service

	RootKey map[string]string `json:"root_key,omitempty"` // a digest of each of its two settings

	OutOfRange map[string]admin.OutOfRange `json:"out_of_range,omitempty"` // by key; includes settings of the machine
}

// OwnValue is a value with its source.
type OwnValue struct {
	Value  string `json:"value"`
	Source string `json:"source"`
}

func (v OwnValue) overrides() bool { return clustersettings.Entry{Source: v.Source}.Overrides() }

// Member is a node with its Profile.
type Member struct {
	admin.NodeRef
	Profile
}

// Profile returns that of this node.
func (s *Service) Profile() Profile {
	p := Profile{
		Own: map[string]OwnValue{}, File: s.cfg.SettingsFile, Unit: s.cfg.Installation.Unit,
		RootKey: s.cfg.RootKey, OutOfRange: s.cfg.OutOfRange,
	}
	own, _ := s.live.With(nil) // only cluster values cause errors
	for _, setting := range clustersettings.All() {
		if value := setting.Show(own); value != defaultOf(setting) {
			p.Own[setting.Key] = OwnValue{value, clustersettings.SourceDefault}
		}
	}
	if s.inheritsEncryption(s.current()) {
		p.Own[encryptionKey] = OwnValue{"true", clustersettings.SourceDefault}
	}
	for _, e := range s.live.List() {
		if e.Overrides() {
			p.Own[e.Key] = OwnValue{e.Value, e.Source}
		}
	}
	return p
}

// uses returns the value that the node uses, given the cluster values.
func (p Profile) uses(setting clustersettings.Setting, cluster map[string]string) OwnValue {
	own, hasOwn := p.Own[setting.Key]
	shared, isShared := cluster[setting.Key]
	switch {
	case hasOwn && (own.overrides() || !isShared):
		return own
	case isShared:
		return OwnValue{shared, clustersettings.SourceCluster}
	}
	return OwnValue{defaultOf(setting), clustersettings.SourceDefault}
}

func defaultOf(setting clustersettings.Setting) string {
	return setting.Show(new(clustersettings.Defaults()))
}
