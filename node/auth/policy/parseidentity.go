package policy

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// ParseIdentity parses an identity policy, a key scope or a session policy. It returns an
// *Error if the document is invalid. A valid document never yields a nil Policy.
func ParseIdentity(doc []byte) (Policy, error) {
	if err := checkSyntax(doc); err != nil {
		return nil, err
	}
	version, statements, err := decode(doc, true)
	if err != nil {
		return nil, err
	}
	p := newParser(currentFormat, version)
	p.identity = true
	return p.policy(statements)
}

// Action names that MinIO has and Amazon does not, in lower case.
var (
	// minioAbsent are about features that do not exist here.
	minioAbsent = strings.Fields(`s3:forcedeletebucket s3:putobjectfanout s3:resetbucketreplicationstate`)
	// minioRenamed are about requests that need another action here, so a Deny of them would have no effect.
	minioRenamed = []string{"s3:deletebucketcors", "s3:headbucket"}
)

// dropRedundant removes what other stores write into identity policies without a meaning: the
// Principal "*", and an empty list next to its opposite. Nodes refuse both before cluster version 8.
func (s *statement) dropRedundant() {
	if slices.Equal(s.Principal, principals{Everybody}) {
		s.Principal, s.hadRedundant = nil, true
	}
	drop := func(l *list[text], opposite list[text]) {
		if *l != nil && len(*l) == 0 && opposite != nil {
			*l, s.hadRedundant = nil, true
		}
	}
	drop(&s.NotAction, s.Action)
	drop(&s.Action, s.NotAction)
	drop(&s.NotResource, s.Resource)
	drop(&s.Resource, s.NotResource)
}

// isUnknownAdmin reports whether a pattern starts with "admin:" and matches none of those actions.
func (p *parser) isUnknownAdmin(pattern text) bool {
	name := strings.ToLower(string(pattern))
	return strings.HasPrefix(name, "admin:") && len(slices.Collect(matchingActions(p.effort, name, adminNames))) == 0
}

// identityStatement parses a statement that has no Principal, because it applies to its holder.
func (p *parser) identityStatement(written statement) (Statement, error) {
	if written.Principal != nil || written.NotPrincipal != nil {
		return Statement{}, malformed(`An identity policy, key scope or session policy cannot have a Principal other than "*"`)
	}
	s, err := p.holderStatement(written)
	if p.minio {
		p.followMinIO(&s, written)
	}
	if i := slices.IndexFunc(written.Action, p.isUnknownAdmin); i >= 0 {
		s.unknownAdmin, s.Since = string(written.Action[i]), metadata.Version8
	}
	return s, err
}

func (p *parser) holderStatement(written statement) (s Statement, err error) {
	actions, admin, err := p.s3Patterns(slices.Concat(written.Action, written.NotAction), written.Effect == "Allow" && written.NotAction == nil)
	if err != nil {
		return s, err
	}
	written.Principal = principals{Everybody}
	applies, ignored := written.adminActions()
	switch {
	case len(written.NotAction) > 0 && len(actions) == 0:
		written.Action, written.NotAction = list[text]{"s3:*"}, nil
	case len(written.NotAction) > 0:
		written.NotAction = actions
	case len(written.Action) > 0 && len(actions) == 0:
		// The resources belong to another service, and so may the condition keys.
		written.Resource, written.NotResource = list[text]{"*"}, nil
		s = Statement{Sid: written.Sid, Allow: written.Effect == "Allow", format: currentFormat, ofHolder: true}
		s.admin, s.adminIgnored = applies, ignored
		if err := written.checkFields(); err != nil || !admin {
			return s, err
		}
		return s, p.addCondition(&s, written.Condition)
	default:
		written.Action = actions
	}
	s, err = p.statement(written)
	s.Users, s.ofHolder = nil, true
	s.admin, s.adminIgnored = applies, ignored
	return s, err
}

// s3Patterns removes the action patterns that are valid but never match a request. A pattern
// that is valid only where ignoring it grants nothing needs allows.
func (p *parser) s3Patterns(patterns []text, allows bool) (kept []text, admin bool, err error) {
	for _, pattern := range patterns {
		name := strings.ToLower(string(pattern))
		switch {
		case p.isUnknownAdmin(pattern):
			if !allows {
				return nil, false, malformed("Policy has invalid action: %.100q is not admin:ViewCluster, admin:ManageAccess or admin:ManageOwnKeys", string(pattern))
			}
		case strings.HasPrefix(name, "admin:"):
			admin = true
		case strings.HasPrefix(name, "kms:"), slices.Contains(minioAbsent, name):
		case p.minio && name == headBucketName:
			kept = append(kept, pattern)
		case allows && (strings.HasPrefix(name, "sts:") || slices.Contains(minioRenamed, name)):
		default:
			kept = append(kept, pattern)
		}
	}
	return kept, admin, nil
}

// identityResource returns a resource as a bucket policy would name it, or false for a KMS key.
// Catalogs derive the partition of an ARN from the region.
func identityResource(resource text) (_ text, ok bool) {
	for _, partition := range []string{"arn:aws:", "arn:aws-cn:", "arn:aws-us-gov:"} {
		if rest, found := strings.CutPrefix(string(resource), partition); found {
			return text("arn:aws:" + rest), !strings.HasPrefix(rest, "kms:")
		}
	}
	return resource, true
}
