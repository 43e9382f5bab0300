package policy

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/metadata"
)

// Error says why a document is not a valid policy, in words for the client.
type Error struct {
	Message string
	Reason  string // the Message without the number of the statement
}

func (e *Error) Error() string { return e.Message }

func malformed(format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	return &Error{Message: text, Reason: text}
}

// inStatement adds the number of a statement to an error in it.
func inStatement(index int, err error) error {
	var reason string
	switch own, isOwn := errors.AsType[*Error](err); {
	case errors.Is(err, ErrTooCostly):
		reason = "Policy has too many wildcards in its actions"
	case isOwn:
		reason = own.Message
	default:
		reason = "Invalid policy: " + strictjson.Field(err)
	}
	return &Error{Message: fmt.Sprintf("%s (statement %d)", reason, index+1), Reason: reason}
}

// Encode returns the stored form of a policy that passed Check. It needs cluster version 7.
func Encode(text []byte) []byte { return append([]byte{metadata.PolicyForm}, text...) }

// Decode parses the stored form of an S3 bucket policy: a format byte and the JSON text.
func Decode(stored []byte) (Policy, error) {
	switch {
	case len(stored) == 0:
	case stored[0] == metadata.LaterForm:
		return parseOld(stored[1:])
	case stored[0] == metadata.PolicyForm:
		return parse(stored[1:])
	}
	return nil, errors.New("stored policy has an unknown format")
}

func parse(text []byte) (Policy, error) {
	version, statements, err := decode(text, false)
	if err != nil {
		return nil, err
	}
	return newParser(currentFormat, version).policy(statements)
}

func decode(text []byte, identity bool) (version string, _ []statement, _ error) {
	var d document[json.RawMessage]
	if err := strictjson.DecodeFirst(text, &d); err != nil {
		return "", nil, malformed("Invalid policy: %s", strictjson.Field(err))
	}
	statements := make([]statement, len(d.Statements))
	for i, raw := range d.Statements {
		if err := strictjson.DecodeFirst(raw, &statements[i]); err != nil {
			return "", nil, inStatement(i, err)
		}
		if identity {
			statements[i].dropRedundant()
		}
		if s := statements[i]; s.Action != nil && s.NotAction != nil || s.Resource != nil && s.NotResource != nil {
			return "", nil, inStatement(i, malformed("Exactly one of Action and NotAction, and one of Resource and NotResource, is required"))
		}
	}
	if !slices.Contains([]string{"", "2008-10-17", "2012-10-17"}, d.Version) && (!identity || d.Version != MinIOVersion) {
		return "", nil, malformed("Invalid policy Version %.100q: use 2012-10-17", d.Version)
	}
	return d.Version, statements, nil
}

// parser turns the statements of one document into a Policy.
type parser struct {
	effort    *Effort
	format    format
	variables bool // the Version of the document has them
	identity  bool // the document is an identity policy or a limit
	minio     bool // its Version is MinIOVersion
}

func newParser(f format, version string) *parser {
	return &parser{effort: NewEffort(), format: f, variables: version == "2012-10-17" || version == MinIOVersion, minio: version == MinIOVersion}
}

func (p *parser) policy(statements []statement) (Policy, error) {
	if len(statements) == 0 {
		return nil, malformed("Missing required field Statement")
	}
	parseStatement := p.statement
	if p.identity {
		parseStatement = p.identityStatement
	}
	var deny, allow Policy
	for i, written := range statements {
		s, err := parseStatement(written)
		if err != nil {
			return nil, inStatement(i, err)
		}
		if written.hadRedundant {
			s.Since = metadata.Version8
		}
		if s.Index = i; s.Allow {
			allow = append(allow, s)
		} else {
			deny = append(deny, s)
		}
	}
	return append(deny, allow...), nil
}

func (p *parser) statement(written statement) (s Statement, err error) {
	if err := written.checkFields(); err != nil {
		return s, err
	}
	s = Statement{
		Sid: written.Sid, Allow: written.Effect == "Allow", format: p.format,
		Users: slices.Concat(written.Principal, written.NotPrincipal), NotUsers: written.NotPrincipal != nil,
		Beyond: written.NotResource != nil, Globs: true,
	}
	actions, not := slices.Concat(written.Action, written.NotAction), written.NotAction != nil
	if p.format == oldFormat {
		err = s.setOldActions(actions, not)
	} else {
		s.Since = metadata.Version7
		s.names, err = p.actions(actions, not)
	}
	if err != nil {
		return s, err
	}
	if err := p.addResources(&s, slices.Concat(written.Resource, written.NotResource)); err != nil {
		return s, err
	}
	return s, p.addCondition(&s, written.Condition)
}

func (p *parser) actions(patterns []text, not bool) (names S3Actions, err error) {
	for _, pattern := range patterns {
		known := p.minio && strings.EqualFold(string(pattern), headBucketName)
		for name := range matchingActions(p.effort, string(pattern), actionNames) {
			names, known = names.union(actionsByName[name]), true
		}
		if err := p.effort.Err(); err != nil {
			return names, err
		}
		if !known {
			return names, malformed("Policy has invalid action: %.100q is not supported", string(pattern))
		}
	}
	if not {
		names = between(0, numS3Actions).without(names)
	}
	return names, nil
}

var actionNames = slices.Sorted(maps.Keys(actionsByName))

// matchingActions yields the names, from a sorted list in lower case, that a pattern matches.
func matchingActions(e *Effort, pattern string, names []string) iter.Seq[string] {
	pattern = strings.ToLower(pattern)
	head := pattern
	if i := strings.IndexAny(pattern, "*?"); i >= 0 {
		head = pattern[:i]
	}
	first, _ := slices.BinarySearch(names, head)
	return func(yield func(string) bool) {
		for _, name := range names[first:] {
			if !strings.HasPrefix(name, head) || e.Glob(pattern, name) && !yield(name) {
				return
			}
		}
	}
}

func (p *parser) addResources(s *Statement, resources []text) error {
	for _, resource := range resources {
		if p.identity {
			var ok bool
			if resource, ok = identityResource(resource); !ok {
				continue
			}
		}
		name, isARN := strings.CutPrefix(string(resource), "arn:aws:s3:::")
		t, err := p.template(name)
		switch {
		case err != nil:
			return err
		case !isARN && name != "*":
			return malformed("Policy has invalid resource: %.100q is not arn:aws:s3:::<bucket> or arn:aws:s3:::<bucket>/<pattern>", string(resource))
		case t == nil && !IsGlob(name):
			return malformed("Policy has invalid resource: %.100q contains ? and more than %d characters between two *", string(resource), maxFuzzy)
		}
		s.Resources, s.templates = append(s.Resources, name), append(s.templates, t)
	}
	return nil
}

func (p *parser) addCondition(s *Statement, entries conditionEntries) error {
	var c condition
	for _, entry := range entries {
		t, err := p.test(entry, s.Allow)
		if err != nil {
			return err
		}
		c = append(c, t)
		s.Narrow = s.Narrow || t.narrow
		s.WantsTags = s.WantsTags || t.key == keyExistingTag
		s.Since = max(s.Since, oldSince(t.key))
		if t.key == keyGroups {
			s.Since = metadata.Version8
		}
	}
	if c != nil {
		s.Condition = c
	}
	return nil
}
