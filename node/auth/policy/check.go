package policy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/strictjson"
)

// CheckNew is Check for a policy that a user has just written. It also refuses an action that applies
// to none of the resources of its statement. A policy that is in use, here or in another store, may
// have one, and the rest of it must keep working.
func CheckNew(text []byte, bucket string) error {
	if err := Check(text, bucket); err != nil {
		return err
	}
	if !strictjson.IsUnicode(text) {
		return errNotUnicode
	}
	version, statements, err := decode(text, false)
	if err != nil {
		return err
	}
	p := newParser(currentFormat, version)
	for i, written := range statements {
		if err := cmp.Or(p.checkActions(written, bucket), written.checkEnforced()); err != nil {
			return inStatement(i, err)
		}
	}
	return nil
}

var errNotUnicode = malformed("This policy is not valid UTF-8 text; save it as UTF-8")

// checkActions refuses an action that applies to none of the resources of its statement.
func (p *parser) checkActions(written statement, bucket string) error {
	var s Statement
	if err := p.addResources(&s, written.Resource); err != nil || written.Resource == nil {
		return err
	}
	var fitting S3Actions
	for _, resource := range s.looseResources() {
		name, _, slash := strings.Cut(resource, "/")
		if !slash {
			fitting = fitting.union(bucketActions).With(S3ReplicateObject) // a replica is listed with it
		}
		if slash || strings.Contains(name, "*") {
			fitting = fitting.union(objectActions)
		}
	}
	check := func(what string, patterns []text, not bool) error {
		names, err := p.actions(patterns, not)
		if names = names.without(serviceActions); err != nil || names.empty() || names.overlaps(fitting) {
			return err
		}
		needed := bucketARN + bucket
		if names.overlaps(objectActions) {
			needed += "/*"
		}
		return malformed("Action does not apply to any resource(s) in statement: %.100s needs a resource such as %s", what, needed)
	}
	if written.NotAction != nil {
		return check("NotAction", written.NotAction, true)
	}
	for _, pattern := range written.Action {
		if err := check(string(pattern), []text{pattern}, false); err != nil {
			return err
		}
	}
	return nil
}

// looseResources returns the resources with a wildcard in place of each variable.
func (s *Statement) looseResources() []string {
	patterns := slices.Clone(s.Resources)
	for i, t := range s.templates {
		if t != nil {
			patterns[i] = t.loosely()
		}
	}
	return patterns
}

// Check validates a bucket policy, and returns an *Error if it is invalid. Stored policies
// are only parsed, so a rule that is added here never makes one unreadable.
func Check(text []byte, bucket string) error {
	if err := checkSyntax(text); err != nil {
		return err
	}
	p, err := parse(text)
	if err != nil {
		return err
	}
	for i := range p {
		if err := p[i].check(bucket); err != nil {
			return inStatement(p[i].Index, err)
		}
	}
	return nil
}

func checkSyntax(text []byte) error {
	if why := strictjson.Syntax(text); why != "" {
		return malformed("This policy is not valid JSON: %s", why)
	}
	if field := strictjson.RepeatedField(text, 2); field != "" { // deeper ones all apply
		return malformed("Invalid policy: the field %.100q appears twice in one object", field)
	}
	return nil
}

// check refuses resources of other buckets, and a Deny that no request could ever match.
func (s *Statement) check(bucket string) error {
	e := NewEffort()
	var ofBucket, ofObjects bool
	for i, pattern := range s.looseResources() {
		name, _, slash := strings.Cut(pattern, "/")
		if !e.Glob(name, bucket) {
			return malformed("Policy has invalid resource: %.100q does not belong to this bucket", s.Resources[i])
		}
		ofBucket, ofObjects = ofBucket || !slash, ofObjects || slash || strings.Contains(name, "*")
	}
	if s.Allow || s.names.empty() {
		return nil
	}
	c, _ := s.Condition.(condition)
	switch {
	case s.names.without(serviceActions).empty():
		return malformed("A bucket policy cannot deny s3:CreateBucket or s3:ListAllMyBuckets, or s3:ListenNotification alone")
	case s.Beyond:
	case (!ofBucket || !s.names.overlaps(bucketActions)) && (!ofObjects || !s.names.overlaps(objectActions)):
		return malformed("Action does not apply to any resource(s) in statement: use arn:aws:s3:::%s for bucket actions and arn:aws:s3:::%[1]s/* for object actions", bucket)
	}
	if !s.names.overlaps(taggedActions) && slices.ContainsFunc(c, func(t test) bool { return t.key == keyExistingTag && !t.ifAbsent }) {
		return malformed("Conditions do not apply to combination of actions and resources in statement: s3:ExistingObjectTag has no value for these actions")
	}
	return nil
}
