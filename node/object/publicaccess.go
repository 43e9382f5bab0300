package object

import (
	"context"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// PublicAccess is a bucket's Block Public Access configuration. It overrides ACLs and policies that grant access
// to the public.
type PublicAccess struct {
	BlockACLs        bool // refuse to set a public ACL
	IgnoreACLs       bool // ignore public grants in existing ACLs
	BlockPolicies    bool // refuse to set a public policy
	RestrictPolicies bool // ignore public grants in an existing policy
}

// Document encodes the configuration for the registry: a format byte, then '+' or '-' for each field.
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

// ReadPublicAccess decodes the output of Document. An empty document blocks nothing.
func ReadPublicAccess(document []byte) (p PublicAccess) {
	for i, forbidden := range []*bool{&p.BlockACLs, &p.IgnoreACLs, &p.BlockPolicies, &p.RestrictPolicies} {
		*forbidden = len(document) > i+1 && document[i+1] == '+'
	}
	return p
}

// AdmitSetting validates document, the new value of a bucket setting. It refuses a public policy or ACL if the
// bucket's Block Public Access configuration forbids that. It also refuses a document that needs a newer cluster
// version, because nodes that are not upgraded yet would misread the document.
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
		public = slices.ContainsFunc(l, func(g Grant) bool { return g.User == policy.Everybody })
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
