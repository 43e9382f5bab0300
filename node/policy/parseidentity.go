package policy

import (
	"fmt"
	"slices"
	"strings"
)

// ParseIdentity parses an identity policy, a key scope or a session policy. It returns an
// *Error if the document is invalid. A valid document never yields a nil Policy.
func ParseIdentity(doc []byte) (Policy, error) {
	if err := checkSyntax(doc); err != nil {
		return nil, err
	}
	version, statements, err := decode(doc)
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

// identityStatement parses a statement that has no Principal, because it applies to its holder.
func (p *parser) identityStatement(written statement) (s Statement, err error) {
	if written.Principal != nil || written.NotPrincipal != nil {
		return s, malformed("An identity policy, key scope or session policy cannot have a Principal")
	}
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
		case strings.HasPrefix(name, "admin:"):
			if len(slices.Collect(matchingActions(p.effort, name, adminNames))) == 0 {
				return nil, false, malformed("Policy has invalid action: %.100q is not admin:ViewCluster, admin:ManageAccess or admin:ManageOwnKeys", string(pattern))
			}
			admin = true
		case strings.HasPrefix(name, "kms:"), slices.Contains(minioAbsent, name):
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

// Warnings describes the statements of an identity policy that name bucket actions and "b/*" but
// not the bucket "b". MinIO applies these to the bucket; Amazon and Partstore do not. It also
// describes those that allow admin: actions on some buckets only, which grants nothing.
func (p Policy) Warnings() (warnings []string) {
	e := NewEffort()
	for _, s := range slices.SortedFunc(slices.Values(p), func(a, b Statement) int { return a.Index - b.Index }) {
		if s.adminIgnored {
			warnings = append(warnings, fmt.Sprintf(`statement %d: admin: actions cannot be limited to some buckets, so it does not grant them; use the Resource "*"`, s.Index+1))
		}
		if s.Beyond || s.names.without(objectActions).without(S3(S3ListAllMyBuckets, S3ListenNotification)).empty() {
			continue
		}
		for _, resource := range s.Resources {
			bucket, whole := strings.CutSuffix(resource, "/*")
			covered := func(other Statement) bool {
				return other.Allow == s.Allow && other.names.overlaps(s.names.without(objectActions).without(S3(S3ListAllMyBuckets, S3ListenNotification))) &&
					slices.ContainsFunc(other.Resources, func(r string) bool { return !strings.Contains(r, "/") && e.Glob(r, bucket) })
			}
			if whole && !strings.Contains(bucket, "/") && !slices.ContainsFunc(p, covered) {
				warnings = append(warnings, fmt.Sprintf("statement %d: %q matches objects only; add %q for bucket actions such as s3:ListBucket",
					s.Index+1, "arn:aws:s3:::"+resource, "arn:aws:s3:::"+bucket))
			}
		}
	}
	return warnings
}
