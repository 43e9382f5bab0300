package object

import (
	"context"
	"slices"

	"github.com/partstore/partstore/metadata"
)

// PublicAccess is what the owner of a bucket forbids about everybody, whatever else is set.
type PublicAccess struct {
	BlockACLs        bool // that give everybody something are refused
	IgnoreACLs       bool // give everybody nothing
	BlockPolicies    bool // that give everybody something are refused
	RestrictPolicies bool // give everybody nothing
}

// Document is the form in which it is kept.
func (p PublicAccess) Document() []byte {
	document := []byte{metadata.LaterForm}
	for _, forbidden := range []bool{p.BlockACLs, p.IgnoreACLs, p.BlockPolicies, p.RestrictPolicies} {
		letter := byte('-')
		if forbidden {
			letter = '+'
		}
		document = append(document, letter)
	}
	return document
}

// ReadPublicAccess reads a document; one that was never set forbids nothing.
func ReadPublicAccess(document []byte) (p PublicAccess) {
	for i, forbidden := range []*bool{&p.BlockACLs, &p.IgnoreACLs, &p.BlockPolicies, &p.RestrictPolicies} {
		*forbidden = len(document) > i+1 && document[i+1] == '+'
	}
	return p
}

// AdmitSetting refuses a policy or an ACL that gives everybody something where that is
// forbidden, and a setting that some nodes of the cluster would misread.
func (s *Service) AdmitSetting(ctx context.Context, bucket string, setting metadata.Setting, document []byte) error {
	public := false
	switch setting {
	case metadata.SettingPolicy:
		p, err := s.cfg.Settings.Policy(document)
		if err != nil {
			return err
		}
		for _, statement := range p {
			if err := s.cfg.Registry.Require(statement.Since); err != nil {
				return err
			}
		}
		public = p.Public()
	case metadata.SettingLifecycle:
		rules, err := s.cfg.Settings.Lifecycle(document)
		if err != nil {
			return err
		}
		for _, r := range rules {
			if err := s.cfg.Registry.Require(r.Since); err != nil {
				return Refuse(metadata.ErrNotYet, "Lifecycle rule %q needs a finished upgrade. Upgrade every node; see partctl upgrade status.", r.ID)
			}
		}
	case metadata.SettingOwnership:
		return s.cfg.Registry.Require(metadata.Version7)
	case metadata.SettingWebsite:
		return s.cfg.Registry.Require(metadata.Version8)
	case metadata.SettingACL:
		l, err := s.cfg.Settings.ACL(document)
		if err != nil {
			return err
		}
		public = slices.ContainsFunc(l, func(g Grant) bool { return g.User == Everybody })
	}
	if !public {
		return nil
	}
	text, err := s.cfg.Registry.Setting(ctx, bucket, metadata.SettingPublicAccess)
	if forbidden := ReadPublicAccess(text); setting == metadata.SettingPolicy && forbidden.BlockPolicies || setting == metadata.SettingACL && forbidden.BlockACLs {
		return Refuse(ErrDenied, "Block Public Access is enabled on this bucket, so a public %s is not allowed.", setting)
	}
	return err
}
