package clusterconfig

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/peer/calls"
)

// sourceNode stands for a flag, variable or file, if it is not known which, or if nodes use several.
const sourceNode = "node"

// Profile is what a node contributes to its values. It does not depend on the cluster values, so nodes do not seem to
// differ while a change spreads.
type Profile struct {
	Own  map[string]OwnValue `json:"own,omitempty"`  // the explicit values, and the defaults that are not the usual ones
	File string              `json:"file,omitempty"` // the settings file
	Unit string              `json:"unit,omitempty"` // the systemd service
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
	p := Profile{Own: map[string]OwnValue{}, File: s.cfg.SettingsFile, Unit: s.cfg.Installation.Unit}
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

// releasedProfile is the profile of one run of a node.
type releasedProfile struct {
	Profile
	run layout.Incarnation
}

// releasedTimeout limits the wait for the diagnostics of a node.
const releasedTimeout = 2 * time.Second

// ReleasedProfile returns the profile of a node of 0.6 or earlier, or nil if it cannot be known. Such a node reveals its
// settings only among its diagnostics, which are large, so it is asked once after each of its starts.
func (s *Service) ReleasedProfile(ctx context.Context, node layout.NodeID) *Profile {
	p, _ := s.askReleased(ctx, node) // p is nil after an error
	return p
}

// askReleased is ReleasedProfile, but returns an error if asking again may help.
func (s *Service) askReleased(ctx context.Context, node layout.NodeID) (*Profile, error) {
	topology, _ := s.registry.LocalTopology()
	i := slices.IndexFunc(topology.Members, func(m metadata.Member) bool { return m.ID == node })
	if i < 0 || node == s.cfg.Calls.Self || s.registry.Knows(metadata.Version11) {
		return nil, nil
	}
	run := topology.Members[i].Incarnation
	cached, _ := s.released.Load(node)
	if known, ok := cached.(releasedProfile); ok && known.run == run {
		return &known.Profile, nil
	}
	question := calls.Question[struct{}, admin.NodeSupport]{Service: calls.Support, Timeout: releasedTimeout}
	support, err := question.AskOne(ctx, s.cfg.Calls, node, struct{}{})
	if calls.IsUnsupported(err) || err == nil && len(support.Settings) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	p := Profile{Own: map[string]OwnValue{}, Unit: s.cfg.Installation.Unit}
	for _, setting := range clustersettings.All() {
		var values clustersettings.Values
		text, shown := support.Settings[setting.Key]
		if shown && setting.Parse(&values, text) == nil && setting.Show(&values) != defaultOf(setting) {
			p.Own[setting.Key] = OwnValue{setting.Show(&values), sourceNode}
		}
	}
	s.released.Store(node, releasedProfile{p, run})
	return &p, nil
}
